#include "actors/storage/wal/snapshot_installer.hpp"

#include <algorithm>

#include <troupe/base/text.hpp>
#include <troupe/sdk/log.hpp>

#include "actors/storage/core/file_names.hpp"
#include "actors/storage/files/installation.hpp"

namespace troupe::storage {

void snapshot_installer::begin(const messages::install_begin& message) {
  if (changes_.is_pending())
    return context_.fail_on_bug(
        "storage received install_begin while the history was being changed");
  if (context_.stopping) return;
  abandon();
  auto& ports = context_.ports;
  base_ = {message.zxid, message.history_hash};
  file_ = std::make_shared<snapshot_writer>(ports.disk, directory_.instance, message.zxid,
                                            message.tree_digest, received_snapshot(message.zxid),
                                            directory_.format);
  const auto now = static_cast<std::uint64_t>(std::max<std::int64_t>(ports.clock.wall().ms, 1));
  is_outdated_copy_ = message.is_outdated_copy && !message.differs;
  // A kept copy of ZooKeeper's data would lack the mark that stops it from starting alone.
  old_history_ = {directory_.log.durable() != zxid{} && !is_outdated_copy_,
                  message.differs ? now : 0};
  context_.jobs.run(
      lane::files,
      [&disk = ports.disk, file = file_, plan = old_history_] {
        if (auto error = plan_old_history(disk, plan)) return error;
        return file->begin();
      },
      [this, file = file_](const sdk::io_status& error) { on_step(file, error); });
}

void snapshot_installer::add(const blob& chunk) {
  if (!file_) return;
  if (changes_.is_pending())
    return context_.fail_on_bug(
        "storage received install_chunk while the history was being changed");
  if (chunk.size() > largest_chunk) {
    return context_.fail_on_bug(
        formatted("the leader's snapshot has a chunk of {} bytes; the limit is {}", chunk.size(),
                  largest_chunk));
  }
  context_.jobs.run(
      lane::files, [file = file_, chunk] { return file->add(chunk.view()); },
      [this, file = file_](const sdk::io_status& error) { on_step(file, error); });
}

void snapshot_installer::on_step(const std::shared_ptr<snapshot_writer>& file,
                                 const sdk::io_status& error) {
  if (file != file_) return;
  if (!error) return context_.history_client.send(messages::install_progress{});
  if (!error->may_pass())
    return context_.fail_on_disk_error("a received snapshot cannot be written", *error);
  sdk::log::warning("installation_given_up",
                    {{"zxid", to_text(base_.zxid)},
                     {"reason", error->message},
                     {"do", "follow the advice in the reason; the server retries by itself"}});
  abandon();
  if (error->no_space()) directory_.yield_history(context_);
  context_.history_client.send(messages::install_progress{.failed = true});
}

void snapshot_installer::abandon() {
  if (!file_ || changes_.is_pending()) return;
  context_.jobs.run(
      lane::files, [file = std::exchange(file_, nullptr)] { return file->abandon(); },
      [this](const sdk::io_status& error) {
        if (error) context_.fail_on_disk_error("an unfinished snapshot cannot be removed", *error);
      });
}

void snapshot_installer::end() {
  if (!file_) return;
  changes_.request([this] { complete_file(); });
}

void snapshot_installer::complete_file() {
  TROUPE_CHECK(file_, "a received snapshot stays until its change of the history has ended");
  if (const auto error = directory_.log.check_installation(base_.zxid))
    return context_.fail(error->message);
  backups_.abort(
      "this member is loading a snapshot from the leader; try again later, or use another member");
  snapshots_.abort("the leader's snapshot replaces this server's history");
  transfers_.invalidate();
  // The old files move to a directory where they would no longer yield to a filling disk.
  if (old_history_.diverged == 0) directory_.yield_history(context_);
  context_.jobs.run(
      lane::files,
      [file = file_, hash = base_.hash, releases = releases_] {
        if (auto error = releases->catch_up()) return error;
        return file->complete(hash);
      },
      [this](const sdk::io_status& error) {
        if (!error) return replace_history();
        // The old history is untouched, so the installation can still be aborted.
        changes_.end();
        on_step(file_, error);
        context_.drive(false);
      });
}

void snapshot_installer::replace_history() {
  changes_.apply(
      [&disk = context_.ports.disk, instance = directory_.instance, format = directory_.format,
       keeper = directory_.keeper, file = file_, base = base_]() -> sdk::io_result<log_place> {
        if (auto error = file->publish()) return *error;
        auto end = settle_installation(disk, instance, base, format);
        if (end) keeper->begin_anew(base.zxid);
        return end;
      },
      [this](const log_place& end) { on_replaced(end); });
}

void snapshot_installer::on_replaced(const log_place& end) {
  TROUPE_CHECK(end.point == base_, "the new log begins at the installed snapshot");
  const auto kept_in =
      old_history_.keep ? context_.ports.disk.full_path(old_history_.directory()) : "";
  if (old_history_.keep && old_history_.diverged != 0) {
    sdk::log::error(
        "history_quarantined",
        {{"path", kept_in},
         {"reason", "this server's history differed from the leader's"},
         {"do", "the directory in path may hold writes that the ensemble lacks; before you delete "
                "it, see docs/operate/troubleshooting.md#replaced-history"}});
  }
  const auto* const advice =
      old_history_.keep
          ? "if the ensemble has all the data that you expect, delete the directory in kept_in; "
            "otherwise see docs/operate/troubleshooting.md#replaced-history"
          : "no action is needed";
  if (!is_outdated_copy_) {
    sdk::log::warning("history_replaced",
                      {{"snapshot_zxid", to_text(base_.zxid)},
                       {"was", to_text(directory_.log.durable())},
                       {"bytes", file_->bytes()},
                       {"kept_in", kept_in},
                       {"reason", "the leader's snapshot replaced this server's history"},
                       {"do", advice}});
  }
  snapshots_.on_history_replaced(base_.zxid);
  context_.jobs.dispose(lane::files, directory_.log.take_next_file());
  directory_.log.restart(base_, end.at, file_->plain_bytes());
  file_.reset();
  context_.history_client.send(messages::installed{{base_.zxid, base_.hash}});
}

}  // namespace troupe::storage
