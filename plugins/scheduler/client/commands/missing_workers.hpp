/// Tells the user which worker a task lacks.
#pragma once

#include <optional>
#include <set>
#include <string>
#include <vector>

#include <troupe/commands/workplace.hpp>

#include "client/tasks.hpp"
#include "core/runs/job.hpp"

namespace troupe::cli {

struct label_offer {
  std::set<std::string> labels = {};
  bool is_complete = true;  ///< False if the caller may list only some of the workers.
};

/// Returns the labels of the workers that take tasks, or nothing if the caller may list no worker.
std::optional<label_offer> offered_labels(const std::string& mount, task_door& door);

/// Prints a notice for each kind of worker that these jobs need and lack. Before the first worker
/// has started, that is normal, so only a terminal gets the notice then.
void warn_of_missing_workers(const std::vector<scheduler::job_definition>& jobs,
                             const std::string& mount, task_door& door, workplace& at);

}  // namespace troupe::cli
