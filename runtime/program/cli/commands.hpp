#pragma once

#include <functional>
#include <iosfwd>
#include <memory>
#include <string>
#include <utility>
#include <vector>

#include <troupe/commands/exit_codes.hpp>

#include "runtime/program/cli/command_modules.hpp"
#include "runtime/program/cli/native_session.hpp"
#include "runtime/program/cli/security/client_options.hpp"
#include "runtime/program/cli/shell/shell.hpp"
#include "runtime/program/cli/shell/verbs.hpp"
#include "runtime/server/compose/plan_load.hpp"

namespace troupe::cli {

/// What the commands look at besides their own options, so that tests can replace it.
struct surroundings {
  const sdk::catalog& types;
  std::vector<std::string> preferred;                        ///< See `compose::all_options`.
  std::vector<std::pair<std::string, std::string>> formats;  ///< Name and version, for `version`.
  config::environment variables;
  std::ostream& out;
  std::ostream& err;
  /// How commands that work on a tree reach one.
  std::function<std::unique_ptr<session>(const connect_request&)> connect = connect_native;
  /// Where the shell's lines come from; empty: there are none.
  std::function<ask_line(shell&)> lines = {};
  /// Where the templates of new plugins are; empty: where they are installed with the program.
  std::string skeleton = {};
  /// Whether to load the commands of the plugins in the search path.
  bool loads_commands = false;
};

/// A deployment named on the command line.
struct deployment_request {
  std::string path;
  std::vector<std::string> settings;     ///< The values of `--set`, in order.
  std::vector<std::string> plugin_path;  ///< Directories of `--plugin-path`, in order.
  std::string supersede = {};            ///< The ensemble id of `run --supersede`, or empty.
  compose::running_plugins running = nullptr;  ///< Set while a server reloads the file.
  compose::missing_code missing = compose::missing_code::refuse;
};

/// Plugins named on the command line.
struct plugin_request {
  std::vector<std::string> plugins;      ///< Names or paths of `--plugin`.
  std::vector<std::string> directories;  ///< Those of `--plugin-path`.
};

/// `describe`'s own options.
struct describe_request {
  std::string type;             ///< Empty for an overview of all types.
  std::string format = "text";  ///< Or `yaml`.
  bool all_options = false;     ///< Print the text of configs/all-options.yaml instead.
  bool json_schema = false;     ///< Print the JSON Schema of deployment files instead.
  plugin_request plugins;       ///< Whose types are shown as well.
};

/// What all commands have in common that work on a tree.
struct tree_request {
  std::string servers;                  ///< HOST:PORT, several by commas; empty: the default
  std::vector<std::string> identities;  ///< SCHEME:SECRET of `--auth`
  double timeout_s = 0;  ///< 0: `--timeout` was not given
  bool json = false;
  security::tls_flags tls = {};
  std::string token_file = {};
};

/// `new-plugin`'s own arguments.
struct new_plugin_request {
  std::string name;
  std::string folder = ".";  ///< the new one is made in it
};

/// Declares `--set`.
void add_set_option(command_spec& command, deployment_request& request);
/// Declares `--set` and `--plugin-path`.
void add_deployment_options(command_spec& command, deployment_request& request);
/// For offline tools: returns the plan without the components whose code this program lacks, or
/// nothing after it has printed the errors.
std::optional<compose::plan> load_deployment(const deployment_request& request,
                                             const surroundings& around);

/// Each command prints to `out`, or its errors to `err`, and returns an exit code.
int run(const deployment_request& request, const surroundings& around);
/// Runs the shipped single server on loopback. `request` names no file.
/// @param is_temporary whether `--temporary` was given.
int run_shipped(deployment_request request, bool is_temporary, const surroundings& around);
/// @param format `mermaid` or `dot`.
int graph(const deployment_request& request, const std::string& format, const surroundings& around);
int describe(const describe_request& request, const surroundings& around);
int version(const plugin_request& plugins, const surroundings& around);
/// Writes a recipe that builds, with its tests, for its author to go on from.
int new_plugin(const new_plugin_request& request, const surroundings& around);
/// Connects and does what `wanted` says.
int work_on_tree(const tree_request& request, const job& wanted, const surroundings& around);
/// Runs `troupe status`, which also shows the state of a server that gives no session.
int show_status(const tree_request& request, const surroundings& around);
/// Runs a command that does not use the program's session.
int work_standalone(const tree_request& request, const standalone_job& wanted,
                    const surroundings& around);
/// Runs the shell, with the commands of `modules` beside the built-in ones.
/// @param keeps_going whether a script continues after a failed line, as a terminal does.
int be_shell(const tree_request& request, const std::vector<command_module>& modules,
             bool keeps_going, const surroundings& around);
/// Runs `troupe check`: offers the file to the plugins' checkers, then reads it as a deployment.
int check_file(const deployment_request& request, const std::vector<file_checker>& checkers,
               const tree_request& output, const surroundings& around);

/// Parses the command line and carries out its command.
int main_program(int argc, const char* const* argv, const surroundings& around);

}  // namespace troupe::cli
