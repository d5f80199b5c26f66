/// Finds and loads the modules in which plugins keep their commands.
#pragma once

#include <functional>
#include <iosfwd>
#include <optional>
#include <string>
#include <vector>

#include <troupe/commands/plugin.hpp>

#include "runtime/server/plugin/search_path.hpp"

namespace troupe::cli {

/// Declares the commands of one plugin.
using command_module = std::function<void(command_host&)>;

/// The command that a line selects.
struct typed_command {
  std::string name;
  bool is_reserved = false;  ///< It is built in, and no plugin can replace it.
};

/// Loads every `troupe_NAME_commands.so` in the search path; for each name the first directory
/// wins. A module that does not fit this program, or that declares a command twice, is reported on
/// `err` and left out, so that the other commands keep working.
/// @param only restricts the load to the modules that list this command in their COMMAND_NAMES.
/// Unless the command is reserved, the modules without such a list are loaded too.
/// @param built_in declares the commands that a module must not redefine.
std::vector<command_module> load_command_modules(const plugin::search_path& where,
                                                 const std::optional<typed_command>& only,
                                                 const command_module& built_in, std::ostream& err);

}  // namespace troupe::cli
