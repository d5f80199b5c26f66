#include "decisions/workers/late_outcomes.hpp"

#include "decisions/nodes/job_state.hpp"
#include "decisions/tasks/life.hpp"

namespace scheduler {
namespace {

/// Whether the worker of an ASSIGNED task would have reported its start.
bool is_known_unstarted(book& with, const task_name& name, const std::string& worker) {
  const auto* const holding = with.holding(worker);
  const auto assignment = with.tree().node(with.paths().assignment(worker, name));
  return holding != nullptr && holding->begins && assignment && assignment->stat.num_children == 0;
}

/// A preempted attempt has an error, and may have started without a report.
bool was_returned_unstarted(const attempt_record& attempt) {
  return attempt.why == reason::withdrawn && attempt.started == 0 && attempt.error.empty();
}

}  // namespace

attempt_record* find_lost_attempt(book& with, const task_name& name, const claim& by) {
  auto* const task = with.task(name);
  // A repair resets the losses.
  if (task == nullptr || task->losses == 0 || task->stale || task->attempts.empty()) return nullptr;
  auto attempt = task->attempts.rbegin();
  if (task->state == task_state::assigned && is_known_unstarted(with, name, attempt->worker))
    ++attempt;
  else if (task->state != task_state::ready && task->state != task_state::retry_wait)
    return nullptr;
  while (attempt != task->attempts.rend() && was_returned_unstarted(*attempt))
    ++attempt;
  if (attempt == task->attempts.rend() || attempt->why != reason::grace_over) return nullptr;
  const bool is_claimed =
      attempt->worker == by.worker && attempt->number == by.attempt && attempt->fence == by.fence;
  // The lost interval of a restore may have had later attempts.
  const bool is_newest = attempt->fence >= fence_floor(with);
  return is_claimed && is_newest && with.bulk(name.job, name.run) == nullptr ? &*attempt : nullptr;
}

task_record* resume_lost_attempt(book& with, const task_name& name, const claim& by) {
  if (find_lost_attempt(with, name, by) == nullptr) return nullptr;
  auto* const task = with.task(name);
  reinstate(with, name, *task, by.attempt);
  return task;
}

}  // namespace scheduler
