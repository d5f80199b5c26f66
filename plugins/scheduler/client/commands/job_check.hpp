/// `troupe check` for job files and crontabs, without a server.
#pragma once

#include <optional>
#include <string>
#include <vector>

#include <troupe/commands/workplace.hpp>

#include "client/commands/job_source.hpp"

namespace troupe::cli {

/// Checks a job file as the scheduler would, and prints its next fire times; or checks a crontab.
/// Returns the exit code, or nothing if the file is neither.
std::optional<int> check_job_file(const std::string& name, const std::string& text,
                                  standalone_workplace& at);

/// Returns lines with the next fire times and the warnings of a job that `read_job_file` encoded.
std::string describe_schedule(const std::string& encoded_job);

/// Returns the likely mistakes in a valid job.
std::vector<std::string> job_warnings(const scheduler::job_definition& job);

}  // namespace troupe::cli
