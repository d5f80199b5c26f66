#include "runtime/program/cli/help/outline.hpp"

#include <algorithm>
#include <utility>

#include <troupe/base/check.hpp>
#include <troupe/base/text.hpp>

namespace troupe::cli {
namespace {

constexpr const char* default_heading = "Recipes";
constexpr std::size_t max_borrowed_examples = 3;

/// The headings and their built-in commands, in the order of the help.
std::vector<std::pair<std::string, std::vector<std::string>>> built_in_groups() {
  return {
      {"Server", {"run", "init", "check", "reload", "describe", "graph"}},
      {"Read znodes",
       {"get", "ls", "tree", "stat", "count", "watch", "addWatch", "ephemerals", "sync"}},
      {"Change znodes",
       {"create", "set", "delete", "deleteall", "multi", "quota", "quota-set", "quota-remove"}},
      {default_heading, {"call"}},
      {"Operations",
       {"status", "doctor", "top", "du", "sessions", "member", "recipe", "config", "reconfig"}},
      {"Security",
       {"init-security", "user", "token", "role", "auth", "acl", "setacl", "whoami", "addauth"}},
      {"Backup and undo", {"backup", "inspect", "changes", "undo", "tree-export", "tree-import"}},
      {"Migration", {"follow", "migrate", "convert", "import", "export"}},
      {"Shell", {"connect", "close", "history", "redo", "printwatches", "removewatches", "quit"}},
      {"Other", {"shell", "help", "completion", "version", "new-plugin"}}};
}

std::string positional_synopsis(const argument_info& argument) {
  auto text = (argument.is_program ? "-- " : "") + argument.name;
  if (argument.is_repeated) text += "...";
  return argument.is_required ? text : "[" + text + "]";
}

}  // namespace

std::vector<command_group> command_groups(const command_info& root) {
  std::vector<command_group> groups;
  std::vector<const command_info*> unplaced;
  for (const auto& command : root.subcommands)
    unplaced.push_back(&command);
  for (const auto& [heading, names] : built_in_groups()) {
    auto& group = groups.emplace_back(command_group{heading, {}});
    for (const auto& name : names) {
      const auto* const command = subcommand_named(root, name);
      if (command != nullptr && command->group.empty() && std::erase(unplaced, command) > 0)
        group.commands.push_back(command);
    }
  }
  std::ranges::sort(unplaced, {}, &command_info::name);
  for (const auto* command : unplaced) {
    const auto heading = command->group.empty() ? default_heading : command->group;
    auto group = std::ranges::find(groups, heading, &command_group::heading);
    if (group == groups.end()) group = groups.insert(group, command_group{heading, {}});
    group->commands.push_back(command);
  }
  std::erase_if(groups, [](const command_group& group) { return group.commands.empty(); });
  return groups;
}

const command_info* subcommand_named(const command_info& parent, const std::string& name) {
  for (const auto& command : parent.subcommands)
    if (command.name == name || std::ranges::count(command.aliases, name) > 0) return &command;
  return nullptr;
}

std::vector<std::string> names_of_subcommands(const command_info& parent) {
  std::vector<std::string> names;
  for (const auto& command : parent.subcommands)
    names.push_back(command.name);
  return names;
}

command_path find_command(const command_info& root, const std::vector<std::string>& names) {
  command_path path{&root};
  for (const auto& name : names) {
    path.push_back(subcommand_named(*path.back(), name));
    TROUPE_CHECK(path.back() != nullptr, "the parser selects only declared commands");
  }
  return path;
}

std::vector<command_path> with_subcommands(const command_path& path) {
  std::vector<command_path> paths{path};
  for (const auto& command : path.back()->subcommands) {
    auto longer = path;
    longer.push_back(&command);
    for (auto& below : with_subcommands(longer))
      paths.push_back(std::move(below));
  }
  return paths;
}

std::string command_name(const command_path& path) {
  return joined(path, " ", [](const command_info* command) { return command->name; });
}

std::string command_synopsis(const command_path& path) {
  const auto& command = *path.back();
  auto text = command_name(path);
  if (path.size() == 1)
    return formatted("{}{}{}COMMAND [ARGUMENT]...", text, text.empty() ? "" : " ",
                     command.options.empty() ? "" : "[OPTION]... ");
  if (!command_options(path).empty()) text += " [OPTION]...";
  for (const auto& argument : command.positionals)
    text += " " + positional_synopsis(argument);
  if (command.keeps_remaining) text += " ARGUMENT...";
  if (!command.subcommands.empty())
    text += command.requires_subcommand ? " SUBCOMMAND" : " [SUBCOMMAND]";
  return text;
}

std::vector<argument_info> command_options(const command_path& path) {
  std::vector<argument_info> options;
  for (auto level = path.size() - 1; level > 0; --level) {
    // The options of a parent that also runs alone, such as `config`, are for that use.
    if (level == path.size() - 1 || path[level]->requires_subcommand)
      options.insert(options.end(), path[level]->options.begin(), path[level]->options.end());
  }
  return options;
}

std::vector<std::string> command_examples(const command_path& path) {
  auto examples = path.back()->examples;
  if (examples.empty()) {
    for (const auto& below : with_subcommands(path))
      if (!below.back()->examples.empty() && examples.size() < max_borrowed_examples)
        examples.push_back(below.back()->examples.front());
  }
  if (const auto& program = path.front()->name; !program.empty())
    for (auto& example : examples)
      example.insert(0, program + " ");
  return examples;
}

std::string argument_label(const argument_info& argument) {
  return argument.name + (argument.placeholder.empty() ? "" : " " + argument.placeholder);
}

std::string argument_description(const argument_info& argument) {
  auto text = argument.help;
  const auto add_note = [&text](const std::string& note) {
    text += (text.empty() ? "(" : " (") + note + ")";
  };
  const auto is_named = [&](const std::string& choice) {
    return argument.help.find(choice) != std::string::npos;
  };
  if (!std::ranges::all_of(argument.choices, is_named))
    add_note("one of: " + joined(argument.choices, ", "));
  if (!argument.default_value.empty()) add_note("default: " + argument.default_value);
  if (argument.is_required && argument.name.starts_with('-')) add_note("required");
  return text;
}

}  // namespace troupe::cli
