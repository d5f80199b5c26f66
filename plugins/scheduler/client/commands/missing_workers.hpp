/// Tells the user which worker a task lacks.
#pragma once

#include <optional>
#include <set>
#include <string>
#include <vector>

#include <troupe/client/blocking_session.hpp>
#include <troupe/commands/workplace.hpp>

#include "core/znodes/records.hpp"

namespace troupe::cli {

/// Returns the path of a READY task's class in the ready index, or "".
std::string ready_class_of(const scheduler::task_record& task);

/// Returns why no worker can take the tasks of that class. It is empty if they only wait for their
/// turn, or if the reason cannot be read.
std::string read_missing_worker(client::blocking_session& session, const std::string& mount,
                                const std::string& ready_class);

struct label_offer {
  std::set<std::string> labels = {};
  bool is_complete = true;  ///< False if the caller may list only some of the workers.
};

/// Returns the labels of the workers that take tasks, or nothing if the caller may list no worker.
std::optional<label_offer> offered_labels(const std::string& mount, workplace& at);

/// Prints a notice for each kind of worker that these jobs need and lack. Before the first worker
/// has started, that is normal, so only a terminal gets the notice then.
void warn_of_missing_workers(const std::vector<scheduler::job_definition>& jobs,
                             const std::string& mount, workplace& at);

}  // namespace troupe::cli
