/// The output of a worker's attempts that the scheduler has not received yet.
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <set>
#include <string_view>
#include <vector>

#include "client/worker/core/attempt.hpp"
#include "core/znodes/task_log.hpp"

namespace scheduler::worker {

struct outgoing_log {
  attempt_id id = 0;
  log_chunk chunk;
};

/// A pure state machine. It holds at most `max_log_tail_bytes` of each attempt, and drops older
/// bytes. The output of all running attempts leaves in rounds, which are at least a second apart.
/// The output of an ended attempt leaves at once, so that it precedes the final report.
class log_outbox {
public:
  static constexpr duration round_interval = 1'000;

  void started(attempt_id id, const assignment_text& task);
  /// Ignores output of an attempt that has ended.
  void printed(attempt_id id, std::string_view bytes, instant now);
  /// Ignores an attempt that has not started.
  void ended(attempt_id id);

  /// Returns the chunks for one call. Their bytes are returned again until `sent` is called.
  [[nodiscard]] std::vector<outgoing_log> take(instant now);
  /// The scheduler has answered the call, even if with an error.
  void sent(const std::vector<outgoing_log>& batch);

  /// Whether the attempt has ended, and its last output is unsent.
  [[nodiscard]] bool delays_report(attempt_id id) const { return ended_.contains(id); }
  /// Returns the start of the next round, if there is output for it.
  [[nodiscard]] std::optional<instant> next_round() const { return next_round_; }

private:
  std::map<attempt_id, log_chunk> outputs_;
  /// The attempts whose chunks have data. An ended attempt stays only while that holds.
  std::set<attempt_id> unsent_;
  /// Disjoint parts of `unsent_`: the rest of the current round, and the ended attempts.
  std::set<attempt_id> due_, ended_;
  std::optional<instant> next_round_;
};

}  // namespace scheduler::worker
