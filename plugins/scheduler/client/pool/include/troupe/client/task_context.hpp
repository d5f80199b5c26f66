/// Connects a task of an actor pool with the runs that its handler waits for.
#pragma once

#include <stop_token>
#include <string>

namespace troupe::tasks {

/// The default value belongs to no task.
struct task_context {
  std::string assignment = {};  ///< JOB.RUN.TASK
  /// The pool requests the stop when it sends the task's actor an exit message.
  std::stop_token stop = {};
};

}  // namespace troupe::tasks
