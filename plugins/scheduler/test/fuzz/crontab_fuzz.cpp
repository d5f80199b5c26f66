#include <set>
#include <string>

#include <troupe/base/check.hpp>
#include <troupe/base/text.hpp>

#include "client/commands/crontab.hpp"
#include "targets.hpp"

void scheduler_tests::fuzz_crontab(std::string_view input) {
  const auto table = troupe::cli::parse_crontab(input);
  std::set<std::string> names;
  std::set<std::uint32_t> lines;
  for (const auto& error : table.errors)
    TROUPE_CHECK(error.line > 0 && lines.insert(error.line).second, "an error has its own line");
  for (const auto& [line, job] : table.entries) {
    TROUPE_CHECK(lines.insert(line).second, "a line is at most one job or one error");
    TROUPE_CHECK(scheduler::is_name(job.name) && names.insert(job.name).second,
                 "names are valid and unique");
    TROUPE_CHECK(scheduler::parse_schedule(job.schedule, {}, false).ok(), "a schedule is valid");
    const auto& command = job.tasks.at(0).command;
    TROUPE_CHECK(!command.empty() && troupe::is_utf8(command) &&
                     command.find_first_of("\r\n") == std::string::npos,
                 "a command is one line of text");
  }
}
