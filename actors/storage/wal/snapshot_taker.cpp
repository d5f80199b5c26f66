#include "actors/storage/wal/snapshot_taker.hpp"

#include <troupe/sdk/log.hpp>

#include "actors/storage/core/file_names.hpp"

namespace troupe::storage {
namespace {

/// After an abort, the next snapshot is requested this many `space_retry` intervals later.
constexpr int snapshot_retry_intervals = 10;

}  // namespace

void snapshot_taker::begin(const messages::snapshot_begin& message) {
  if (file_) return context_.fail_on_bug("storage received snapshot_begin during another snapshot");
  if (context_.stopping) return;
  // The tree began this snapshot before it learnt that its state was replaced. At `installed_`
  // itself, a valid snapshot already exists.
  if (installed_ != zxid{} && message.zxid <= installed_)
    return context_.snapshot_client.send(messages::snapshot_progress{.failed = true});
  complete_ = false;
  began_ = context_.ports.clock.now();
  file_ = std::make_shared<snapshot_writer>(context_.ports.disk, directory_.instance, message.zxid,
                                            message.tree_digest, own_snapshot(message.zxid),
                                            directory_.format);
  directory_.log.snapshot_begins(message.zxid);
  context_.jobs.run(
      lane::files, [file = file_] { return file->begin(); },
      [this](const sdk::io_status& error) { on_step(error); });
}

void snapshot_taker::add(const blob& chunk) {
  if (!file_) return;
  context_.jobs.run(
      lane::files, [file = file_, chunk] { return file->add(chunk.view()); },
      [this](const sdk::io_status& error) { on_step(error); });
}

void snapshot_taker::on_step(const sdk::io_status& error) {
  if (!file_) return;
  if (!error) return context_.snapshot_client.send(messages::snapshot_progress{});
  if (error->no_space()) directory_.yield_history(context_);
  if (error->may_pass()) return abort(error->message);
  context_.fail_on_disk_error("a snapshot cannot be written, or old history cannot be removed",
                              *error);
}

void snapshot_taker::end() {
  if (!file_) return;
  complete_ = true;
  finish_if_durable();
}

void snapshot_taker::finish() {
  complete_ = false;
  const auto hash = directory_.log.snapshot_hash();
  if (!hash) return abort("the server can no longer match the snapshot to its log");
  struct outcome {
    sdk::io_status error;
    std::uint64_t oldest_needed_segment = 0;
  };
  context_.jobs.run(
      lane::files,
      [file = file_, keeper = directory_.keeper, hash = *hash,
       durable_segment = directory_.log.durable_end().segment, now = context_.read_clock()] {
        if (auto error = file->finish(hash)) return outcome{std::move(error)};
        keeper->trust(file->at());
        auto error = keeper->tidy(durable_segment, now);
        return outcome{std::move(error), keeper->oldest_needed()};
      },
      [this](const outcome& done) {
        directory_.log.forget_segments_before(done.oldest_needed_segment);
        done.error ? on_step(done.error) : on_finished();
      });
}

void snapshot_taker::on_finished() {
  if (!file_) return;
  sdk::log::info("snapshot_written", {{"zxid", to_text(file_->at())}, {"bytes", file_->bytes()}});
  context_.metrics.snapshots.add();
  context_.metrics.snapshot_bytes.add(file_->bytes());
  context_.metrics.snapshot_seconds.observe(
      std::chrono::duration<double>(context_.ports.clock.now() - began_).count());
  directory_.log.snapshot_finished(file_->plain_bytes());
  file_.reset();
  context_.snapshot_client.send(messages::snapshot_progress{.finished = true});
  backups_.snapshot_finished();
  monitor_.refresh_usage();
  context_.drive(false);
}

void snapshot_taker::abort(const std::string& reason) {
  if (!file_) return;
  context_.metrics.snapshots_failed.add();
  sdk::log::warning(
      "snapshot_given_up",
      {{"zxid", to_text(file_->at())},
       {"reason", reason},
       {"do", "follow the advice in the reason, if any; otherwise no action is needed"}});
  directory_.log.snapshot_failed();
  backups_.snapshot_failed(reason);
  context_.jobs.run(
      lane::files, [file = std::exchange(file_, nullptr)] { return file->abandon(); },
      [this](const sdk::io_status& error) {
        if (error)
          return context_.fail_on_disk_error("an unfinished snapshot cannot be removed", *error);
        context_.snapshot_client.send(messages::snapshot_progress{.failed = true});
      });
  const auto delay = context_.settings.space_retry * snapshot_retry_intervals;
  retry_timer_ = context_.jobs.after(delay, [this] {
    directory_.log.retry_snapshot();
    context_.drive(false);
  });
}

void snapshot_taker::on_history_replaced(zxid installed) {
  installed_ = installed;
  abort("the leader's snapshot has replaced the tree");
}

}  // namespace troupe::storage
