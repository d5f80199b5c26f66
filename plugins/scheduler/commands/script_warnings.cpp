#include "commands/script_warnings.hpp"

#include <algorithm>

#include <troupe/base/text.hpp>

namespace troupe::cli {
namespace {

std::string_view skip_white_space(std::string_view text) {
  return text.substr(std::min(text.find_first_not_of(" \t\r\n"), text.size()));
}

}  // namespace

std::optional<std::string> script_warning(const std::string& task, std::string_view command) {
  if (command.starts_with("#!")) return std::nullopt;
  auto rest = skip_white_space(command);
  const auto* const obstacle = rest.starts_with("#!") ? "an empty line or a space" : "a comment";
  while (rest.starts_with('#') && !rest.starts_with("#!"))
    rest = skip_white_space(rest.substr(std::min(rest.find('\n'), rest.size())));
  if (!rest.starts_with("#!")) return std::nullopt;
  return formatted("the task \"{}\" has {} before the #! line of its command, so /bin/sh runs the "
                   "command; move #! to the start",
                   task, obstacle);
}

}  // namespace troupe::cli
