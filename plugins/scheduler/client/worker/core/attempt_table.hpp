/// The attempts of a worker, and what it must do next for each of them.
#pragma once

#include <cstddef>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <unordered_map>
#include <utility>
#include <vector>

#include "client/worker/core/attempt.hpp"

namespace scheduler::worker {

struct outgoing_report {
  attempt_id id = 0;
  std::string name;  ///< The assignment's name: job.run.task.
  report_text report;

  /// The size of the report's data.
  [[nodiscard]] std::size_t bytes() const;
};

/// A pure state machine. It gets events and the time (monotonic milliseconds), and then calls of
/// `step` and `due_reports`. An event without a time happens at the last one that it has seen.
///
/// An event touches only its own attempts: counters and ordered sets say which others have work.
/// Only a poll, a change of the session and `abort` visit all attempts.
///
/// A command is *hung* if it has ignored its stop for three seconds, and its assignment has
/// disappeared. It takes a slot that the scheduler no longer counts, so the record offers one less.
///
/// Invariants: a command starts only in a free slot, and after the scheduler has recorded that it
/// is running; a promised slot stays free until the reply; a retry runs beside its earlier attempt
/// only if that is hung and has survived its kill; an attempt that has started once, in this
/// process or another, never starts again; an attempt gets its final report after its command has
/// ended, even if its assignment has disappeared.
class attempt_table {
public:
  /// The limits of one batch of reports. A larger report travels alone.
  static constexpr std::size_t max_batch_reports = 64, max_batch_bytes = 256 << 10;

  explicit attempt_table(std::size_t slots, stop_rules rules = {}) : slots_(slots), rules_(rules) {}

  /// The worker has registered, for the first time or after a failure.
  void registered();
  /// The session is lost, with its calls. Commands keep running for their job's grace period.
  void session_lost(instant now);

  /// A poll leaves. Returns the names of the assignments that the worker knows.
  std::vector<std::string> begin_poll();
  /// `inbox` is that poll's result: everything that the scheduler has assigned to this worker.
  /// A new attempt that is brief stays unknown, so a later poll delivers it.
  void assigned(std::vector<received_task> inbox);

  /// Returns up to `limit` reports, those first that have been due longest.
  [[nodiscard]] std::vector<outgoing_report>
  due_reports(instant now, std::size_t limit = max_batch_reports) const;
  /// A call carries `batch`, so its attempts have no further report until `responded` or
  /// `report_failed`. Returns the call's `start_next`, and reserves so many slots.
  std::size_t begin_report(const std::vector<outgoing_report>& batch);
  void responded(const outgoing_report& sent, report_response response, instant now);
  /// The reply to the reports `sent` has returned the tasks `next`. This follows `responded`.
  void continued(const std::vector<outgoing_report>& sent, std::vector<received_task> next);
  void report_failed(const std::vector<outgoing_report>& sent);
  /// The call whose `begin_report` has returned `slots` has ended.
  void release_promise(std::size_t slots);
  /// Holds back an ended attempt's report, or lets it go.
  void set_awaits_output(attempt_id id, bool awaits);

  void prepared(attempt_id id, task_inputs inputs);
  void unreadable(attempt_id id, std::string reason);
  /// The next heartbeat carries `text`, and is due within a second. The attempt may have ended.
  void progressed(attempt_id id, std::string text, instant now);
  /// Answers `attempt_actions::probe`. The attempt may have ended meanwhile.
  void interruptible(attempt_id id);
  /// The command and all its descendants have ended.
  void ended(attempt_id id, report_text outcome);

  /// Lets running and promised commands finish, and returns all other tasks to the scheduler.
  void drain();
  /// Returns all tasks, and stops the running commands.
  void abort();

  [[nodiscard]] attempt_actions step(instant now);
  /// Sets the slots, the hung tasks and `draining` in `record`, and returns whether that changes
  /// it. The worker registers a change before it sends further reports, because the scheduler would
  /// otherwise assign a returned task here again.
  bool update_record(worker_record& record) const;
  /// Returns the earliest time after `now` at which `step` or `due_reports` has work.
  [[nodiscard]] std::optional<instant> next_deadline(instant now) const;

  [[nodiscard]] const attempt& at(attempt_id id) const { return attempts_.at(id); }
  /// Whether the scheduler, which counts from before the command's start, may have timed it out.
  [[nodiscard]] bool is_overdue(attempt_id id, instant now) const;
  [[nodiscard]] bool is_draining() const { return draining_; }
  [[nodiscard]] bool awaits_delivery() const { return awaits_delivery_; }
  /// Whether the worker has a task for every slot.
  [[nodiscard]] bool is_full() const { return running() + unreported() >= slots_; }
  [[nodiscard]] std::size_t running() const { return counts_.running; }
  /// The number of attempts that do not run and still owe the scheduler a report.
  [[nodiscard]] std::size_t unreported() const { return counts_.unreported; }
  /// Whether the worker may end. Without a connection, it waits only to report a command's outcome,
  /// because the command would otherwise run again, and after `abort` not even for that.
  [[nodiscard]] bool is_drained(bool is_offline) const;

private:
  using phase = attempt::phase;
  using listing = attempt::listing;
  using promise_state = attempt::promise_state;
  using schedule = std::set<std::pair<instant, attempt_id>>;
  /// Orders the waiting attempts: the promised ones first, and then the oldest.
  using turn = std::pair<bool, attempt_id>;

  struct counts {
    std::size_t active = 0, running = 0, unreported = 0, outcomes = 0, late = 0;
    /// Replaces one attempt's share.
    void replace(const counts& before, const counts& after);
  };
  /// An attempt's contribution to the counters and the sets.
  struct index_entry {
    counts share = {};
    std::optional<instant> report_at = {}, deadline = {};
    std::optional<turn> waiting = {};
    bool is_hung = false;
  };
  struct entry : attempt {
    index_entry indexed = {};
    bool needs_review = false;  ///< It is in `unreviewed_`.
  };
  enum class obstacle : std::uint8_t { none, hung_attempt, earlier_attempt };

  entry* find(attempt_id id);
  entry* find(const assignment_text& assignment);
  void add(received_task task, listing in_inbox);
  [[nodiscard]] promise_state promise_of(const received_task& task) const;
  /// Follows every event of an attempt, and may erase it.
  void changed(entry& one);
  void change_all(auto change);
  void erase(entry& one);
  void reindex(entry& one);
  void replace_index(entry& one, const index_entry& fresh);
  void request_review(entry& one);

  void review(entry& one, attempt_actions& next);
  /// Looks at the other attempts of a waiting attempt's task.
  obstacle obstacle_of(entry& one);
  void fill_slots(attempt_actions& next);
  void return_surplus();
  [[nodiscard]] std::size_t free_slots() const { return slots_ - counts_.active; }

  const std::size_t slots_;
  const stop_rules rules_;
  std::map<attempt_id, entry> attempts_;
  std::unordered_multimap<std::string, attempt_id> by_name_;
  counts counts_;
  schedule reports_;    ///< Without the attempts whose report is in flight or held back.
  schedule deadlines_;  ///< One for each attempt at most.
  std::set<turn> waiting_;
  std::set<turn> startable_;  ///< Those of `waiting_` that lacked only a slot at their last review.
  std::set<attempt_id> hung_;
  std::vector<attempt_id> unreviewed_;  ///< They have had an event since the last step.

  attempt_id next_id_ = 1;
  instant now_ = 0;
  std::optional<instant> lost_at_;  ///< Set from the loss of a session to the next registration.
  /// The names and fences in this session's first poll. An earlier process may have started those
  /// attempts, but only this session can have started any other.
  std::optional<std::set<std::pair<std::string, std::uint64_t>>> inherited_;
  std::size_t promised_slots_ = 0;
  bool has_promised_ = false;  ///< In this session.
  bool draining_ = false, aborted_ = false;
  bool awaits_delivery_ = false;  ///< The inbox may have an attempt that no reply has delivered.
};

}  // namespace scheduler::worker
