#include "actors/storage/backup_sender.hpp"

#include <algorithm>
#include <chrono>
#include <optional>
#include <span>
#include <utility>

#include <troupe/base/check.hpp>
#include <troupe/base/text.hpp>
#include <troupe/sdk/ensemble_file.hpp>
#include <troupe/sdk/log.hpp>

#include "actors/storage/core/file_names.hpp"
#include "actors/storage/files/segment_reader.hpp"

namespace troupe::storage {
namespace {

constexpr std::uint64_t backup_chunk_bytes = 256 << 10;
/// A backup that makes no progress for this time is aborted, so that it cannot block the next one.
constexpr std::chrono::seconds max_backup_pause{20};

}  // namespace

struct backup_sender::held_file {
  std::shared_ptr<housekeeper> keeper;
  std::optional<history_request> history;  ///< Empty for a backup.
  /// The files to send. For a backup, the manifest lists one snapshot.
  selected_history selected = {};
  std::size_t index = 0;  ///< The file of the next chunk.
  std::unique_ptr<sdk::file> file = {};
  std::uint64_t offset = 0;  ///< The start of the next chunk in its file.
  std::uint64_t size = 0;    ///< Of all files.
  std::uint64_t sent = 0;
  wall_time opened = {};  ///< The backup has every write that was acknowledged before this time.
  blob chunk = {};
  std::string error = {};
  bool has_reader = false;  ///< The client has asked for a chunk. Jobs do not use this.

  /// Selects no file if no snapshot is new enough.
  void select_snapshot(sdk::disk& disk, zxid at_least) {
    const auto newest = keeper->hold_newest();
    if (!newest) return fail(newest.error());
    if (!*newest) return;
    const auto at = (*newest)->header().zxid;
    selected.held = at;
    if (at < at_least) return release();
    const auto opened = disk.open(snapshot_path(at), sdk::disk::mode::read);
    const auto bytes = opened ? (*opened)->size() : opened.error();
    if (!bytes) return fail(bytes.error());
    selected.manifest.newest = at;
    selected.manifest.files = {{snapshot_path(at), *bytes}};
    size = *bytes;
    name_ensemble(disk);
  }

  void name_ensemble(sdk::disk& disk) {
    const auto tag = sdk::read_ensemble_file(disk);
    if (!tag) error = tag.error().message;
    if (tag && *tag) selected.manifest.ensemble = (*tag)->id;
  }

  void select_files(sdk::disk& disk, const history_query& query) {
    auto found = select_history(disk, *keeper, query);
    if (!found) return fail(found.error());
    selected = std::move(*found);
    for (const auto& listed : selected.manifest.files)
      size += listed.size;
    name_ensemble(disk);
  }

  void read(sdk::disk& disk) {
    const auto stored = size - selected.tail.size();
    if (sent >= stored) {
      chunk = blob{std::string_view{selected.tail}.substr(sent - stored, backup_chunk_bytes)};
      sent += chunk.size();
      return;
    }
    const auto& listed = selected.manifest.files.at(index);
    if (!file) {
      auto opened = disk.open(listed.path, sdk::disk::mode::read);
      if (!opened) return fail(opened.error());
      file = std::move(*opened);
    }
    std::string bytes(std::min({backup_chunk_bytes, listed.size - offset, stored - sent}), '\0');
    const auto got = file->read_at(offset, std::as_writable_bytes(std::span{bytes}));
    if (!got) return fail(got.error());
    if (*got == 0 || *got != bytes.size())
      error =
          listed.path + " was truncated while it was read; check the disk, or use another member";
    if (!history && offset == 0 && !stamp_snapshot(bytes, {opened, selected.manifest.ensemble}))
      error = formatted("the header of {} is corrupt; check the disk, or use another member",
                        listed.path);
    offset += *got;
    sent += *got;
    chunk = blob{std::string_view{bytes}};
    if (offset < listed.size) return;
    file.reset();
    offset = 0;
    ++index;
  }

  void release() {
    file.reset();
    if (const auto at = std::exchange(selected.held, std::nullopt))
      keeper->release(*at, error.empty());
  }

  void fail(const sdk::io_error& problem) {
    error = message_with_advice(problem) + ", or use another member";
  }
};

void backup_sender::open(role::backup::open& message, std::shared_ptr<housekeeper> keeper) {
  if (stage_ != stage::idle) {
    return message.from.send(
        role::backup::reply{message.token, error_code::throttled,
                            "another backup of this server, or a transfer of its history, is in "
                            "progress; try again when it has ended"});
  }
  ++transfer_;
  abort_reason_.clear();
  client_ = std::move(message.from);
  token_ = message.token;
  file_ = std::make_shared<held_file>(held_file{std::move(keeper), message.history});
  file_->opened = host_.calendar_now();
  at_least_ = message.at_least;
  if (!message.history || host_.durable() >= at_least_) return search();
  // A quorum of other members has committed the transaction before this disk has it.
  stage_ = stage::awaiting_log;
  restart_timer();
}

void backup_sender::search() {
  stage_ = stage::searching;
  restart_timer();
  auto& disk = ports_.disk;
  if (const auto& request = file_->history) {
    auto query = host_.query();
    query.request = *request;
    query.newest = at_least_;
    run([file = file_, &disk, query] { file->select_files(disk, query); },
        &backup_sender::use_search);
  } else {
    run([file = file_, &disk, at_least = at_least_] { file->select_snapshot(disk, at_least); },
        &backup_sender::use_search);
  }
}

void backup_sender::use_search() {
  TROUPE_CHECK(stage_ == stage::searching, "one search for backup files runs at a time");
  if (!file_->error.empty()) return abort(file_->error);
  restart_timer();
  const auto& manifest = file_->selected.manifest;
  if (!file_->history && manifest.files.empty()) {
    stage_ = stage::awaiting_snapshot;
    // A snapshot in progress may be new enough. If it is not, the next search requests one.
    if (!host_.is_writing_snapshot()) host_.request_snapshot();
    return;
  }
  stage_ = stage::sending;
  answer({.file = std::make_shared<const role::backup::file>(
              host_.self(), transfer_, manifest.newest, file_->size,
              file_->history ? std::optional{manifest} : std::nullopt)});
  if (file_->size == 0) end();
}

void backup_sender::snapshot_finished() {
  if (stage_ == stage::awaiting_snapshot) search();
}

void backup_sender::snapshot_failed(const std::string& reason) {
  if (stage_ != stage::awaiting_snapshot) return;
  abort(formatted("the snapshot was not written: {}; try again later", reason));
}

void backup_sender::read(role::backup::read& message) {
  const bool is_newest = message.transfer == transfer_;
  if (!is_newest || stage_ != stage::sending) {
    return message.from.send(role::backup::reply{message.token, error_code::system_error,
                                                 is_newest && !abort_reason_.empty()
                                                     ? abort_reason_
                                                     : "this transfer has ended; try again"});
  }
  if (client_) {
    return message.from.send(role::backup::reply{message.token, error_code::bad_arguments,
                                                 "a read of this transfer is already pending; wait "
                                                 "for its chunk before you request the next"});
  }
  client_ = std::move(message.from);
  token_ = message.token;
  restart_timer();
  file_->has_reader = true;
  run([file = file_, &disk = ports_.disk] { file->read(disk); }, &backup_sender::use_chunk);
}

void backup_sender::use_chunk() {
  TROUPE_CHECK(stage_ == stage::sending && client_, "a chunk is read only for a waiting client");
  if (!file_->error.empty()) return abort(file_->error);
  answer({.chunk = std::move(file_->chunk)});
  if (file_->sent < file_->size) return restart_timer();
  const auto newest = to_text(file_->selected.manifest.newest);
  if (file_->history)
    sdk::log::info("history_sent", {{"zxid", newest}, {"bytes", file_->size}});
  else
    sdk::log::info("backup_sent", {{"zxid", newest}, {"bytes", file_->size}});
  end();
}

void backup_sender::close(const role::backup::close& message) {
  if (message.transfer != transfer_ || stage_ != stage::sending) return;
  // A client that only wanted a snapshot to be written reads nothing.
  if (file_->has_reader)
    return abort("the client has disconnected, or was too slow; check the client and the network, "
                 "then try again");
  end();
}

void backup_sender::abort(const std::string& reason) {
  if (stage_ == stage::idle) return;
  sdk::log::warning("backup_aborted", {{"reason", reason}});
  abort_reason_ = "the transfer was aborted: " + reason;
  end();
}

void backup_sender::end() {
  answer({.error = error_code::system_error,
          .reason = abort_reason_.empty() ? "this transfer has ended; try again" : abort_reason_});
  stage_ = stage::idle;
  timer_.reset();
  host_.run([file = std::exchange(file_, nullptr)] { file->release(); }, [] {});
}

void backup_sender::shut_down() {
  timer_.reset();
  client_.reset();
}

void backup_sender::restart_timer() {
  timer_ = ports_.timers.after(max_backup_pause, [this] {
    const auto pause = formatted(" for {} s", max_backup_pause.count());
    if (stage_ == stage::sending && !client_)
      return abort(formatted(
          "the client has read nothing{}; check the client and the network, then try again",
          pause));
    if (stage_ == stage::awaiting_snapshot && !host_.is_writing_snapshot())
      return abort(formatted("no snapshot has begun{}; write to a znode and try again", pause));
    if (stage_ == stage::awaiting_log)
      return abort(formatted("this member's log has not caught up{}; use another member", pause));
    restart_timer();  // The disk is at work.
  });
}

void backup_sender::answer(role::backup::reply reply) {
  reply.token = token_;
  std::exchange(client_, {}).send(std::move(reply));
}

void backup_sender::run(std::function<void()> job, void (backup_sender::*done)()) {
  host_.run(std::move(job), [this, done, transfer = transfer_] {
    if (transfer == transfer_ && stage_ != stage::idle) (this->*done)();
  });
}

}  // namespace troupe::storage
