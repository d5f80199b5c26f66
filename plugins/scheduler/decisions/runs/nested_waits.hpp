/// Lets a run leave the backlog when a task of its own job waits for it. That task has a place of
/// `max_active`, so the run's turn might otherwise never come.
#pragma once

#include <string>
#include <vector>

#include "decisions/nodes/book.hpp"

namespace scheduler {

struct nested_wait {
  run_name run;
  std::vector<std::string>
      tasks;  ///< JOB.RUN.TASK of the waiting tasks, as the client has sent it.
  troupe::identities caller = {};  ///< It needs the right to start the job's runs.
};

/// Starts the run if it is in line, and if one of the tasks is a running task of its job. Returns
/// false if the run cannot leave yet, so that the wait needs another check.
bool serve_nested_wait(book& with, const nested_wait& wait);

}  // namespace scheduler
