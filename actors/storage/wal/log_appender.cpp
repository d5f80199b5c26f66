#include "actors/storage/wal/log_appender.hpp"

#include <algorithm>

#include <troupe/sdk/log.hpp>

#include "actors/storage/core/file_names.hpp"

namespace troupe::storage {
namespace {

/// After this many consecutive batches of one transaction, one client is assumed to write alone.
constexpr unsigned single_writer_after = 16;
/// Deciding and applying a larger batch takes far longer than the wake-up that a poll saves, and
/// the requests that have arrived meanwhile are served during its sync.
constexpr std::size_t max_polled_bytes = std::size_t{16} << 10U;

}  // namespace

log_appender::log_appender(wal_context& context, data_directory& directory,
                           const recovered_facts& found, batch_handler on_batch)
    : context_(context), log_(directory.log), on_batch_(std::move(on_batch)),
      writer_(std::make_shared<log_writer>(context.ports.disk, directory.instance, found.log.end,
                                           found.log.last, context.settings.direct_writes,
                                           found.tail, directory.format)),
      releases_(std::make_shared<release_guard>(context.ports.disk, found.identity,
                                                found.snapshot || found.log.last.zxid != zxid{})),
      pace_(context.settings.reactor_sync) {}

void log_appender::append(messages::append& message) {
  require(message.required_level);
  if (const auto error = log_.append(std::move(message.txns), message.committed))
    return context_.fail(error->message);
  disk_bound_ = message.disk_bound;
  alone_ = message.alone;
  if (!alone_) return context_.drive(true);
  if (!disk_bound_ || !pace_.is_quick() || single_batches_ < single_writer_after)
    return context_.drive(false);
  if (idle_timer_) return;
  // The event loop fires timers only when it has nothing else to do.
  idle_timer_ = context_.jobs.after(nanoseconds{0}, [this] {
    idle_timer_.reset();
    context_.drive(true);
  });
}

void log_appender::require(feature_level level) {
  // After a lack of space, the next call tries again.
  if (!releases_->require(level) && (level_jobs_ > 0 || level == releases_->required_level()))
    return;
  ++level_jobs_;
  context_.jobs.run(
      lane::log, [releases = releases_] { return releases->update(); },
      [this](const sdk::io_status& error) {
        --level_jobs_;
        if (error && !error->may_pass())
          context_.fail_on_disk_error("the format version cannot be stored", *error);
      });
}

log_appender::timed_batch log_appender::commit(log_writer& writer, release_guard& releases,
                                               const sdk::clock& clock, const batch& next) {
  // A preallocated segment can have room for the batch although `identity` has none for its level.
  if (const auto error = releases.catch_up()) {
    if (!error->may_pass()) return {*error, nanoseconds{0}};
    return {writer.refuse(next, error->message), nanoseconds{0}};
  }
  const auto begin = clock.now();
  auto outcome = writer.commit(next);
  return {std::move(outcome), clock.now() - begin};
}

void log_appender::write_next(bool may_block) {
  auto next = log_.take_batch();
  if (!log_.awaits_segment())
    awaits_segment_since_.reset();
  else if (!awaits_segment_since_)
    awaits_segment_since_ = context_.ports.clock.now();
  if (next) write(std::move(*next), may_block);
}

void log_appender::write(batch next, bool may_block) {
  TROUPE_CHECK(!closing_, "no batch follows the mark of a clean shutdown");
  single_batches_ = next.txns.size() > 1 ? 0 : single_batches_ + 1;
  std::size_t bytes = 0;
  for (const auto& txn : next.txns)
    bytes += size_in_log(txn);
  context_.metrics.appended_bytes.add(bytes);
  // With several writers, the reactor does enough work during a sync to repay the thread switch.
  const bool polls = may_block && disk_bound_ && pace_.is_quick() &&
                     single_batches_ >= single_writer_after && bytes <= max_polled_bytes;
  // Empty again once the result is used, which happens either after the poll or in `done`.
  const auto slot = std::make_shared<std::optional<timed_batch>>();
  context_.jobs.run(
      lane::log,
      [slot, writer = writer_, releases = releases_, &clock = context_.ports.clock,
       shared = std::make_shared<batch>(std::move(next))] {
        slot->emplace(commit(*writer, *releases, clock, *shared));
      },
      [this, slot] {
        if (const auto written = std::exchange(*slot, std::nullopt)) on_written(*written, true);
      });
  // Going to sleep and being woken by the worker can take as long as the sync.
  if (!polls || !context_.jobs.poll(lane::log, context_.settings.reactor_sync)) return;
  ++statistics_.reactor_syncs;
  const auto written = std::exchange(*slot, std::nullopt);
  TROUPE_CHECK(written, "a poll succeeds only after the batch's job");
  on_written(*written, false);
}

nanoseconds log_appender::pending_time() const {
  const auto now = context_.ports.clock.now();
  auto since = context_.jobs.oldest_log_job().value_or(now);
  if (awaits_segment_since_ && log_.awaits_segment())
    since = std::min(since, *awaits_segment_since_);
  return now - since;
}

void log_appender::on_written(const timed_batch& written, bool may_block) {
  if (!written.outcome)
    return context_.fail_on_disk_error("the log cannot be written", written.outcome.error());
  const auto& done = *written.outcome;
  record_sync(written.took, done.points.size());
  log_.written(done);
  if (!done.points.empty()) context_.log_client.send(messages::persisted{log_.durable()});
  on_batch_(done);
  context_.drive(may_block && !alone_);
}

void log_appender::record_sync(nanoseconds took, std::size_t transactions) {
  ++statistics_.syncs;
  statistics_.slowest = std::max(statistics_.slowest, took);
  pace_.took(took);
  context_.metrics.sync_seconds.observe(std::chrono::duration<double>(took).count());
  if (transactions > 0) {
    context_.metrics.transactions.add(transactions);
    context_.metrics.batch_transactions.observe(static_cast<double>(transactions));
  }
  if (took < context_.settings.slow_sync) return;
  slow_syncs_.add(context_.ports.clock.now(), took);
  sdk::log::warning("slow_sync",
                    {{"took_ms", std::chrono::duration_cast<milliseconds>(took).count()},
                     {"path", context_.ports.disk.full_path(log_directory)},
                     {"do", "check the disk and its load"}});
}

void log_appender::continue_after(const log_place& end) {
  TROUPE_CHECK(log_.rests(), "the end of the log moves only while no batch is written");
  context_.jobs.run(
      lane::log, [writer = writer_, end] { writer->go_on_after(end.at, end.point); }, [] {});
}

void log_appender::close() {
  TROUPE_CHECK(log_.drained(), "the log closes only after its last batch");
  closing_ = true;
  context_.jobs.run(
      lane::log,
      [writer = writer_, committed = log_.committed()] { return writer->close(committed); },
      [this](const sdk::io_status& error) {
        if (error && !error->no_space())
          return context_.fail_on_disk_error("the log cannot be closed", *error);
        if (error)
          sdk::log::warning("unclean_shutdown",
                            {{"reason", error->message},
                             {"do", "follow the advice in the reason before the next start"}});
        closed_ = true;
      });
}

}  // namespace troupe::storage
