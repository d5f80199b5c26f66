#include "decisions/tasks/stopping.hpp"

#include <troupe/base/check.hpp>

#include "core/runs/attempt.hpp"
#include "decisions/nodes/unconfirmed_stops.hpp"
#include "decisions/tasks/life.hpp"

namespace scheduler {
namespace {

/// Starts the job's `cancel_grace`, and returns true, if a worker may be executing the task.
bool begin_grace(book& with, const task_name& name, task_record& task) {
  if (task.state != task_state::assigned && task.state != task_state::running) return false;
  const auto& job = with.definition(name.job, with.run(name.job, name.run)->revision).job;
  task.until = with.elapsed() + job.cancel_grace;
  return true;
}

void end_stopped_task(book& with, const task_name& name, task_record& task, reason why) {
  if (why == reason::start_to_close_timeout) {
    move(with, name, task, task_state::failed, why);
    after_failed_attempt(with, name, task, why, "timeout");
  } else {
    move(with, name, task, is_timeout(why) ? task_state::dead : task_state::cancelled, why);
  }
}

}  // namespace

void stop_task(book& with, const task_name& name, task_record& task, reason why) {
  if (is_timing_out(task)) {
    TROUPE_CHECK(!is_timeout(why), "an attempt times out twice");
    task.why = why;
    return;
  }
  if (!begin_grace(with, name, task)) return end_stopped_task(with, name, task, why);
  with.budget.add_bytes(task.item.size() + with.definition(name, task).payload.size());
  move(with, name, task, task_state::cancelling, why);
}

void finish_stop(book& with, const task_name& name, task_record& task, reason how) {
  TROUPE_CHECK(task.state == task_state::cancelling, "a stop ends that has not begun");
  end_stopped_task(with, name, task, is_timing_out(task) ? task.why : how);
  TROUPE_CHECK(!is_held(task.state), "a stopped task still has a worker");
}

void stop_deleted_task(book& with, const task_name& name, task_record& task) {
  if (is_over(task.state)) return;
  // `move` would rewrite the assignment, with its payload, only to remove it.
  if (begin_grace(with, name, task)) task.state = task_state::cancelling;
  const bool has_worker = task.state == task_state::cancelling;
  if (has_worker) remember_stop(with, name, task);
  end_stopped_task(with, name, task, has_worker ? reason::cancel_forced : reason::cancel_requested);
}

}  // namespace scheduler
