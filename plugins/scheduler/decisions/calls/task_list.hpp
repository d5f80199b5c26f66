/// The pages of a run's tasks.
#pragma once

#include <string>
#include <vector>

#include "decisions/archive/outcome.hpp"
#include "decisions/nodes/book.hpp"

namespace scheduler {

struct task_page {
  std::vector<task_outcome> tasks;
  std::string next;  ///< The name after which the next page begins; empty on the last page.
};

/// Refuses if the run has no tasks outside the history, or if `caller` may not read one of them.
task_page list_tasks(book& with, const run_name& name, const std::string& after,
                     const troupe::identities& caller);

}  // namespace scheduler
