#include "decisions/runs/deferring.hpp"

#include <algorithm>

#include "decisions/archive/archive.hpp"
#include "decisions/nodes/active_runs.hpp"
#include "decisions/nodes/job_state.hpp"

namespace scheduler {
namespace {

/// If the answer needs too many reads, it is false, and the run keeps its place.
bool only_waits_for_retry(book& with, const run_name& name, const run_record& run) {
  constexpr std::uint32_t max_read_tasks = 100;
  if (run.deferred_tasks == 0) return false;
  if (run.deferred_tasks + run.over == run.tasks) return true;
  if (run.tasks > max_read_tasks || !may_look_back(with)) return false;
  with.budget.spend(work_kind::search, 2 * std::size_t{run.tasks});
  return std::ranges::all_of(tasks_of(with, name.job, name.run), [&](const task_name& task) {
    const auto& record = *with.task(task);
    return record.deferred || is_over(record.state) || record.state == task_state::blocked;
  });
}

}  // namespace

void review_deferral(book& with, const run_name& name) {
  const auto* run = with.run(name.job, name.run);
  if (run == nullptr || run->state != run_state::active || run->cause == run_cause::backfill ||
      is_being_deleted(with, name.job, name.run))
    return;
  const bool is_deferred = only_waits_for_retry(with, name, *run);
  if (set_deferred(with, name.job, name.run, is_deferred) && is_deferred)
    with.events.freed_jobs.push_back(name.job);
}

}  // namespace scheduler
