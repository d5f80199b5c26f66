#include "commands/script_warnings.hpp"

#include <algorithm>
#include <cctype>

namespace troupe::cli {
namespace {

std::string_view without_leading(std::string_view text, std::string_view characters) {
  return text.substr(std::min(text.find_first_not_of(characters), text.size()));
}

/// Tells `#!/bin/bash`, `#! /bin/bash` and `#!bash` from a comment such as `#! take care`.
bool names_interpreter(std::string_view line) {
  if (!line.starts_with("#!")) return false;
  line.remove_prefix(2);
  return without_leading(line, " \t").starts_with('/') ||
         (!line.empty() && std::isalpha(static_cast<unsigned char>(line.front())) != 0);
}

}  // namespace

std::optional<std::string> script_warning(const std::string& task, std::string_view command) {
  if (command.starts_with("#!")) return std::nullopt;
  constexpr std::string_view white_space = " \t\r\n";
  auto rest = without_leading(command, white_space);
  while (rest.starts_with('#') && !names_interpreter(rest))
    rest = without_leading(rest.substr(std::min(rest.find('\n'), rest.size())), white_space);
  if (!names_interpreter(rest)) return std::nullopt;
  return "the task \"" + task + "\" has " +
         (without_leading(command, white_space).size() == rest.size() ? "an empty line or a space"
                                                                      : "a comment") +
         " before the #! line of its command, so /bin/sh runs the command; move #! to the start";
}

}  // namespace troupe::cli
