/// The text of usage errors: what is wrong, the usage line, and the nearest valid form.
#pragma once

#include <string>

#include "runtime/program/cli/help/typed_line.hpp"

namespace troupe::cli {

struct usage_report {
  std::string message;   ///< What is wrong.
  std::string guidance;  ///< The lines that follow the message.

  [[nodiscard]] std::string text() const;
};

/// Explains a line that the parser has rejected.
/// @param reason the parser's message, which is used unless a word is unknown or surplus. It is
/// empty for surplus words, because those may be secrets.
usage_report explain_usage(const typed_line& line, const std::string& reason);

/// Explains that the line's first positional word is no subcommand.
usage_report explain_unknown_command(const typed_line& line);

/// Whether the command's first argument is a PATH, and the line has a word without a leading slash.
bool has_noun_as_path(const typed_line& line);

/// For a line that parses but is refused, such as kubectl's `get members`: returns the lines that
/// suggest the noun's own command, or an empty string.
std::string hint_for_noun_as_path(const typed_line& line);

/// Returns the usage line of a command, with its subcommands or an example.
std::string usage_guidance(const command_path& path);

}  // namespace troupe::cli
