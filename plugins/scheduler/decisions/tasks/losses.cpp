#include "decisions/tasks/losses.hpp"

#include "core/runs/attempt.hpp"
#include "decisions/tasks/life.hpp"

namespace scheduler {

void lose_task(book& with, const task_name& name, task_record& task, reason why) {
  const auto revision = with.run(name.job, name.run)->revision;
  task.until = with.elapsed() + with.definition(name.job, revision).job.grace;
  move(with, name, task, task_state::lost, why);
}

void end_lost_attempt(book& with, const task_name& name, task_record& task) {
  ++task.forgiven;
  if (task.losses >= with.definition(name, task).retry.most_losses) {
    task.attempts.back().error = last_loss_error(task);
    move(with, name, task, task_state::dead, reason::attempts_exhausted);
    ++task.losses;
  } else {
    move(with, name, task, task_state::ready, reason::grace_over);  // This counts the loss.
  }
}

}  // namespace scheduler
