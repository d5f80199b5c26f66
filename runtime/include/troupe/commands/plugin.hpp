/// How a plugin adds commands to `troupe` and `troupe shell`.
///
///     void add_commands(troupe::cli::command_host& host) {
///       host.root.add_subcommand("hello", "Greet the user")->callback([take = host.take] {
///         take([](troupe::cli::workplace& at) {
///           at.show.text("greeting", "hello");
///           return troupe::cli::exit_ok;
///         });
///       });
///     }
///     TROUPE_COMMANDS(add_commands)
///
/// List the source under COMMANDS in `troupe_add_plugin`. It becomes a module beside the plugin,
/// which the program loads for client commands. A server never loads it.
#pragma once

#include <functional>
#include <optional>
#include <string>

#include <troupe/commands/command_spec.hpp>
#include <troupe/commands/workplace.hpp>
#include <troupe/sdk/fingerprint.hpp>
#include <troupe/sdk/plugin.h>

namespace troupe::cli {

/// Checks a file for `troupe check`, and returns the exit code. Returns nothing, and prints
/// nothing, if the file is not in the plugin's format.
using file_checker = std::function<std::optional<int>(
    const std::string& name, const std::string& contents, standalone_workplace& at)>;

/// What a plugin declares its commands with. The host exists only during the declaration, so
/// callbacks must copy the functions that they use.
struct command_host {
  command_spec& root;
  /// A command's callback passes its work to one of these two.
  take_job take;
  take_standalone_job take_standalone;
  std::function<void(file_checker)> add_file_checker;
};

}  // namespace troupe::cli

/// The name of the constant that a command module exports.
#define TROUPE_COMMANDS_SYMBOL "troupe_commands"

/// Exports a function of type `void(troupe::cli::command_host&)`. Use it once per module, in the
/// global namespace. The function can run several times, so it should only declare commands.
#define TROUPE_COMMANDS(declare)                                                                   \
  extern "C" __attribute__((visibility("default"))) const troupe_plugin_info troupe_commands{      \
      {'T', 'R', 'O', 'U', 'P', 'E', 'P', 'L'},                                                    \
      TROUPE_PLUGIN_ABI,                                                                           \
      sizeof(troupe_plugin_info),                                                                  \
      ::troupe::sdk::fingerprint,                                                                  \
      TROUPE_PLUGIN_NAME,                                                                          \
      TROUPE_PLUGIN_VERSION,                                                                       \
      "Commands",                                                                                  \
      [](void* host) { (declare)(*static_cast<::troupe::cli::command_host*>(host)); },             \
  };
