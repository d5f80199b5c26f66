#include "actors/storage/wal/epoch_store.hpp"

namespace troupe::storage {

void epoch_store::write(const messages::epochs& wanted) {
  // The retry of an older promise must not undo a newer one.
  if (pending_)
    return context_.fail_on_bug(
        "storage received write_epochs before it answered the previous request");
  pending_ = wanted;
  attempt();
}

void epoch_store::attempt() {
  TROUPE_CHECK(pending_, "epochs are written only for an unanswered request");
  auto next = stored_;
  next.accepted = pending_->accepted;
  next.current = pending_->current;
  // A claimed epoch makes a server a member, unless the server has lost its history since: then
  // neither that claim nor a new promise counts.
  if (pending_->member) next.incomplete = false;
  next.member = next.member || pending_->member || (next.current != 0 && !next.incomplete);
  next.shared = pending_->shared;
  next.offered = pending_->offered;
  context_.jobs.run(
      lane::log,
      [&disk = context_.ports.disk, next, before = stored_] {
        return write_epochs(disk, next, before);
      },
      [this, next](const sdk::io_status& error) { error ? on_error(*error) : on_written(next); });
}

void epoch_store::on_written(const epoch_facts& written) {
  if (stored_.incomplete && !written.incomplete)
    sdk::log::info("history_restored", {{"last_zxid", to_text(log_.durable())}});
  stored_ = written;
  log_.promised(written.accepted);
  space_.update(space_reporter::source::epochs, true);
  context_.log_client.send(messages::epochs_written{*std::exchange(pending_, std::nullopt)});
}

void epoch_store::on_error(const sdk::io_error& error) {
  if (!error.may_pass()) return context_.fail_on_disk_error("the epochs cannot be written", error);
  // Some files may be written, as after a crash. That is safe: the request is unacknowledged, and
  // the retry writes all of them.
  space_.update(space_reporter::source::epochs, false, error.message);
  retry_timer_ = context_.jobs.after(context_.settings.space_retry, [this] {
    if (!context_.stopping) attempt();
  });
}

}  // namespace troupe::storage
