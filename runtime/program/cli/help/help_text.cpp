#include "runtime/program/cli/help/help_text.hpp"

#include <sstream>
#include <string_view>
#include <vector>

#include <troupe/base/text.hpp>

#include "runtime/program/cli/help/outline.hpp"

namespace troupe::cli {
namespace {

constexpr std::size_t help_width = 100;
constexpr std::size_t description_column = 28;
constexpr std::size_t group_column = 20;

/// Breaks the lines of `text` at spaces, for a place that starts in `column`. Short lines stay as
/// they are, so a footer can hold a table.
std::string wrap_help(const std::string& text, std::size_t column) {
  const auto width = help_width - column;
  std::string wrapped;
  const auto add_line = [&](std::string_view line) {
    if (!wrapped.empty() && !line.empty()) wrapped.append(column, ' ');
    wrapped.append(line).push_back('\n');
  };
  std::istringstream lines{text};
  for (std::string line; std::getline(lines, line);) {
    std::string_view rest = line;
    while (rest.size() > width) {
      auto space = rest.rfind(' ', width);
      if (space == rest.npos) space = rest.find(' ');
      if (space == rest.npos) break;
      add_line(rest.substr(0, space));
      rest.remove_prefix(space + 1);
    }
    add_line(rest);
  }
  return wrapped;
}

std::string help_row(const std::string& label, const std::string& text,
                     std::size_t column = description_column) {
  auto row = "  " + label;
  if (text.empty()) return row + '\n';
  row += row.size() + 2 > column ? '\n' + std::string(column, ' ')
                                 : std::string(column - row.size(), ' ');
  return row + wrap_help(text, column);
}

std::string help_section(const std::string& heading, const std::string& rows) {
  return rows.empty() ? "" : '\n' + heading + ":\n" + rows;
}

std::string argument_rows(const std::vector<argument_info>& arguments) {
  std::string rows;
  for (const auto& argument : arguments)
    rows += help_row(argument_label(argument), argument_description(argument));
  return rows;
}

std::string summary_row(const command_info& command) {
  auto names = command.aliases;
  names.insert(names.begin(), command.name);
  return help_row(joined(names, ", "), command.summary);
}

std::string group_rows(const command_info& root) {
  std::string rows;
  for (const auto& group : command_groups(root)) {
    std::vector<std::string> names;
    for (const auto* command : group.commands)
      names.push_back(command->name);
    rows += help_row(group.heading, joined(names, ", "), group_column);
  }
  return rows;
}

std::string root_help(const command_info& root) {
  const auto program = root.name.empty() ? "" : root.name + ' ';
  return formatted(
      "{}\nUsage: {}\n{}{}\n`{}help COMMAND` explains a command, and `{}help --all` summarizes "
      "them all.\n",
      wrap_help(root.summary, 0), command_synopsis({&root}), subcommand_list({&root}),
      help_section("Options for commands that use a server", argument_rows(root.options)), program,
      program);
}

}  // namespace

std::string subcommand_list(const command_path& path) {
  if (path.size() == 1) return help_section("Commands", group_rows(*path.front()));
  std::string rows;
  for (const auto& subcommand : path.back()->subcommands)
    rows += summary_row(subcommand);
  return help_section("Subcommands", rows);
}

std::string command_help(const command_path& path) {
  const auto& command = *path.back();
  if (path.size() == 1) return root_help(command);
  auto text = formatted("{}\nUsage: {}\n", wrap_help(command.summary, 0), command_synopsis(path));
  if (!command.aliases.empty()) text += formatted("Alias: {}\n", joined(command.aliases, ", "));
  text += subcommand_list(path) + help_section("Arguments", argument_rows(command.positionals)) +
          help_section("Options", argument_rows(command_options(path)));
  if (!command.footer.empty()) text += '\n' + wrap_help(command.footer, 0);
  const auto examples = command_examples(path);
  std::string rows;
  for (const auto& example : examples)
    rows += formatted("  {}\n", example);
  return text + help_section(examples.size() == 1 ? "Example" : "Examples", rows);
}

std::string command_summaries(const command_info& root) {
  auto text = wrap_help(root.summary, 0);
  for (const auto& group : command_groups(root)) {
    std::string rows;
    for (const auto* command : group.commands)
      rows += summary_row(*command);
    text += help_section(group.heading, rows);
  }
  return text;
}

}  // namespace troupe::cli
