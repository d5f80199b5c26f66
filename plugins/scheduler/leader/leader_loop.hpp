/// The leader's loop, as a state machine without a tree, a clock or an actor.
#pragma once

#include <map>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include <troupe/base/decision.hpp>

#include "leader/quarantine.hpp"
#include "leader/step_queue.hpp"

namespace scheduler {

///     starting --> batching <--> isolating
///                   ^    |           |
///                   |    v           |
///                   paused <---------+
enum class loop_state : std::uint8_t {
  /// The new leader reads the tree. Steps accumulate, and no decision or deadline exists.
  starting,
  /// The small steps that arrived during one decision share the next one.
  batching,
  /// A batch has failed for an unknown step, so each decision has only one. This ends when a step
  /// fails, when the queue is empty, or after `max_single_steps`.
  isolating,
  /// The server refuses decisions whatever their steps. None is in flight until the pause ends.
  paused,
};

struct loop_options {
  batch_limits limits = {};
  duration keep_runs = 0;
  duration rebalance = 0;  ///< 0 turns rebalancing off.
  bool preempt = false;
};

struct decision_failure {
  troupe::error_code error = troupe::error_code::ok;
  std::string reason = {};
  troupe::refusal_facts about = {};
  std::string subject = {};  ///< The decision's `book::subject`, if it has run.
};

/// A changed znode, `MOUNT/parent/name/rest`. The views point into `path`.
struct mount_change {
  mount_change(const layout& paths, const std::string& changed, troupe::event_kind kind);

  const std::string& path;
  std::string_view parent, name, rest;
  bool created, deleted;
};

/// What the loop asks of its owner, beside decisions.
struct loop_effects {
  struct warning {
    std::string_view event;  ///< A literal.
    std::vector<std::pair<const char*, std::string>> fields;
  };
  struct bulk_outcome {
    run_name run;
    std::optional<decision_failure> failure = {};
  };

  std::vector<warning> warnings = {};
  std::optional<bulk_outcome> bulk_ended = {};
  bool exclusions_changed = false;  ///< The next decision needs the new `quarantine().excluded()`.
  bool scan_inboxes = false, scan_schedules = false, scan_jobs = false;  ///< See `tree_scanner`.
  std::vector<std::string> reload_zones = {};                            ///< Of these jobs.
};

/// Lives for one term. After each input, the owner applies `take_effects`, submits `next_decision`
/// and sets its timer to `deadline`.
///
/// At most one decision is in flight. A small step stays in the queue, in flight or in the
/// quarantine until it has committed. A failed large step may instead wait for its next period.
class leader_loop {
public:
  static constexpr std::size_t max_single_steps = 128, max_assigning_starts = 4;
  /// If the steps of more scopes fail, the cause is a general one, and the loop pauses.
  static constexpr std::size_t max_failing_steps = 500;

  leader_loop(layout paths, const loop_options& options);

  void add(const loop_step& step) { steps_.add(step); }
  /// `has_final_batch` says that the change's transaction has run all assignment that it calls for.
  void on_change(const mount_change& change, bool has_final_batch = false);
  void on_policy_change();
  /// The tree has been read.
  void on_started(troupe::monotonic_time now);
  void on_deadline(troupe::monotonic_time now);
  void on_committed(const work_done& done, troupe::monotonic_time now);
  void on_failed(const decision_failure& failure, troupe::monotonic_time now);
  /// Returns true if the loop has quarantined the cause, so that a retry of the call may succeed.
  bool on_call_failed(const decision_failure& failure, troupe::monotonic_time now);

  /// The assignment step that a worker's report may take in its own decision, if any.
  [[nodiscard]] std::optional<work> assignment_for_report();
  /// The same for a start, given the number of starts in flight that have such a step. The starts
  /// of a burst share the loop's batches instead, and so do those that join a backlog.
  [[nodiscard]] std::optional<work> assignment_for_start(std::size_t in_flight);
  /// Such a step has committed, and no batch of the loop follows it; see `is_final_batch`.
  void on_final_batch(const batch_reply& batch) { note_batch(batch); }
  /// Such a step has run, and has not been committed.
  void on_assignment_undone() { on_policy_change(); }

  /// The returned decision is in flight until `on_committed` or `on_failed`.
  [[nodiscard]] std::optional<step_batch> next_decision();
  [[nodiscard]] loop_effects take_effects() { return std::exchange(effects_, {}); }
  [[nodiscard]] troupe::monotonic_time deadline() const;

  [[nodiscard]] loop_state state() const noexcept { return state_; }
  [[nodiscard]] const step_queue& pending() const noexcept { return steps_; }
  [[nodiscard]] const scope_quarantine& quarantine() const noexcept { return quarantine_; }

private:
  using time_point = troupe::monotonic_time;
  using cause = scope_quarantine::cause;

  void become_batching();
  void become_isolating();
  void become_paused(time_point now);
  void check_invariants() const;

  step_batch finish_decision();
  void note_batch(const batch_reply& batch);
  void small_steps_failed(const step_batch& batch, const decision_failure& failure, time_point now);
  void bulk_failed(const loop_step& step, const decision_failure& failure, time_point now);
  void upkeep_failed(const loop_step& step, const decision_failure& failure, time_point now);
  /// Quarantines the object that the error names. Returns false if that would change nothing.
  bool quarantine_object(const decision_failure& failure, bool was_alone, time_point now);
  void quarantine_step(const loop_step& step, const decision_failure& failure, time_point now);
  void exclude(const std::string& scope, cause reason, const std::string& message, time_point now);
  void retry(const std::vector<scope_quarantine::released_scope>& scopes);
  /// Logs an event once for as long as its reason stays the same.
  void complain(std::string_view event, const std::string& reason);

  const layout paths_;
  const loop_options options_;
  loop_state state_ = loop_state::starting;
  std::optional<step_batch> in_flight_;
  std::size_t single_steps_left_ = 0;  ///< Positive exactly while isolating.
  step_queue steps_;
  scope_quarantine quarantine_;
  struct {
    time_point resume = no_deadline;  ///< Set exactly while paused.
    time_point timers = no_deadline, compact = no_deadline;
    time_point balance = no_deadline, preempt = no_deadline;
  } due_;
  bool has_stuck_tasks_ = false;  ///< Tasks wait for room at the workers that match them.
  bool is_saturated_ = false;     ///< Tasks wait, and no worker has a free slot.
  duration clock_offset_ = 0;     ///< The offset for which the schedules were last scanned.
  std::map<std::string_view, std::string> complaints_;  ///< The last reason of each event.
  loop_effects effects_;
};

inline constexpr const char* loop_retry_advice =
    "the scheduler retries; if this lasts, fix the cause that the reason names, or report a bug";

}  // namespace scheduler
