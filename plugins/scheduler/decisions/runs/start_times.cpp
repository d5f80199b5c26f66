#include "decisions/runs/start_times.hpp"

#include "decisions/archive/fire_times.hpp"
#include "decisions/nodes/backlog_store.hpp"
#include "decisions/nodes/job_state.hpp"
#include "decisions/tasks/life.hpp"

namespace scheduler {

bool may_move_in_backlog(const book& with) {
  return with.budget.allows(work_kind::backlog_move) &&
         with.budget.bytes() < work_budget::max_bytes / 2;
}

void admit_due_runs(book& with, const std::string& job) {
  if (trigger_of(with, job).backlog.is_being_held()) return;
  while (may_move_in_backlog(with) && wake_next_lane(with, job))
    with.budget.spend(work_kind::backlog_move);
  for (; may_move_in_backlog(with); with.budget.spend(work_kind::backlog_move)) {
    const auto next = next_start_time(with, job);
    if (!next || next->at > with.elapsed()) return;
    auto run = stored_in_backlog(with, job, next->run);
    if (!run || run->state != backlog_state::scheduled)
      refuse_unreadable(with.paths().backlog_run(job, next->run));
    if (const auto date = date_of(with, *run); date <= lost_interval_end(with))
      move_in_backlog(with, job, std::move(*run), backlog_state::held, date);
    else
      move_in_backlog(with, job, std::move(*run), backlog_state::in_line, next->at);
  }
}

}  // namespace scheduler
