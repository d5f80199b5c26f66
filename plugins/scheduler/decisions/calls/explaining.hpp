/// Why a job did not run.
#pragma once

#include <string>

#include "decisions/archive/outcome.hpp"
#include "decisions/nodes/book.hpp"

namespace scheduler {

/// Why there is no run for an instant of a job, in a line. There is no such run, also not in the
/// history. Refuses if there is no job.
std::string explain_no_run(book& with, const std::string& job, instant due);

/// The same for an event or a followed run. Returns an empty text if no drop of it is recorded.
std::string explain_dropped_run(book& with, const std::string& job, const std::string& run);

/// How the trigger of a job stands: a line, and one for each series of instants that became no
/// runs, newest first. Refuses if there is no job.
std::string explain_job(book& with, const std::string& job);

/// Describes a run from its records, or else from the history. For an empty `run`, or a fire time
/// without a run, there is only a text. Refuses any other run that does not exist.
run_outcome load_outcome(book& with, const std::string& job, const std::string& run);

/// The outcome of a run, also from the history; or why there is none for an instant. Refuses other
/// names of runs that are not there. Without a run: how the job stands, and when it did not run.
std::string find_outcome(book& with, const std::string& job, const std::string& run);

}  // namespace scheduler
