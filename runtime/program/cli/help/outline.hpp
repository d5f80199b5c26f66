/// The contents that the terminal's help, the manual page and the command reference share.
#pragma once

#include <string>
#include <vector>

#include "runtime/program/cli/help/command_info.hpp"

namespace troupe::cli {

struct command_group {
  std::string heading;
  std::vector<const command_info*> commands;
};

/// Returns the root's commands, grouped by task. No group is empty.
std::vector<command_group> command_groups(const command_info& root);

/// Returns the subcommand with this name or alias, or null.
const command_info* subcommand_named(const command_info& parent, const std::string& name);
std::vector<std::string> names_of_subcommands(const command_info& parent);

/// Follows `names`, which must exist, from the root.
command_path find_command(const command_info& root, const std::vector<std::string>& names);

/// Returns `path`, followed by the paths of all commands below it.
std::vector<command_path> with_subcommands(const command_path& path);

/// Returns the words that select the command, such as `troupe member add`.
std::string command_name(const command_path& path);
/// Returns a line such as `troupe member add [OPTION]... ID ADDRESS`.
std::string command_synopsis(const command_path& path);
/// Returns the options of the command and of its parents, without those of the root.
std::vector<argument_info> command_options(const command_path& path);
/// Returns whole command lines. A command without examples borrows some from its subcommands.
std::vector<std::string> command_examples(const command_path& path);

/// Returns the argument's name and placeholder, such as `-n,--count N`.
std::string argument_label(const argument_info& argument);
/// Returns the argument's help, with its choices and its default.
std::string argument_description(const argument_info& argument);

}  // namespace troupe::cli
