#include "client/commands/refused_values.hpp"

#include <algorithm>

#include <troupe/config/scalars.hpp>

namespace troupe::cli {
namespace {

std::string_view skip_white_space(std::string_view text) {
  return text.substr(std::min(text.find_first_not_of(" \t\r\n"), text.size()));
}

/// Whether only white space and comments precede a `#!` line. A later one may belong to a
/// here-document.
bool has_late_interpreter_line(std::string_view command) {
  if (command.starts_with("#!")) return false;
  auto rest = skip_white_space(command);
  while (rest.starts_with('#') && !rest.starts_with("#!"))
    rest = skip_white_space(rest.substr(std::min(rest.find('\n'), rest.size())));
  return rest.starts_with("#!");
}

}  // namespace

bool is_retired_job_field(std::string_view field) {
  return field == "strictSecrets" || field == "waitForChildren";
}

std::optional<refused_value> check_job_value(std::string_view field, const std::string& text) {
  if (field == "command" && has_late_interpreter_line(text))
    return refused_value{"white space or a comment precedes the #! line, so /bin/sh would run "
                         "the command",
                         "move #! to the start"};
  if (field == "tenantLimit" && text == "0")
    return refused_value{"tenant_limit must be at least 1", "delete this key for no limit"};
  if (!is_retired_job_field(field) || config::parse_boolean(text).value.value_or(true))
    return std::nullopt;
  return refused_value{field == "strictSecrets"
                           ? "a masked result always fails a task that others depend on"
                           : "a task always waits for its background processes",
                       "delete this key"};
}

}  // namespace troupe::cli
