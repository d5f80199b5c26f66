/// The interactive shell.
#pragma once

#include <functional>
#include <iosfwd>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include <troupe/commands/session.hpp>

#include "runtime/program/cli/command_modules.hpp"
#include "runtime/program/cli/parser.hpp"
#include "runtime/program/cli/shell/printer.hpp"
#include "runtime/program/cli/shell/verbs.hpp"

namespace troupe::cli {

/// Asks for the next line; nothing at the end of the input.
using ask_line = std::function<std::optional<std::string>()>;

/// What one line did.
struct line_outcome {
  int code = 0;
  bool quit = false;
};

/// Carries out commands line by line. What one line leaves is there for the next: the session, with
/// its ephemeral nodes and watches, and the lines before.
class shell {
public:
  /// Begins a session at `servers`, as `--server` has them; empty: at those of the program.
  /// @throws not_connected
  using begin_session = std::function<std::unique_ptr<session>(const std::string& servers)>;

  /// Begins its first session.
  /// @throws not_connected
  shell(begin_session begin, printer& show, std::ostream& out, std::ostream& err);

  /// Returns the connection settings for `servers`, which is the argument of `begin_session`.
  using find_settings = std::function<client::settings(const std::string& servers)>;

  /// Adds the commands of plugins.
  void add_modules(std::vector<command_module> modules, find_settings settings);
  /// Declares the shell's built-in commands without making them runnable, to detect name clashes.
  static void declare_names(command_spec& app);

  /// Runs lines until the input ends, a line is `quit`, or a line fails without `keeps_going`.
  /// Returns the exit code of the last command.
  /// @throws not_connected if the session is lost
  int run(const ask_line& ask, bool keeps_going);

  /// @throws not_connected if the session is lost
  line_outcome run_line(const std::string& line);

  /// Says what watches have seen since it was called last, after calling `make_room` if there is
  /// something. False if there was nothing.
  bool say_changes(const std::function<void()>& make_room = {});

  /// What can stand at the end of `line`: names of commands for its first word, and paths of the
  /// server for words that begin with a slash.
  std::vector<std::string> completions(const std::string& line);

private:
  using step = std::function<int()>;
  using take_step = std::function<void(step)>;

  std::unique_ptr<parser> new_parser(step& chosen);
  int work(const job& wanted);
  void remember(const std::string& line, const std::string& command);

  // Commands about the shell itself, in shell_verbs.cpp.
  static void add_own_verbs(shell* self, command_spec& app, const take_step& take);
  int connect(const std::string& servers);
  int close();
  int show_history();
  int redo(std::size_t number);
  int print_watches(const std::string& wish);

  const begin_session begin_;
  printer& show_;
  std::ostream& out_;
  std::ostream& err_;
  std::vector<command_module> modules_;
  find_settings settings_;
  std::string servers_;            ///< where the last session was begun
  std::unique_ptr<session> with_;  ///< null after `close`
  bool prints_watches_ = true;
  std::map<std::size_t, std::string> lines_;  ///< the newest, by number
  std::size_t next_number_ = 1;
};

/// Whether a line has a secret in it, and is not written down.
bool is_secret(const std::string& line);

}  // namespace troupe::cli
