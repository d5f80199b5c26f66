#include "runtime/program/cli/help/help_commands.hpp"

#include <algorithm>
#include <memory>
#include <ostream>
#include <utility>

#include <troupe/base/text.hpp>
#include <troupe/commands/exit_codes.hpp>
#include <troupe/commands/printer.hpp>

#include "runtime/program/cli/help/help_files.hpp"
#include "runtime/program/cli/help/help_text.hpp"
#include "runtime/program/cli/help/outline.hpp"
#include "runtime/program/cli/help/reference.hpp"
#include "runtime/program/cli/help/suggestions.hpp"
#include "runtime/program/cli/help/usage.hpp"
#include "runtime/program/cli/shell/words.hpp"

namespace troupe::cli {
namespace {

struct help_options {
  std::vector<std::string> names;
  std::string format;
  bool all = false;
  bool check = false;
};

/// Returns the reason why `example` is no valid use of the command, or an empty string.
std::string example_problem(parser& commands, const command_path& path,
                            const std::string& example) {
  std::vector<std::string> words;
  try {
    words = words_of(example);
  } catch (const bad_line& error) {
    return error.what();
  }
  const auto is_redirection = [](const std::string& word) {
    return word == ">" || word == "<" || word == "|";
  };
  words.erase(std::ranges::find_if(words, is_redirection), words.end());
  const auto result = commands.validate(std::move(words));
  if (result.what == parse_result::kind::unknown_command)
    return formatted("there is no command {}; correct the example", result.detail);
  if (result.what == parse_result::kind::invalid) return result.detail + "; correct the example";
  const auto selected = find_command(*path.front(), commands.selected());
  return std::ranges::count(selected, path.back()) > 0
             ? ""
             : "it runs another command; start it with this command's name";
}

int show_help(parser& commands, const help_options& options, std::ostream& out, std::ostream& err) {
  if (options.check) {
    const auto problems = example_problems(commands);
    for (const auto& problem : problems)
      err << "troupe: " << harmless(problem) << '\n';
    if (problems.empty()) out << "Every command has a valid example.\n";
    return problems.empty() ? exit_ok : exit_failure;
  }
  const auto root = commands.describe();
  const auto line = read_typed_line(root, options.names);
  if (line.path.size() <= options.names.size()) {
    err << (line.first_positional ? explain_unknown_command(line) : explain_usage(line, {})).text();
    return exit_usage;
  }
  out << (options.format == "man"        ? manual_page(root)
          : options.format == "markdown" ? markdown_reference(root)
          : options.all                  ? command_summaries(root)
                                         : command_help(line.path));
  return exit_ok;
}

}  // namespace

std::vector<std::string> example_problems(parser& commands) {
  const auto root = commands.describe();
  std::vector<std::string> problems;
  for (const auto& path : with_subcommands({&root})) {
    const auto& command = *path.back();
    const auto subject = formatted("`{}` has ", command_name(path));
    if (command.examples.empty() && !command.requires_subcommand)
      problems.push_back(subject + "no example; add one with command_spec::example");
    for (const auto& example : command.examples)
      if (const auto problem = example_problem(commands, path, example); !problem.empty())
        problems.push_back(formatted("{}the invalid example `{}`: {}", subject, example, problem));
    for (const auto& suggestion : command.suggestions)
      if (!resolve_form(path, suggestion.form))
        problems.push_back(
            formatted("{}no form `{}`; correct the suggestion", subject, suggestion.form));
  }
  return problems;
}

void declare_help(parser& commands, const take_deferred& take, std::ostream& out,
                  std::ostream& err) {
  if (commands.root().find_subcommand("help") != nullptr) return;
  const auto options = std::make_shared<help_options>();
  auto& command = *commands.root().add_subcommand("help", "Explain a command, or list them all");
  auto* const names = command.add_option("COMMAND", options->names, "A command and its subcommand");
  auto* const all = command.add_flag("--all", options->all, "List every command with its summary");
  auto* const format =
      command.add_option("--format", options->format, "Print the help of all commands as a page");
  all->excludes(names);
  format->one_of({"man", "markdown"})->excludes(names)->excludes(all);
  command
      .add_flag("--check", options->check, "Verify every command's examples; for plugin authors")
      ->excludes(names)
      ->excludes(all)
      ->excludes(format);
  command.example("help member add");
  command.callback([&commands, &out, &err, take, options] {
    // A copy, because checking the examples parses into the same variables.
    take(
        [&commands, &out, &err, given = *options] { return show_help(commands, given, out, err); });
  });
}

void declare_completion(command_spec& program, const take_deferred& take, std::ostream& out) {
  if (program.find_subcommand("completion") != nullptr) return;
  const auto shell_name = std::make_shared<std::string>();
  auto& command = *program.add_subcommand("completion", "Print a shell's completion script");
  command.add_option("SHELL", *shell_name, "bash or zsh")->required()->one_of({"bash", "zsh"});
  command.footer("The Debian package installs both scripts. Without it, add "
                 "`source <(troupe completion bash)` to ~/.bashrc, or the same with zsh to "
                 "~/.zshrc, after compinit. Names and paths come from the server, if it answers "
                 "within 300 ms.");
  command.example("completion bash > troupe.bash");
  command.callback([&out, take, shell_name] {
    take([&out, shell_name]() -> int {
      out << (*shell_name == "bash" ? bash_completion_script : zsh_completion_script);
      return exit_ok;
    });
  });
}

}  // namespace troupe::cli
