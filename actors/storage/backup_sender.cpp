#include "actors/storage/backup_sender.hpp"

#include <algorithm>
#include <chrono>
#include <optional>
#include <span>
#include <utility>

#include <troupe/base/check.hpp>
#include <troupe/sdk/log.hpp>

#include "actors/storage/core/file_names.hpp"

namespace troupe::storage {
namespace {

constexpr std::uint64_t backup_chunk_bytes = 256 << 10;
/// A backup that makes no progress for this time is aborted, so that it cannot block the next one.
constexpr std::chrono::seconds max_backup_pause{20};

}  // namespace

struct backup_sender::held_file {
  std::shared_ptr<housekeeper> keeper;
  zxid at_least;
  std::optional<zxid> held = {};  ///< The snapshot that `keeper` holds for this backup.
  std::unique_ptr<sdk::file> file = {};
  std::uint64_t size = 0;
  std::uint64_t offset = 0;  ///< The end of `chunk` in the file.
  blob chunk = {};
  std::string error = {};
  bool has_reader = false;  ///< The client has asked for a chunk. Jobs do not use this.

  /// Leaves `held` empty if no snapshot is new enough.
  void open(sdk::disk& disk) {
    const auto newest = keeper->hold_newest();
    if (!newest) return fail(newest.error());
    if (!*newest) return;
    const auto at = (*newest)->header().zxid;
    held = at;
    if (at < at_least) return release();
    auto opened = disk.open(snapshot_path(at), sdk::disk::mode::read);
    if (!opened) return fail(opened.error());
    file = std::move(*opened);
    const auto bytes = file->size();
    if (!bytes) return fail(bytes.error());
    size = *bytes;
  }

  void read() {
    std::string bytes(std::min(backup_chunk_bytes, size - offset), '\0');
    const auto got = file->read_at(offset, std::as_writable_bytes(std::span{bytes}));
    if (!got) return fail(got.error());
    if (*got == 0 || *got != bytes.size()) error = "the snapshot file has become shorter";
    offset += *got;
    chunk = blob{std::string_view{bytes}};
  }

  void release() {
    file.reset();
    if (const auto at = std::exchange(held, std::nullopt)) keeper->release(*at, error.empty());
  }

  void fail(const sdk::io_error& problem) { error = problem.message; }
};

void backup_sender::open(role::backup::open& message, std::shared_ptr<housekeeper> keeper) {
  if (stage_ != stage::idle) {
    return message.from.send(role::backup::reply{
        message.token, error_code::throttled,
        "another backup of this server is in progress; try again when it has ended"});
  }
  ++transfer_;
  abort_reason_.clear();
  client_ = std::move(message.from);
  token_ = message.token;
  file_ = std::make_shared<held_file>(held_file{std::move(keeper), message.at_least});
  search();
}

void backup_sender::search() {
  stage_ = stage::searching;
  restart_timer();
  run([file = file_, &disk = ports_.disk] { file->open(disk); }, &backup_sender::use_search);
}

void backup_sender::use_search() {
  TROUPE_CHECK(stage_ == stage::searching, "one search runs at a time");
  if (!file_->error.empty()) return abort(file_->error);
  restart_timer();
  if (!file_->held) {
    stage_ = stage::awaiting_snapshot;
    // A snapshot in progress may be new enough. If it is not, the next search requests one.
    if (!host_.is_writing_snapshot()) host_.request_snapshot();
    return;
  }
  stage_ = stage::sending;
  answer({.file = std::make_shared<const role::backup::file>(host_.self(), transfer_, *file_->held,
                                                             file_->size)});
}

void backup_sender::snapshot_finished() {
  if (stage_ == stage::awaiting_snapshot) search();
}

void backup_sender::snapshot_failed(const std::string& reason) {
  if (stage_ == stage::awaiting_snapshot) abort("the snapshot was not written: " + reason);
}

void backup_sender::read(role::backup::read& message) {
  const bool is_newest = message.transfer == transfer_;
  if (!is_newest || stage_ != stage::sending) {
    return message.from.send(role::backup::reply{
        message.token, error_code::system_error,
        is_newest && !abort_reason_.empty() ? abort_reason_ : "this backup has ended"});
  }
  if (client_) {
    return message.from.send(role::backup::reply{message.token, error_code::bad_arguments,
                                                 "wait for a chunk before you ask for the next"});
  }
  client_ = std::move(message.from);
  token_ = message.token;
  restart_timer();
  file_->has_reader = true;
  run([file = file_] { file->read(); }, &backup_sender::use_chunk);
}

void backup_sender::use_chunk() {
  TROUPE_CHECK(stage_ == stage::sending && client_, "a chunk is read only for a waiting client");
  if (!file_->error.empty()) return abort(file_->error);
  answer({.chunk = std::move(file_->chunk)});
  if (file_->offset < file_->size) return restart_timer();
  sdk::log::info("backup_sent",
                 {{"zxid", to_text(file_->held.value_or(zxid{}))}, {"bytes", file_->size}});
  end();
}

void backup_sender::close(const role::backup::close& message) {
  if (message.transfer != transfer_ || stage_ != stage::sending) return;
  // A client that only wanted a snapshot to be written reads nothing.
  if (file_->has_reader) return abort("the client has disconnected, or was too slow");
  end();
}

void backup_sender::abort(const std::string& reason) {
  if (stage_ == stage::idle) return;
  sdk::log::warning("backup_aborted", {{"reason", reason}});
  abort_reason_ = "the backup was aborted: " + reason;
  end();
}

void backup_sender::end() {
  answer({.error = error_code::system_error,
          .reason = abort_reason_.empty() ? "this backup has ended" : abort_reason_});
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
    const auto pause = " for " + std::to_string(max_backup_pause.count()) + " s";
    if (stage_ == stage::sending && !client_) return abort("the client has read nothing" + pause);
    if (stage_ == stage::awaiting_snapshot && !host_.is_writing_snapshot())
      return abort("no snapshot has begun" + pause + "; write to a znode and try again");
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
