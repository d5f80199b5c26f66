#include "decisions/runs/ending.hpp"

#include "decisions/archive/eviction.hpp"
#include "decisions/nodes/active_runs.hpp"
#include "decisions/nodes/backlog_store.hpp"
#include "decisions/nodes/held_runs.hpp"
#include "decisions/nodes/job_state.hpp"
#include "decisions/runs/announcing.hpp"
#include "decisions/tasks/promises.hpp"
#include "decisions/tasks/successors.hpp"

namespace scheduler {
namespace {

/// Keeps the job's health in its trigger's record, which outlasts the history.
void note_job_outcome(trigger_record& trigger, const std::string& name, const run_record& run) {
  if (run.state == run_state::succeeded) trigger.last_success = run.ended;
  if (run.state != run_state::cancelled) trigger.incidents.replaced_runs = 0;
  // A run from a clock that was ahead must not hide the runs that came after it.
  if (run.begun < trigger.newest_begun && trigger.newest_begun <= run.ended) return;
  // A cancelled run does not show whether the job works.
  if (run.state == run_state::cancelled) {
    if (!trigger.failing) trigger.newest_finished = name;
    return;
  }
  trigger.newest_finished = name;
  trigger.newest_begun = run.begun;
  trigger.failing = run.state == run_state::failed;
}

void tell_run(book& with, const task_name& name, const task_record& task) {
  auto& run = *with.run(name.job, name.run);
  ++run.over;
  if (task.state == task_state::dead) ++run.failed;
  // A group also dies again of items that were dead before the repair.
  if (task.state == task_state::dead && task.why != reason::upstream_rule) run.announced = false;
  if (task.state == task_state::cancelled) ++run.cancelled;
  end_run_if_over(with, name.job, name.run);
}

}  // namespace

void end_run_if_over(book& with, const std::string& job, const std::string& name) {
  auto& run = *with.run(job, name);
  if (run.over < run.tasks || run.state != run_state::active) return;
  if (with.bulk(job, name) != nullptr) return;
  run.ended = with.now();
  run.waiting = false;
  run.state = run.failed > 0      ? run_state::failed
              : run.cancelled > 0 ? run_state::cancelled
                                  : run_state::succeeded;
  auto& seen = with.seen;
  const bool is_new_failure = run.state == run_state::failed && !run.announced;
  if (is_new_failure) ++seen.runs_failed;
  if (run.state == run_state::succeeded) ++seen.runs_succeeded;
  if (run.state == run_state::cancelled) ++seen.runs_cancelled;
  if (run.state != run_state::cancelled)
    with.common().ends->add(job, run.state == run_state::failed, with.elapsed());
  note_job_outcome(trigger_of(with, job), name, run);
  if (auto* const record = with.job(job); record != nullptr && run.state == run_state::succeeded &&
                                          with.tree().has_level(troupe::feature_level::v0_9))
    record->is_upgraded = true;
  check_promise(with, job, name, run);
  if (is_new_failure) announce_failure(with, job, name);
  end_postponement(with, job, name, run);
  remove_active_run(with, job, name);
  remove_hold_mark(with, job, name);
  if (run.state == run_state::failed)
    with.order_of(job).insert(run_list::failed, with.order_entry_of(job, name));
  note_finished_run(with, job, name);
  seen.ended_runs.push_back({job, name});
  with.events.ended_runs.push_back({job, name});
}

void settle(book& with) {
  auto& events = with.events;
  while (!events.blocked_tasks.empty() || !events.ended_tasks.empty()) {
    const bool is_blocked = !events.blocked_tasks.empty();
    const auto name = take_event(is_blocked ? events.blocked_tasks : events.ended_tasks);
    if (is_being_deleted(with, name.job, name.run)) continue;
    auto& task = task_in(with, name);
    if (is_blocked) {
      reconsider(with, name, task);
    } else {
      tell_successors(with, name, task);
      tell_run(with, name, task);
    }
  }
}

}  // namespace scheduler
