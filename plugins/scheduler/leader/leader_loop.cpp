#include "leader/leader_loop.hpp"

#include <algorithm>

#include <troupe/base/check.hpp>
#include <troupe/base/znode_path.hpp>

#include "decisions/sources/stepping.hpp"

namespace scheduler {
namespace {

constexpr troupe::milliseconds loop_pause{200}, compact_period{60'000}, preempt_period{1'000};

/// Whether the tree, the mount or a quota had no room. The server checks that after the decision,
/// so the error's path is that of the limit, and not that of the cause.
bool failed_for_room(const decision_failure& failure) {
  return (failure.error == troupe::error_code::not_read_only && failure.about.limit != 0) ||
         (failure.error == troupe::error_code::quota_exceeded && failure.about.size != 0);
}

/// Whether any other decision would have failed too, for example on a full disk.
bool failed_for_all(const decision_failure& failure) {
  using code = troupe::error_code;
  return failure.about.path.empty() && !failed_for_room(failure) &&
         (failure.error == code::throttled || failure.error == code::not_read_only ||
          failure.error == code::operation_timeout || failure.error == code::quarantined);
}

/// Returns the narrowest scope for a step that has failed alone.
std::string scope_of_step(const layout& paths, const loop_step& step, const std::string& subject) {
  switch (step.kind) {
  case step_kind::fire:
    return paths.trigger(step.name);
  case step_kind::timers:
    return subject.empty() ? paths.folder("timers") : scope_of_timer(paths, subject);
  case step_kind::assign:
    return scope_of(paths, subject).value_or(paths.folder("ready"));
  case step_kind::bulk:
    return paths.bulk(step.name, step.detail);
  default:
    const auto task = task_of(step.detail);
    return task ? paths.run(task->job, task->run) + "/~reports" : paths.worker(step.name);
  }
}

work default_request(const loop_options& options) {
  work request;
  request.limits = options.limits;
  request.keep = options.keep_runs;
  request.balancing.patience = options.rebalance;
  return request;
}

std::string_view take_path_segment(std::string_view& path) {
  const auto segment = path.substr(0, path.find('/'));
  path.remove_prefix(std::min(segment.size() + 1, path.size()));
  return segment;
}

/// Returns the step for the one worker, job or run that a change concerns.
std::optional<loop_step> step_for_change(const mount_change& change) {
  const auto step = [&](step_kind kind, std::string_view detail = {}) {
    return loop_step{kind, std::string{change.name}, std::string{detail}};
  };
  if (change.parent == "workers") return step(change.deleted ? step_kind::sweep : step_kind::greet);
  if (change.parent == "jobs") return step(step_kind::compact);  // This removes a deleted job.
  if (change.deleted || change.rest.empty()) return std::nullopt;
  if (change.parent == "events") return step(step_kind::fire);
  auto leaf = change.rest;
  const auto child = take_path_segment(leaf);
  if (change.parent == "inbox" && leaf == "report") return step(step_kind::report, child);
  if (change.parent == "runs" && leaf == bulk_znode) return step(step_kind::bulk, child);
  return std::nullopt;
}

}  // namespace

mount_change::mount_change(const layout& paths, const std::string& changed, troupe::event_kind kind)
    : path(changed), rest(changed), created(kind == troupe::event_kind::node_created),
      deleted(kind == troupe::event_kind::node_deleted) {
  rest.remove_prefix(std::min(rest.size(), paths.root().size() + 1));
  parent = take_path_segment(rest);
  name = take_path_segment(rest);
}

leader_loop::leader_loop(layout paths, const loop_options& options)
    : paths_(std::move(paths)), options_(options), steps_(default_request(options)) {}

// ---------------------------------------------------------------- transitions

void leader_loop::become_batching() {
  TROUPE_CHECK(state_ != loop_state::batching && !in_flight_, "batching begins between decisions");
  state_ = loop_state::batching;
  single_steps_left_ = 0;
  due_.resume = no_deadline;
}

void leader_loop::become_isolating() {
  TROUPE_CHECK(state_ == loop_state::batching && !in_flight_, "isolation follows a failed batch");
  state_ = loop_state::isolating;
  single_steps_left_ = max_single_steps;
}

void leader_loop::become_paused(time_point now) {
  TROUPE_CHECK(!steps_.empty(), "a pause keeps the steps that have failed");
  state_ = loop_state::paused;
  single_steps_left_ = 0;
  due_.resume = now + loop_pause;
}

void leader_loop::check_invariants() const {
  TROUPE_CHECK((state_ == loop_state::isolating) == (single_steps_left_ > 0), "isolation ends");
  TROUPE_CHECK((state_ == loop_state::paused) == (due_.resume != no_deadline), "a pause ends");
  TROUPE_CHECK(!in_flight_ || state_ == loop_state::batching ||
                   (state_ == loop_state::isolating && in_flight_->steps.size() == 1),
               "the decision in flight fits the state");
}

// ---------------------------------------------------------------- inputs and outputs

void leader_loop::on_started(time_point now) {
  TROUPE_CHECK(state_ == loop_state::starting, "a term starts once");
  become_batching();
  add({step_kind::timers});
  add({step_kind::assign});
  due_.compact = now + compact_period;
  if (options_.rebalance != 0) due_.balance = now + troupe::milliseconds{options_.rebalance};
  if (options_.preempt) due_.preempt = now + preempt_period;
}

void leader_loop::on_change(const mount_change& change, bool has_final_batch) {
  if (change.name.empty()) return;
  retry(quarantine_.release_changed(paths_, change.path));
  if (const auto step = step_for_change(change)) add(*step);
  const bool is_bucket = change.parent == "timers" && change.rest.empty() && !change.deleted;
  if (is_bucket || change.parent == "workers") add({step_kind::timers});
  const bool is_of_tasks =
      change.parent == "ready" || change.parent == "inbox" || change.parent == "pools";
  if (has_final_batch && is_of_tasks) return;
  if (steps_.feed().note(change.parent, change.name, change.rest, change.created, change.deleted))
    add({step_kind::assign});
}

void leader_loop::on_policy_change() {
  steps_.feed().note_policy_change();
  add({step_kind::assign});  // A worker may have gained the permission for waiting tasks.
}

void leader_loop::on_deadline(time_point now) {
  const auto expire = [now](time_point& due, time_point next) {
    if (due > now) return false;
    due = next;
    return true;
  };
  if (due_.resume <= now) become_batching();
  if (expire(due_.timers, no_deadline)) {
    add({step_kind::timers});
    add({step_kind::assign});  // For changes that start no batch, such as a worker's new login.
  }
  if (expire(due_.compact, now + compact_period)) effects_.scan_jobs = true;
  // A task moves at most a quarter of `rebalance` late.
  if (expire(due_.balance, now + troupe::milliseconds{(options_.rebalance + 3) / 4}))
    add({step_kind::balance});
  if (expire(due_.preempt, now + preempt_period) && has_stuck_tasks_) add({step_kind::preempt});
  retry(quarantine_.release_due(now));
  TROUPE_CHECK(deadline() > now, "every expired deadline is handled");
}

troupe::monotonic_time leader_loop::deadline() const {
  return std::min(
      {due_.resume, due_.timers, due_.compact, due_.balance, due_.preempt, quarantine_.deadline()});
}

std::optional<step_batch> leader_loop::next_decision() {
  check_invariants();
  if (state_ == loop_state::starting || state_ == loop_state::paused) return std::nullopt;
  if (in_flight_ || steps_.empty()) return std::nullopt;
  in_flight_ = steps_.take(state_ == loop_state::isolating);
  return in_flight_;
}

std::optional<work> leader_loop::assignment_for_report() {
  if (state_ != loop_state::batching || quarantine_.excluded().contains(paths_.folder("ready")))
    return std::nullopt;
  auto batch = steps_.feed().request_for_call();
  if (!batch) return std::nullopt;
  auto request = default_request(options_);
  request.assign = true;
  request.batch = std::move(*batch);
  return request;
}

std::optional<work> leader_loop::assignment_for_start(std::size_t in_flight) {
  if (in_flight >= max_assigning_starts || is_saturated_) return std::nullopt;
  return assignment_for_report();
}

step_batch leader_loop::finish_decision() {
  TROUPE_CHECK(in_flight_.has_value(), "an outcome belongs to the decision in flight");
  check_invariants();
  return *std::exchange(in_flight_, std::nullopt);
}

void leader_loop::note_batch(const batch_reply& batch) {
  has_stuck_tasks_ = batch.crowded > 0;
  is_saturated_ = batch.stuck > 0 && batch.full == batch.workers;
}

void leader_loop::on_committed(const work_done& done, time_point now) {
  const auto request = finish_decision().request;
  steps_.add_remainder(request, done);
  if (request.bulk && done.bulk_runs.empty())
    effects_.bulk_ended = loop_effects::bulk_outcome{*request.bulk};
  if (request.time) {
    // A clock step changes no znode, so only the next decision notices it.
    const auto wait = std::min(done.wait.value_or(step_notice_time), step_notice_time);
    due_.timers = now + troupe::milliseconds{wait};
  }
  if (std::exchange(clock_offset_, done.clock_offset) != done.clock_offset)
    effects_.scan_schedules = true;
  if (done.assigned) note_batch(*done.assigned);
  if (state_ == loop_state::isolating) {
    if (--single_steps_left_ == 0 || steps_.empty()) become_batching();
  } else if (quarantine_.deadline() == no_deadline) {
    complaints_.clear();  // No retry is planned.
  }
}

// ---------------------------------------------------------------- failures

void leader_loop::on_failed(const decision_failure& failure, time_point now) {
  const auto batch = finish_decision();
  const auto& first = batch.steps.front();
  if (failed_for_all(failure)) {
    complain("scheduler_work_failed", failure.reason);
    steps_.restore(batch);
    become_paused(now);
  } else if (first.kind == step_kind::bulk) {
    bulk_failed(first, failure, now);
  } else if (first.is_large()) {
    upkeep_failed(first, failure, now);
  } else {
    small_steps_failed(batch, failure, now);
  }
}

bool leader_loop::on_call_failed(const decision_failure& failure, time_point now) {
  return quarantine_object(failure, false, now);
}

void leader_loop::small_steps_failed(const step_batch& batch, const decision_failure& failure,
                                     time_point now) {
  const bool was_alone = state_ == loop_state::isolating;
  if (was_alone) become_batching();
  if (quarantine_object(failure, was_alone, now)) return steps_.restore(batch);
  if (was_alone) return quarantine_step(batch.steps.front(), failure, now);
  complain("scheduler_work_failed", failure.reason);
  steps_.restore(batch);
  become_isolating();
}

void leader_loop::bulk_failed(const loop_step& step, const decision_failure& failure,
                              time_point now) {
  // At a full tree or mount, the operation's callers keep waiting.
  if (failure.error != troupe::error_code::not_read_only)
    effects_.bulk_ended = loop_effects::bulk_outcome{{step.name, step.detail}, failure};
  // A second quarantine of the run would extend to its job.
  const bool is_excluded = quarantine_.excluded().contains(paths_.run(step.name, step.detail));
  // After the quarantine of an object, the job's next compaction finds the operation again.
  if (is_excluded || !quarantine_object(failure, false, now)) quarantine_step(step, failure, now);
}

void leader_loop::upkeep_failed(const loop_step& step, const decision_failure& failure,
                                time_point now) {
  if (quarantine_object(failure, false, now)) return;
  effects_.warnings.push_back(
      {step.kind == step_kind::compact ? "scheduler_job_not_compacted"
                                       : "scheduler_tasks_not_moved",
       {{"job", step.name}, {"reason", failure.reason}, {"do", loop_retry_advice}}});
}

bool leader_loop::quarantine_object(const decision_failure& failure, bool was_alone,
                                    time_point now) {
  auto scope = scope_of(paths_, failure.about.path);
  if (!scope || failed_for_room(failure)) return false;
  // The object that came last need not be the one that has used up the budget.
  if (failure.error == troupe::error_code::limit_exceeded && !was_alone) return false;
  const bool is_corrupt = failure.error == troupe::error_code::marshalling_error;
  const auto& excluded = quarantine_.excluded();
  // Decisions still read this run, for example to start the next one, so its job has to wait.
  if (is_corrupt && excluded.contains(*scope) && scope->starts_with(paths_.folder("runs") + "/"))
    scope = scope_of(paths_, troupe::parent_path(*scope));
  if (!scope || excluded.contains(*scope)) return false;
  exclude(*scope, is_corrupt ? cause::corrupt : cause::failing_object, failure.reason, now);
  return true;
}

void leader_loop::quarantine_step(const loop_step& step, const decision_failure& failure,
                                  time_point now) {
  complain("scheduler_work_left", failure.reason);
  const auto scope = scope_of_step(paths_, step, failure.subject);
  if (quarantine_.excluded().contains(scope)) return quarantine_.hold(scope, step);
  if (quarantine_.count_excluded(cause::failing_step) >= max_failing_steps) {
    add(step);
    return become_paused(now);
  }
  exclude(scope, cause::failing_step, failure.reason, now);
  quarantine_.hold(scope, step);
  // These steps serve all jobs, so they continue at once, without the scope.
  const bool is_shared = step.kind == step_kind::timers || step.kind == step_kind::assign;
  if (is_shared && !failure.subject.empty()) add(step);
}

void leader_loop::exclude(const std::string& scope, cause reason, const std::string& message,
                          time_point now) {
  effects_.exclusions_changed = true;
  if (!quarantine_.exclude(scope, reason, now)) return;
  effects_.warnings.push_back({"scheduler_set_aside",
                               {{"what", scope},
                                {"reason", message},
                                {"do", "see \"Quarantine\" in docs/recipes/scheduler.md"}}});
}

/// Also adds the steps that decisions may have skipped because of the scopes.
void leader_loop::retry(const std::vector<scope_quarantine::released_scope>& scopes) {
  for (const auto& [scope, reason, steps] : scopes) {
    effects_.exclusions_changed = true;
    if (reason != cause::failing_step) effects_.scan_inboxes = true;
    for (const auto& step : steps)
      add(step);
    add({step_kind::timers});
    add({step_kind::assign});
    const auto job = job_of_scope(paths_, scope);
    if (!job || (scope != paths_.job(*job) && scope != paths_.trigger(*job))) continue;
    add({step_kind::fire, *job});
    if (reason == cause::failing_object) effects_.reload_zones.push_back(*job);
  }
}

void leader_loop::complain(std::string_view event, const std::string& reason) {
  if (std::exchange(complaints_[event], reason) == reason) return;
  effects_.warnings.push_back({event, {{"reason", reason}, {"do", loop_retry_advice}}});
}

}  // namespace scheduler
