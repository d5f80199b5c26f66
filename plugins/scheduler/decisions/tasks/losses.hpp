/// The two steps in which a task loses its worker.
#pragma once

#include "decisions/nodes/book.hpp"

namespace scheduler {

/// Makes the task LOST. Its worker may reclaim it within the job's `worker_grace`.
void lose_task(book& with, const task_name& name, task_record& task, reason why);

/// Ends the attempt of a LOST task. That counts against `max_losses`, and not `max_attempts`.
void end_lost_attempt(book& with, const task_name& name, task_record& task);

}  // namespace scheduler
