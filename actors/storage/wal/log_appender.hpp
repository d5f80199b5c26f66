/// Writes the journal's batches to the end of the log.
#pragma once

#include "actors/storage/core/slow_syncs.hpp"
#include "actors/storage/core/sync_pace.hpp"
#include "actors/storage/release_guard.hpp"
#include "actors/storage/wal/context.hpp"

namespace troupe::storage {

struct sync_statistics {
  std::uint64_t syncs = 0;
  std::uint64_t reactor_syncs = 0;  ///< The syncs that ended while the actor polled.
  nanoseconds slowest{0};
};

/// Owns the log's writer, which only jobs of `lane::log` use. The actor polls for the result of a
/// small batch for up to `reactor_sync` if one client writes alone, the disk is fast, and no client
/// needs the actor's thread meanwhile.
class log_appender {
public:
  /// Called after the journal and the broadcast have learnt of the batch.
  using batch_handler = std::function<void(const written_batch&)>;

  log_appender(wal_context& context, data_directory& directory, const recovered_facts& found,
               batch_handler on_batch);

  void append(messages::append& message);
  /// Starts the journal's next batch, if it has one.
  void write_next(bool may_block);
  /// A truncation or an installation has moved the end of the log to `end`.
  void continue_after(const log_place& end);
  /// Marks the end of the log for a clean shutdown.
  void close();
  /// Closes the log without that mark.
  void abandon() noexcept { closing_ = closed_ = true; }

  [[nodiscard]] bool is_closing() const noexcept { return closing_; }
  [[nodiscard]] bool is_closed() const noexcept { return closed_; }
  [[nodiscard]] const sync_statistics& statistics() const noexcept { return statistics_; }
  [[nodiscard]] const std::shared_ptr<release_guard>& releases() const noexcept {
    return releases_;
  }
  /// How long the oldest unfinished write has waited for the disk, or for the next segment.
  [[nodiscard]] nanoseconds pending_time() const;
  /// The longest sync of the last minute, if it reached `slow_sync`.
  [[nodiscard]] std::optional<nanoseconds> recent_slow_sync() const {
    return slow_syncs_.longest(context_.ports.clock.now());
  }

private:
  struct timed_batch {
    sdk::io_result<written_batch> outcome;
    nanoseconds took;
  };

  static timed_batch commit(log_writer& writer, release_guard& releases, const sdk::clock& clock,
                            const batch& next);
  void require(feature_level level);
  void write(batch next, bool may_block);
  void on_written(const timed_batch& written, bool may_block);
  void record_sync(nanoseconds took, std::size_t transactions);

  wal_context& context_;
  journal& log_;
  const batch_handler on_batch_;
  const std::shared_ptr<log_writer> writer_;
  const std::shared_ptr<release_guard> releases_;
  unsigned level_jobs_ = 0;  ///< Unfinished jobs that store the required level.
  std::optional<monotonic_time> awaits_segment_since_;
  slow_syncs slow_syncs_;
  sync_pace pace_;
  sync_statistics statistics_;
  bool disk_bound_ = false;      ///< The flag of the newest `append`.
  bool alone_ = false;           ///< The flag of the newest `append`.
  unsigned single_batches_ = 0;  ///< Consecutive batches with at most one transaction.
  sdk::timer idle_timer_;        ///< Set while a batch waits for the reactor to become idle.
  bool closing_ = false;         ///< No further batch is written. Stays true once closed.
  bool closed_ = false;
};

}  // namespace troupe::storage
