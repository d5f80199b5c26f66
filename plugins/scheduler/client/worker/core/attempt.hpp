/// The life of one attempt in a worker.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "client/worker/core/task_inputs.hpp"

namespace scheduler::worker {

/// Identifies one execution within this worker. Never reused.
using attempt_id = std::uint64_t;

/// The scheduler's response to a report, in the order of `Hearing` in the schema.
enum class report_response : std::uint8_t { accepted, cancel, stale, known, not_understood };

/// How a driver stops its commands.
struct stop_rules {
  duration kill_after = 0;  ///< The time from a stop to the kill.
  /// A command notices a stop only at certain moments. Unless it is cancelled or has timed out, it
  /// is stopped only at such a moment, so that an outcome which comes first is still reported.
  bool needs_probe = false;
};

/// The actions that a driver must perform for its attempts.
struct attempt_actions {
  /// The driver reads the inputs, and answers with `prepared`, `unreadable` or `session_lost`.
  std::vector<attempt_id> prepare;
  /// The driver runs the command, and answers with `ended`.
  std::vector<attempt_id> start;
  std::vector<attempt_id> stop;
  /// The driver answers with `interruptible` when the command could notice a stop.
  std::vector<attempt_id> probe;
  /// For the log: commands that have become hung, and retries that no longer wait for those.
  std::vector<attempt_id> hung, overlapping;
};

/// The transitions that concern no other attempt. `attempt_table` has the rest.
struct attempt {
  /// A command that stops within this time costs no registration and no warning.
  static constexpr duration hung_after = 3'000;

  enum class phase : std::uint8_t {
    waiting,     ///< Waits for a slot, or for an earlier attempt of the task to end.
    preparing,   ///< Has a slot; the driver reads the inputs.
    announcing,  ///< The scheduler has not yet accepted the start.
    accepted,    ///< The next step starts the command.
    running,
    reporting,  ///< The final report is unacknowledged.
    done,       ///< Kept while a poll may still list it, so that it does not run twice.
    ignored,    ///< It was started and lost before. Kept until the assignment disappears.
  };
  enum class stop_reason : std::uint8_t { none, cancelled, timed_out, withdrawn, grace_over };
  enum class listing : std::uint8_t {
    listed,  ///< If the outstanding poll omits the assignment, it is gone.
    recent,  ///< A report has returned it, possibly after that poll has read the inbox.
    gone,
  };
  enum class probe_state : std::uint8_t { none, sent, answered };
  /// Whether a `start_next` of this session has made the task RUNNING. The worker then has to run
  /// it, because a returned task that is RUNNING counts as a failure.
  enum class promise_state : std::uint8_t {
    none,
    possible,  ///< A poll has brought it without details.
    made,
    fresh,  ///< The reply has just said so, and stands for an accepted report `running`.
  };

  attempt_id id = 0;
  assignment_text assignment;
  std::string name;  ///< The assignment's name: job.run.task.
  /// The details that came with the assignment, and from `announcing` on all inputs.
  std::optional<task_inputs> inputs = {};
  phase state = phase::waiting;
  listing in_inbox = listing::listed;
  promise_state promise = promise_state::none;
  stop_reason stop = stop_reason::none;
  probe_state probe = probe_state::none;
  bool stop_sent = false;  ///< It has been in `attempt_actions::stop`.
  bool is_hung = false;    ///< Only while running.
  bool is_late = false;    ///< Its outcome has waited through an outage, and has no response yet.
  bool is_report_in_flight = false;
  bool awaits_output = false;  ///< Its last output has to precede the final report.
  instant prepared_at = 0;
  std::optional<instant> stopped_at = {};  ///< When `supervise` first saw its `stop`.
  /// When the next report is due: a heartbeat, the outcome or a repetition.
  std::optional<instant> report_at = {};
  std::optional<instant> timeout_at = {};
  /// When a waiting retry stops waiting for a hung attempt of its task.
  std::optional<instant> overlap_at = {};
  report_text outcome = {};  ///< Its state is `running` until the attempt has an outcome.

  /// Whether it takes a slot.
  [[nodiscard]] bool is_active() const { return state > phase::waiting && state <= phase::running; }
  /// Whether the scheduler lacks an outcome without which the task would run again.
  [[nodiscard]] bool holds_outcome() const {
    return state == phase::reporting && outcome.state != report_text::what::cancelled;
  }
  /// Returns the earliest time after `now` at which it needs a step.
  /// @param lost_at the time since which the worker has had no session
  [[nodiscard]] std::optional<instant> next_deadline(instant now,
                                                     std::optional<instant> lost_at) const;

  void prepared(task_inputs complete, instant now);
  void start(instant now);
  /// Stops a running command when that is due, and finds out whether it is hung.
  void supervise(const stop_rules& rules, std::optional<instant> lost_at, instant now,
                 attempt_actions& next);
  void progressed(std::string text, instant now);
  /// Returns false if the attempt must not be reported.
  [[nodiscard]] bool ended(report_text result, instant now);
  void finish(report_text result, instant now);
  void cancel(instant now);
  void withdraw(instant now);
  void schedule_heartbeat(instant now);
  void responded(const report_text& sent, report_response response, instant now);

private:
  /// Returns true if the command could notice a stop now, and otherwise asks for a probe.
  bool await_interruption(const stop_rules& rules, attempt_actions& next);
  void report_by(instant time);
};

}  // namespace scheduler::worker
