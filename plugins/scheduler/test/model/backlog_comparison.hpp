/// Compares a job's backlog with its model.
///
/// A run leaves when a worker has a slot for it, which the model of a job does not know. It
/// therefore takes from the scheduler which runs have left, and checks that each had a place and
/// led its lane.
#pragma once

#include "comparison.hpp"
#include "decisions/nodes/backlog_store.hpp"
#include "decisions/nodes/job_state.hpp"
#include "decisions/runs/backlog_holding.hpp"
#include "decisions/sources/jobs.hpp"

namespace scheduler_model {

inline std::string request_text(const run_request& request) {
  return request.job + ".k-" + request.inputs.key + (request.now ? " --now" : "") +
         " tenant=" + request.inputs.tenant +
         " priority=" + std::to_string(request.inputs.priority) +
         " in=" + std::to_string(request.delay) + " at=" + std::to_string(request.start_at);
}

inline waiting_run waiting_run_of(const run_request& request, const job_definition& job,
                                  instant now) {
  const bool has_priority = request.inputs.priority != no_priority;
  return {.name = "k-" + request.inputs.key,
          .tenant = request.inputs.tenant,
          .priority = has_priority ? request.inputs.priority : usual_priority(job),
          .since = std::max(now + request.delay, request.start_at),
          .has_own_priority = has_priority};
}

/// Ends the model's waits after RetryLater whose timers have rung. A postponed run has none.
inline void follow_retries(const stored_runs& runs, job_model& model) {
  for (auto& [name, run] : model.runs) {
    if (!run.graph.any([](const task_model& task) { return task.retry_at != 0; })) continue;
    for (const auto& [part, task] : runs.at(name).parts) {
      auto& expected = run.graph.at(id_of(part));
      if (expected.retry_at == 0) continue;
      const bool waits = task.state == task_state::retry_wait;
      MODEL_EXPECT(waits ? task.until == expected.retry_at
                         : expected.retry_at <= model.clock || expected.state != task_state::ready,
                   "a task does not wait as its RetryLater says: " + name + "." + part);
      const bool has_timer = !model.backlog.is_postponed(name);
      if (!waits && (has_timer || expected.state != task_state::ready)) expected.retry_at = 0;
    }
  }
}

/// The oldest run comes first.
inline std::deque<std::string> failed_runs(const stored_runs& runs) {
  std::deque<std::string> names;
  for (const auto& [name, run] : runs)
    if (run.state == run_state::failed) names.push_back(name);
  std::ranges::stable_sort(names, {}, [&](const auto& name) { return runs.at(name).created_at; });
  return names;
}

/// Repairs the model's next failed runs, as far as the scheduler has come.
inline void follow_rerun_failed(const stored_runs& runs, job_model& model) {
  while (!model.failed_to_repair.empty()) {
    const auto name = model.failed_to_repair.front();
    if (runs.at(name).state == run_state::failed) return;
    MODEL_EXPECT(model.is_rerun_due() || model.may_repair_in_turn(),
                 "a repair begins without a place: " + name);
    model.failed_to_repair.pop_front();
    model.change(name, [](run_model& run) { return run.rerun(); });
  }
}

/// Returns the runs that have left.
inline std::vector<std::string> follow_backlog(book& with, const std::string& job,
                                               const stored_runs& runs, job_model& model) {
  auto& backlog = model.backlog;
  const auto next_due = next_lane_due(with, job).value_or(model.clock + 1);
  if (trigger_of(with, job).backlog.scheduled < backlog.count(backlog_model::scheduled) ||
      (backlog.has_overslept(model.clock) && next_due > model.clock))
    model.pass_start_times();
  std::vector<std::string> left;
  const auto has_left = [&](const std::string& name) {
    return runs.contains(name) && !runs.at(name).is_postponed();
  };
  const auto first_that_left = [&]() -> const waiting_run* {
    for (const auto* list : {&backlog.runs, &backlog.postponed})
      for (const auto& run : *list)
        if (has_left(run.name)) return &run;
    return nullptr;
  };
  while (const auto* found = first_that_left()) {
    const auto observed = job + "." + found->name;
    MODEL_EXPECT(backlog.is_postponed(found->name) ? found->since <= model.clock
                                                   : found->state == backlog_model::in_line,
                 "a run starts early: " + observed);
    MODEL_EXPECT(model.may_leave_backlog(),
                 "a run leaves the backlog without a place: " + observed);
    const auto& head = backlog.head_of_lane(*found);
    MODEL_EXPECT(&head == found, observed + " leaves the backlog before " + head.name);
    const auto known = model.runs.size();
    const auto& name = left.emplace_back(found->name);
    model.start_from_backlog(name);
    MODEL_EXPECT(model.runs.size() == known || runs.at(name).revision == with.job(job)->revision,
                 "a run leaves the backlog with an old definition: " + name);
  }
  return left;
}

/// Does the work that a restore leaves to the jobs' timers. The model holds all runs at once.
template <class Server>
void finish_backlog_holds(Server& server) {
  const auto hold_more = [](book& with) {
    bool has_more = false;
    for (const auto& job : with.tree().children(with.paths().folder("triggers"))) {
      continue_backlog_hold(with, job);
      has_more = has_more || trigger_of(with, job).backlog.is_being_held();
    }
    return has_more;
  };
  while (server.decide(hold_more)) {
  }
}

inline void compare_backlog(book& with, const std::string& job, const job_model& model) {
  const auto& trigger = trigger_of(with, job);
  const auto& backlog = model.backlog;
  MODEL_EXPECT(trigger.backlog.scheduled == backlog.count(backlog_model::scheduled) &&
                   trigger.backlog.in_line == backlog.count(backlog_model::in_line) &&
                   trigger.backlog.held == backlog.count(backlog_model::held),
               "the backlog's counts differ: " + job);
  MODEL_EXPECT(trigger.deferred + trigger.backlog.postponed == model.deferred_runs() &&
                   trigger.backlog.postponed == backlog.postponed.size() &&
                   trigger.backlog.due_lanes == backlog.due_lanes(),
               "the number of runs that wait for RetryLater differs: " + job);
  for (const auto& run : backlog.postponed) {
    const auto& place = with.run(job, run.name)->postponed;
    MODEL_EXPECT(place.until == run.since && place.rank == run.priority,
                 "a postponed run differs: " + job + "." + run.name);
  }
  constexpr std::array states{backlog_state::scheduled, backlog_state::in_line,
                              backlog_state::held};
  for (const auto& run : backlog.runs) {
    const auto found = find_in_backlog(with, job, run.name);
    MODEL_EXPECT(found && found->inputs.tenant == run.tenant && found->rank == run.priority &&
                     found->state == states.at(static_cast<std::size_t>(run.state)),
                 "a run of the backlog differs: " + job + "." + run.name);
  }
}

}  // namespace scheduler_model
