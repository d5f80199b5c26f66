/// Why a job did not run.
#pragma once

#include <string>

#include "decisions/nodes/book.hpp"

namespace scheduler {

/// Instants of a job became no runs; that is remembered, and told if it is something new.
void note_dropped(book& with, const std::string& job, dropped_range what);

/// Why there is no run for an instant of a job, in a line. There is no such run, also not in the
/// history. Refuses if there is no job.
std::string explain_no_run(book& with, const std::string& job, instant due);

/// The same for an event or a followed run. Returns an empty text if no drop of it is recorded.
std::string explain_dropped_run(book& with, const std::string& job, const std::string& run);

/// How the trigger of a job stands: a line, and one for each series of instants that became no
/// runs, newest first. Refuses if there is no job.
std::string explain_job(book& with, const std::string& job);

}  // namespace scheduler
