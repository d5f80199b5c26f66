/// The command-line parser. Its source file is the only one that includes CLI11, which is slow to
/// compile.
#pragma once

#include <exception>
#include <memory>
#include <string>
#include <vector>

#include <troupe/commands/command_spec.hpp>

#include "runtime/program/cli/help/command_info.hpp"

namespace troupe::cli {

/// Thrown by a command's callback to show that command's help.
class help_requested : public std::exception {};

struct parse_result {
  enum class kind { parsed, help, unknown_command, invalid };
  kind what = kind::parsed;
  /// For `unknown_command`: the first unrecognised word. For `invalid`: the error message alone.
  std::string detail = {};
  /// The text to print, unless the line was parsed: the help, or the error with a hint.
  std::string report = {};
};

/// An argument named PATH loses a trailing slash, unless it is passed to this function.
void keep_trailing_slash(argument_spec* path);

/// Makes `--help` an ordinary flag of the command, for help that depends on other arguments. The
/// callback can throw `help_requested` for the usual help.
void take_help_flag(command_spec& command, bool& into);

/// Returns a znode path without its trailing slash.
std::string without_trailing_slash(std::string path);

/// Parses one command line.
class parser {
public:
  parser(const std::string& description, const std::string& name);
  ~parser();
  parser(const parser&) = delete;
  parser& operator=(const parser&) = delete;

  [[nodiscard]] command_spec& root();
  /// Adds `--version`, which prints `text` as if it were help.
  void set_version(const std::string& text, const std::string& help);
  [[nodiscard]] command_info describe() const;
  /// Like `describe`, but adds no weak aliases, so later commands can still take their names.
  [[nodiscard]] command_info describe_so_far() const;

  /// Parses the words, and runs the callbacks of the selected commands.
  parse_result parse(std::vector<std::string> words);
  /// Like `parse`, but runs no command's callback. It can be called repeatedly, but not from one.
  parse_result validate(std::vector<std::string> words);
  /// Returns the names of the command and the subcommands that the last line selected.
  [[nodiscard]] std::vector<std::string> selected() const;
  /// Whether `parse` has begun to run a command. An error can come before or after that.
  [[nodiscard]] bool has_run_callback() const;

private:
  friend void take_help_flag(command_spec& command, bool& into);
  class command_node;
  std::unique_ptr<command_node> root_;
};

}  // namespace troupe::cli
