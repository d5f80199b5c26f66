/// How a task goes from state to state, with everything that hangs on it.
#pragma once

#include <optional>
#include <string>

#include "core/runs/attempt.hpp"
#include "core/znodes/text.hpp"
#include "decisions/nodes/book.hpp"

namespace scheduler {

/// Makes the step, if the table of states has it; otherwise the decision is refused. Indexes,
/// timers, the worker's inbox and what it holds, the pool, and the fence follow: whoever loses a
/// task loses its fence at the same moment. Who enters a state that ends at a certain time sets
/// `until` before. Those that are over go to `book::events`. A `stale` task becomes BLOCKED instead
/// when its attempt ends, unless it is cancelled.
void move(book& with, const task_name& name, task_record& task, task_state to, reason why);

/// Gives a repeated task all its attempts and time again, and clears its result.
void forget_attempts(task_record& task);

/// Returns `next_alarm` with the task's definition and run.
std::optional<alarm> alarm_of(book& with, const task_name& name, const task_record& task);

/// Arms the task's timer for what comes next; after a change that is no step.
void rearm(book& with, const task_name& name, task_record& task);

/// Gives a ready task to a worker: the next attempt, with an entry in its inbox.
void hand_out(book& with, const task_name& name, task_record& task, const std::string& worker,
              const std::string& explanation);

/// Takes an ASSIGNED task back. That is no failure, and the task keeps its place in the queue.
void requeue_unstarted(book& with, const task_name& name, task_record& task);

/// Makes the lost attempt `number` RUNNING again, and drops the later ones, which have not started.
/// The fence stays ahead of all of them, and the worker gets no assignment.
void reinstate(book& with, const task_name& name, task_record& task, std::uint32_t number);

/// Takes a task that its worker has not begun, and gives it to another one at once. That is no
/// failure, and the task has waited all the time.
void hand_over(book& with, const task_name& name, task_record& task, const std::string& worker,
               const std::string& explanation);

/// After a failed attempt (the task is FAILED): the next one, or the end.
void after_failed_attempt(book& with, const task_name& name, task_record& task, reason ended,
                          std::string_view error_class);

/// Repeats a FAILED task after `wait` and uses no attempt, unless its total timeout ends first.
void defer_task(book& with, const task_name& name, task_record& task, duration wait);

/// Removes the inbox of a worker that is gone and has nothing any more.
void clear_away(book& with, const std::string& worker);

/// Returns what the worker of a held task has to know.
assignment_text assignment_of(book& with, const task_name& name, const task_record& task);

/// Writes the assignment in the worker's inbox anew; for a task that is held.
void tell_worker(book& with, const task_name& name, const task_record& task);

}  // namespace scheduler
