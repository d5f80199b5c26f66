/// Finds the runs that cannot start because handlers that wait for runs take all their slots.
#pragma once

#include <set>
#include <string>
#include <vector>

#include "decisions/nodes/book.hpp"

namespace scheduler {

/// A handler's wait for a run.
struct handler_wait {
  std::string task;  ///< JOB.RUN.TASK, as the client has sent it.
  run_name run;
  troupe::identities caller = {};  ///< The wait counts only if it may act as the task's worker.
};

struct starvation {
  std::set<std::string> starved_jobs;  ///< A handler waits for a run of each that has no slot.
  std::set<std::string> waiting_jobs;  ///< Their handlers take the slots that those runs could use.
};

inline constexpr std::size_t max_surveyed_waits = 2'000;

/// Finds nothing among more than 1,000 workers.
starvation find_starved_runs(book& with, const std::vector<handler_wait>& waits);

}  // namespace scheduler
