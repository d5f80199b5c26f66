/// Reads job files and crontabs, and checks their jobs without a server.
#pragma once

#include <cstdint>
#include <optional>
#include <span>
#include <string>
#include <vector>

#include <troupe/base/result.hpp>
#include <troupe/config/located.hpp>

#include "core/runs/job.hpp"

namespace troupe::cli {

/// For the help and the errors of `apply`, `define` and `check`.
inline constexpr const char* job_file_sample = "A job is defined in a file, such as:\n"
                                               "  name: etl\n"
                                               "  schedule: \"0 5 * * *\"  # optional\n"
                                               "  tasks:\n"
                                               "    - name: pack\n"
                                               "      command: echo hello";

/// A valid job in the form that the scheduler stores, and its origin.
struct sourced_job {
  scheduler::job_definition job;
  std::string file;
  std::uint32_t line = 0;           ///< The line of the job's name, or its line in a crontab.
  config::located_value tree = {};  ///< The job in a job file. Null for a crontab.

  /// Returns `FILE:LINE`, with the line that `problem` is most likely about.
  [[nodiscard]] std::string place(const std::string& problem = {}) const;
  /// Returns the line `FILE:LINE: error: PROBLEM`.
  [[nodiscard]] std::string error(const std::string& problem) const;
};

/// The texts are complete lines for a terminal.
struct loaded_jobs {
  std::vector<sourced_job> jobs;
  std::string errors, warnings;
};

/// Raises each `max_backoff` that `tree` omits to its task's `backoff`. Sets the `repeat_dst` that
/// the schedule implies. Returns an error if the schedule misleads, or a key would have no effect.
std::optional<std::string> settle_dependent_keys(scheduler::job_definition& job,
                                                 const config::located_value& tree);

/// Reads a file, or stdin for `-`. Stops just past the size limit of job files.
result<std::string> read_job_input(const std::string& path);

/// Whether the text is meant as a job file rather than a deployment, even if it has errors.
bool looks_like_job_file(const std::string& text);
bool looks_like_crontab(const std::string& text);
/// Returns the lines of an error if the text is a file of Kubernetes or systemd.
std::optional<std::string> foreign_file_error(const std::string& name, const std::string& text);

// These add to `into`.
void load_job_file(const std::string& name, const std::string& text, loaded_jobs& into);
/// /etc/crontab and the files in a directory cron.d always have a user column.
void load_crontab(const std::string& name, const std::string& text, bool has_user_column,
                  loaded_jobs& into);

/// Returns an error for a crontab's first job without CRON_TZ, unless this machine is in UTC. Cron
/// would use the machine's zone, and the scheduler UTC.
std::string missing_zone_error(std::span<const sourced_job> lines);

}  // namespace troupe::cli
