/// Translates a crontab into jobs, without reading a file or a clock.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

#include "core/runs/job.hpp"

namespace troupe::cli {

struct crontab {
  struct entry {
    std::uint32_t line = 0;
    scheduler::job_definition job;
  };
  struct message {
    std::uint32_t line = 0;
    std::string text;
  };
  std::vector<entry> entries;
  std::vector<message> errors;
  std::vector<message> warnings;  ///< The jobs differ from what cron would do.
};

/// Each line with a schedule becomes a job. Its name depends only on its command, so it survives a
/// change of the schedule or of other lines.
/// @param has_user_column is also assumed if a line runs as root, www-data or nobody.
/// @param is_program tells a program from a user, for a warning. May be null.
crontab parse_crontab(std::string_view text, bool has_user_column = false,
                      bool (*is_program)(const std::string& name) = nullptr);

/// Whether a line starts with a schedule, even with an invalid one.
bool has_crontab_line(std::string_view text);

}  // namespace troupe::cli
