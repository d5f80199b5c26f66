/// The one path that stops a task: for a cancellation, a timeout, a replacement or a deletion.
/// A task that a worker may be executing is CANCELLING until the worker has confirmed the stop, is
/// gone, or has used the job's `cancel_grace`. Its run and its retry wait for that.
#pragma once

#include "decisions/nodes/book.hpp"

namespace scheduler {

/// Asks the task's worker to stop, or ends the task at once if it has none. A cancellation takes
/// the place of a timeout that is being stopped.
void stop_task(book& with, const task_name& name, task_record& task, reason why);

/// Ends a CANCELLING task as the reason of its stop demands. `how` names the event that ends the
/// wait.
void finish_stop(book& with, const task_name& name, task_record& task, reason how);

/// Ends a task whose record is about to be deleted. The mount's record continues the wait.
void stop_deleted_task(book& with, const task_name& name, task_record& task);

}  // namespace scheduler
