#include "runtime/program/cli/help/usage.hpp"

#include <algorithm>

#include <troupe/base/text.hpp>
#include <troupe/commands/printer.hpp>
#include <troupe/config/diagnostic.hpp>

#include "runtime/base/config/secret_values.hpp"
#include "runtime/program/cli/help/help_text.hpp"
#include "runtime/program/cli/help/outline.hpp"
#include "runtime/program/cli/help/suggestions.hpp"
#include "runtime/program/cli/shell_quote.hpp"

namespace troupe::cli {
namespace {

/// A stray word may belong to a secret, as in `--set peers.secret=two words`.
bool may_have_secret(const typed_line& line) {
  std::string previous;
  for (const auto& word : line.words) {
    if (word.starts_with("--auth") || word == "addauth" ||
        !config::find_secret_values({}, formatted("{} {}", previous, word)).empty())
      return true;
    previous = word;
  }
  return false;
}

/// Returns the form without the words that already select `typed`.
std::string form_text(const valid_form& form, const command_path& typed) {
  auto path = form.path;
  if (const auto last = std::ranges::find(path, typed.back()); last != path.end())
    path.erase(path.begin(), last + 1);
  return command_name(path) + (path.empty() || form.options.empty() ? "" : " ") + form.options;
}

usage_report with_suggestions(std::string message, const valid_forms& forms,
                              const command_path& typed) {
  std::string guidance;
  for (const auto& form : forms) {
    message +=
        (&form == &forms.front() ? "; did you mean \"" : " or \"") + form_text(form, typed) + '"';
    guidance += (guidance.empty() ? "Usage: " : "   or: ") + command_synopsis(form.path) + '\n';
  }
  if (forms.size() == 1 && forms.front().path.size() > 1)
    guidance = usage_guidance(forms.front().path);
  return {message + '?', guidance};
}

usage_report explain_unknown_option(const typed_line& line) {
  const auto& word = line.words[*line.unknown_option];
  const auto name = word.substr(0, word.find('='));
  auto forms = forms_for_line(line);
  if (forms.empty()) forms = forms_for_argument(line.path, name);
  const bool is_hidden = forms.empty() && !name.starts_with("--") && may_have_secret(line);
  auto message = "this option was not expected: " + (is_hidden ? "..." : harmless(name));
  const auto has_option = [&](const command_path& path) {
    return std::ranges::count(option_names(path), name) > 0;
  };
  if (has_option(line.path) ||
      (forms.empty() && std::ranges::any_of(with_subcommands(line.path), has_option)))
    return {message + "; write a command's options after its name", usage_guidance(line.path)};
  if (!forms.empty()) return with_suggestions(message, forms, line.path);
  std::vector<std::string> options;
  for (const auto& option : command_options(line.path))
    for (const auto spelling : split(option.name, ","))
      if (spelling.starts_with("--") || spelling == option.name) options.emplace_back(spelling);
  if (!options.empty()) message += "; the command has " + joined(options, ", ");
  return {message, usage_guidance(line.path)};
}

usage_report explain_bare_program(const typed_line& line) {
  auto message = formatted("write the {} and its arguments after `--`",
                           line.path.back()->positionals.back().name);
  auto corrected = line.path.front()->name;
  for (std::size_t i = 0; i < line.words.size(); ++i) {
    if (i == *line.bare_program) corrected += " --";
    corrected += (corrected.empty() ? "" : " ") + shell_quote(line.words[i]);
  }
  if (!may_have_secret(line)) message += ": " + harmless(corrected);
  return {message, usage_guidance(line.path)};
}

usage_report explain_surplus(const typed_line& line) {
  std::vector<std::string> surplus;
  for (std::size_t i = 0; i < line.positionals.size(); ++i)
    if (const auto* const argument = line.positional_at(i);
        argument == nullptr || argument->is_program)
      surplus.push_back(line.positionals[i]);
  if (surplus.empty()) return {"there are too many arguments", usage_guidance(line.path)};
  std::string shown;
  for (const auto& word : surplus)
    shown += ' ' + harmless(shell_quote(word));
  if (may_have_secret(line))
    shown = " ... (values are not shown, because the command line may have a secret)";
  const auto message =
      formatted("{} not expected:{}",
                surplus.size() == 1 ? "this argument was" : "these arguments were", shown);
  auto forms = forms_for_line(line);
  if (forms.empty()) forms = forms_for_argument(line.path, surplus.front());
  if (forms.empty()) return {message, usage_guidance(line.path)};
  return with_suggestions(message, forms, line.path);
}

}  // namespace

std::string usage_report::text() const {
  return (message.starts_with("troupe: ") ? "" : "troupe: ") + message + '\n' + guidance;
}

std::string usage_guidance(const command_path& path) {
  auto text = formatted("Usage: {}\n", command_synopsis(path));
  if (!path.back()->subcommands.empty())
    text += subcommand_list(path) + '\n';
  else if (const auto examples = command_examples(path); !examples.empty())
    text += formatted("Example: {}\n", examples.front());
  // Indented lines are a sample of the input, which the example only names.
  if (const auto& footer = path.back()->footer; footer.find("\n  ") != std::string::npos)
    text += footer + '\n';
  const auto name = command_name(path);
  return formatted("{}See `{}` for more.\n", text, name.empty() ? "help" : name + " --help");
}

usage_report explain_unknown_command(const typed_line& line) {
  const auto& word = line.positionals.front();
  const bool is_root = line.path.size() == 1;
  const auto message = (is_root ? "there is no command "
                                : formatted("`{}` has no subcommand ", command_name(line.path))) +
                       config::quoted(word);
  auto forms = forms_for_line(line);
  if (forms.empty()) forms = forms_for_verb(line.path, word);
  if (!forms.empty()) return with_suggestions(message, forms, line.path);
  return {message,
          usage_guidance(line.path) +
              (is_root
                   ? "If a plugin's command is missing, name its directory in TROUPE_PLUGIN_PATH.\n"
                   : "")};
}

bool has_noun_as_path(const typed_line& line) {
  const auto* const first = line.positional_at(0);
  return first != nullptr && first->name == "PATH" && !line.positionals.empty() &&
         !line.positionals.front().starts_with('/');
}

std::string hint_for_noun_as_path(const typed_line& line) {
  if (!has_noun_as_path(line)) return {};
  const auto forms = forms_for_line(line);
  if (forms.empty()) return {};
  return with_suggestions(formatted("`{}` takes a path", command_name(line.path)), forms, line.path)
      .text();
}

usage_report explain_usage(const typed_line& line, const std::string& reason) {
  const auto& command = *line.path.back();
  // The words after an unknown option may be its values, so the first mistake counts.
  const auto comes_first = [&](std::optional<std::size_t> position) {
    return position && *position < line.unknown_option.value_or(line.words.size());
  };
  if (!command.subcommands.empty() && command.positionals.empty() &&
      comes_first(line.first_positional))
    return explain_unknown_command(line);
  if (reason.empty() && comes_first(line.bare_program)) return explain_bare_program(line);
  if (line.unknown_option && (reason.empty() || !command.keeps_remaining))
    return explain_unknown_option(line);
  if (line.incomplete != nullptr)
    return {formatted("{} needs a value; write {} {}", line.words.back(), line.words.back(),
                      line.incomplete->placeholder),
            usage_guidance(line.path)};
  if (command.requires_subcommand)
    return {line.path.size() == 1 ? "a command is required"
                                  : formatted("`{}` needs a subcommand", command_name(line.path)),
            usage_guidance(line.path)};
  if (reason.empty()) return explain_surplus(line);
  auto message = reason;
  for (const auto& option : command.options)
    if (option.is_also_positional && reason.starts_with(option.name))
      message.replace(0, option.name.size(), option.placeholder);
  return {message, usage_guidance(line.path)};
}

}  // namespace troupe::cli
