/// The event that announces a failed run (docs/recipes/job-failures.md).
#pragma once

#include <optional>
#include <string>
#include <string_view>

#include "decisions/nodes/book.hpp"
#include "decisions/nodes/timers.hpp"

namespace scheduler {

struct failure_event {
  std::string id;    ///< Unique among all events of the ensemble. Later ids sort higher.
  std::string json;  ///< One line, which fits into a run's parameters.
};

/// Describes a run that has just failed, with the tasks that `reader` may read. When very many runs
/// or tasks fail in one decision, the later events name fewer tasks.
failure_event describe_failure(book& with, const std::string& job, const std::string& run,
                               const troupe::identities& reader);

/// Returns the run that `json` is about, or nothing if it is no such event.
std::optional<run_name> failed_run_in(std::string_view json);

}  // namespace scheduler
