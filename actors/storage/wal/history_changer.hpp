/// Truncates or replaces the history: one change at a time, and only while the log is at rest.
#pragma once

#include "actors/storage/wal/disk_monitor.hpp"
#include "actors/storage/wal/log_appender.hpp"

namespace troupe::storage {

class history_changer {
public:
  history_changer(wal_context& context, data_directory& directory, log_appender& appender,
                  disk_monitor& monitor)
      : context_(context), directory_(directory), appender_(appender), monitor_(monitor) {}

  /// Removes the transactions after `after`, and answers with `truncated`.
  void truncate(zxid after);

  /// Calls `begin` once all earlier appends are durable and no batch is in flight. `begin` must
  /// lead to `apply` or `end`; until then the log is neither written nor read.
  void request(std::function<void()> begin);
  /// Returns whether the requested change has begun now.
  bool begin_if_due() { return stage_ == stage::waiting && begin_if_at_rest(); }
  /// Runs `job`, which changes the log and returns its new end, then `done`. If the job lacks
  /// space, the change restarts with `begin` after `space_retry`.
  void apply(std::function<sdk::io_result<log_place>()> job,
             std::function<void(const log_place&)> done);
  /// Ends a change that has left the files untouched.
  void end();

  /// For a stop: drops a change that has not begun, so that the old history stays.
  void cancel_if_waiting();
  /// For a stop: leaves a change that lacks space to the next start.
  void abandon_if_stalled();

  /// A change is requested, and has not ended.
  [[nodiscard]] bool is_pending() const noexcept { return stage_ != stage::idle; }
  /// The files may differ from what the journal says.
  [[nodiscard]] bool is_changing() const noexcept {
    return stage_ == stage::running || stage_ == stage::stalled;
  }
  /// Grows whenever a change begins. Data that was read in an earlier generation is obsolete.
  [[nodiscard]] std::uint64_t generation() const noexcept { return generation_; }

private:
  enum class stage { idle, waiting, running, stalled };

  bool begin_if_at_rest();
  void begin_truncation(zxid after);
  void on_error(const sdk::io_error& error);

  wal_context& context_;
  data_directory& directory_;
  log_appender& appender_;
  disk_monitor& monitor_;
  stage stage_ = stage::idle;
  std::function<void()> begin_;  ///< Set unless idle.
  std::uint64_t generation_ = 0;
  sdk::timer retry_timer_;
};

}  // namespace troupe::storage
