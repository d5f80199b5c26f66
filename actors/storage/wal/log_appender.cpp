#include "actors/storage/wal/log_appender.hpp"

#include <algorithm>

#include <troupe/sdk/log.hpp>

#include "actors/storage/core/file_names.hpp"

namespace troupe::storage {
namespace {

/// While a worker syncs a larger batch, the reactor does enough work to repay the thread switch.
constexpr std::size_t max_reactor_batch = 128;
/// After this many consecutive batches of one transaction, one client is assumed to write alone.
constexpr unsigned single_writer_after = 16;

}  // namespace

log_appender::log_appender(wal_context& context, data_directory& directory,
                           const recovered_facts& found, batch_handler on_batch)
    : context_(context), log_(directory.log), on_batch_(std::move(on_batch)),
      writer_(std::make_shared<log_writer>(context.ports.disk, directory.instance, found.log.end,
                                           found.log.last, context.settings.direct_writes,
                                           found.tail, directory.format)),
      releases_(context.ports.disk, found.identity), pace_(context.settings.reactor_sync) {}

void log_appender::append(messages::append& message) {
  auto level = message.required_level;
  // A broadcast that was written for release 0.3.0 sets only the flag.
  if (level == feature_level::none && message.excludes_older_releases)
    level = std::max(releases_.required_level(), feature_level::v0_3);
  if (const auto error = releases_.require(level))
    return context_.fail_on_disk_error("the format version cannot be stored", *error);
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

log_appender::timed_batch log_appender::commit(log_writer& writer, const sdk::clock& clock,
                                               const batch& next) {
  const auto begin = clock.now();
  auto outcome = writer.commit(next);
  return {std::move(outcome), clock.now() - begin};
}

void log_appender::write(batch next, bool may_block) {
  TROUPE_CHECK(!closing_, "no batch follows the mark of a clean shutdown");
  // A preallocated segment can have room for the batch although `identity` has none for its level.
  if (const auto error = releases_.catch_up()) {
    if (!error->may_pass())
      return context_.fail_on_disk_error("the format version cannot be stored", *error);
    return on_written({writer_->refuse(next, error->message), nanoseconds{0}}, false);
  }
  single_batches_ = next.txns.size() > 1 ? 0 : single_batches_ + 1;
  std::size_t bytes = 0;
  for (const auto& txn : next.txns)
    bytes += size_in_log(txn);
  context_.metrics.appended_bytes.add(bytes);
  if (may_block && disk_bound_ && pace_.is_quick() && next.txns.size() <= max_reactor_batch) {
    // Waking a worker and being woken by it can take as long as the sync. No job uses the writer
    // now, because the journal has only this batch in flight.
    ++statistics_.reactor_syncs;
    return on_written(commit(*writer_, context_.ports.clock, next), false);
  }
  context_.jobs.run(
      lane::log,
      [writer = writer_, &clock = context_.ports.clock,
       shared = std::make_shared<batch>(std::move(next))] {
        return commit(*writer, clock, *shared);
      },
      [this](const timed_batch& written) { on_written(written, true); });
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
  sdk::log::warning("slow_sync",
                    {{"took_ms", std::chrono::duration_cast<milliseconds>(took).count()},
                     {"path", context_.ports.disk.full_path(log_directory)},
                     {"do", "check the disk and its load"}});
}

void log_appender::continue_after(const log_place& end) {
  TROUPE_CHECK(log_.rests(), "the end of the log moves only while no batch is written");
  writer_->go_on_after(end.at, end.point);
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
