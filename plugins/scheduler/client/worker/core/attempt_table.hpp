/// The state of a worker: which attempts it has, and what it must do next for each of them.
#pragma once

#include <cstddef>
#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <vector>

#include "client/worker/core/task_inputs.hpp"
#include "core/znodes/text.hpp"

namespace scheduler::worker {

/// Identifies one execution within this worker. Never reused.
using attempt_id = std::uint64_t;

/// The scheduler's response to a report, in the order of `Hearing` in the schema.
enum class report_response : std::uint8_t { accepted, cancel, stale, known, not_understood };

struct outgoing_report {
  attempt_id id = 0;
  std::string name;  ///< The assignment's name: job.run.task.
  report_text report;
};

/// How a driver stops its commands.
struct stop_rules {
  duration kill_after = 0;  ///< The time from a stop to the kill.
  /// A command notices a stop only at certain moments. Unless it is cancelled or has timed out, it
  /// is stopped only at such a moment, so that an outcome which comes first is still reported.
  bool needs_probe = false;
};

/// A pure state machine. Its driver passes in events and the time (monotonic milliseconds), and
/// then calls `step` and `take_reports`.
///
/// A command is *hung* if it has ignored its stop for three seconds, and its assignment has
/// disappeared. It takes a slot that the scheduler no longer counts, so the record offers one less.
///
/// Invariants: a command starts only in a free slot, and after the scheduler has accepted the
/// report that it is running; a retry runs beside its earlier attempt only if that is hung and has
/// survived its kill; an attempt that has started once, in this process or another, never starts
/// again; an attempt gets its final report after its command has ended, even if its assignment has
/// disappeared.
class attempt_table {
public:
  struct actions {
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

  explicit attempt_table(std::size_t slots, stop_rules rules = {}) : slots_(slots), rules_(rules) {}

  /// The worker has registered, for the first time or again.
  void registered();
  /// The session is lost. Commands keep running for their job's grace period.
  void session_lost(instant now);
  /// The driver sends a poll. Returns the names of the assignments that the worker knows.
  std::vector<std::string> begin_poll();
  /// `inbox` is that poll's result: everything that the scheduler has assigned to this worker.
  /// A new attempt that is brief stays unknown, so a later poll delivers it.
  void assigned(const std::vector<assignment_text>& inbox);
  /// The reply to the reports `sent` has returned the tasks `next`. This follows `responded`.
  void continued(const std::vector<outgoing_report>& sent,
                 const std::vector<assignment_text>& next);
  void prepared(attempt_id id, task_inputs inputs);
  void unreadable(attempt_id id, std::string reason);
  /// The next heartbeat carries `text`, and is due within a second. The attempt may have ended.
  void progressed(attempt_id id, std::string text, instant now);
  /// Answers `actions::probe`. The attempt may have ended meanwhile.
  void interruptible(attempt_id id);
  /// The command and all its descendants have ended.
  void ended(attempt_id id, report_text outcome);
  void responded(const outgoing_report& sent, report_response response, instant now);

  /// Lets running commands finish, and returns all other tasks to the scheduler.
  void drain() { draining_ = true; }
  /// Like `drain`, but also stops the running commands.
  void abort();

  [[nodiscard]] actions step(instant now);
  /// Sets the slots, the hung tasks and `draining` in `record`, and returns whether that changes
  /// it. The driver registers a change before it sends further reports, because the scheduler would
  /// otherwise assign a returned task here again.
  bool update_record(worker_record& record) const;
  /// Returns the next batch of reports. Each is repeated until `responded` is called for it, so
  /// the driver must have only one batch in flight.
  [[nodiscard]] std::vector<outgoing_report> take_reports(instant now) const;
  /// Returns the earliest time after `now` at which `step` or `take_reports` has work.
  [[nodiscard]] std::optional<instant> next_deadline(instant now) const;

  [[nodiscard]] const assignment_text& assignment(attempt_id id) const;
  [[nodiscard]] const task_inputs& inputs(attempt_id id) const { return attempts_.at(id).inputs; }
  /// Whether `step` has asked to stop this command.
  [[nodiscard]] bool was_stopped(attempt_id id) const { return attempts_.at(id).stop_sent; }
  [[nodiscard]] bool is_hung(attempt_id id) const { return attempts_.at(id).is_hung; }
  /// Whether the scheduler, which counts from before the command's start, may have timed it out.
  [[nodiscard]] bool is_overdue(attempt_id id, instant now) const;
  [[nodiscard]] bool is_draining() const { return draining_; }
  [[nodiscard]] std::size_t running() const;
  /// The number of attempts that do not run and still owe the scheduler a report.
  [[nodiscard]] std::size_t unreported() const;
  /// Whether the worker may end. Without a connection, it waits only to report a command's outcome,
  /// because the command would otherwise run again, and after `abort` not even for that.
  [[nodiscard]] bool is_drained(bool is_offline) const;

private:
  enum class phase : std::uint8_t {
    waiting,     ///< Waits for a slot, or for an earlier attempt of the task to end.
    preparing,   ///< Has a slot; the driver reads the inputs.
    announcing,  ///< The scheduler has not yet accepted the start.
    accepted,    ///< The next `step` starts the command.
    running,
    reporting,  ///< The final report is unacknowledged.
    done,       ///< Kept until the assignment disappears, so that it does not run twice.
  };
  enum class stop_reason : std::uint8_t { none, cancelled, timed_out, withdrawn, grace_over };
  enum class listing : std::uint8_t {
    listed,  ///< If the outstanding poll omits the assignment, it is gone.
    recent,  ///< A report has returned it, possibly after that poll has read the inbox.
    gone,
  };
  enum class probe_state : std::uint8_t { none, sent, answered };

  struct attempt {
    assignment_text assignment;
    phase state = phase::waiting;
    stop_reason stop = stop_reason::none;
    std::optional<instant> stopped_at = {};  ///< When `step` first saw its `stop`.
    bool stop_sent = false;                  ///< `step` has returned it in `actions::stop`.
    /// When the next report is due: a heartbeat while running, otherwise a repetition.
    std::optional<instant> report_at = {};
    std::optional<instant> timeout_at = {};
    task_inputs inputs = {};
    report_text outcome = {};
    listing in_inbox = listing::listed;
    instant prepared_at = 0;
    probe_state probe = probe_state::none;
    bool is_hung = false;  ///< Only while running.
    bool is_late = false;  ///< Its outcome has waited through an outage, and has no response yet.
    /// When a waiting retry stops waiting for a hung attempt of its task.
    std::optional<instant> overlap_at = {};
  };

  static void finish(attempt& one, report_text outcome);
  static void cancel(attempt& one);
  static void withdraw(attempt& one);
  [[nodiscard]] static bool is_active(const attempt& one);
  /// Whether the scheduler lacks an outcome without which the task would run again.
  [[nodiscard]] static bool holds_outcome(const attempt& one);
  [[nodiscard]] std::size_t free_slots() const;
  [[nodiscard]] std::size_t hung() const;
  void start_if_possible(attempt_id id, instant now, actions& next);
  /// Returns true if the command could notice a stop now, and otherwise asks for a probe.
  bool await_interruption(attempt_id id, actions& next);
  void supervise(attempt_id id, instant now, actions& next);
  void return_surplus();

  const std::size_t slots_;
  const stop_rules rules_;
  std::map<attempt_id, attempt> attempts_;
  attempt_id next_id_ = 1;
  std::optional<instant> lost_at_;  ///< Set from the loss of a session to the next registration.
  bool draining_ = false, aborted_ = false;
  bool awaits_delivery_ = false;  ///< The last poll has named an attempt without delivering it.
};

}  // namespace scheduler::worker
