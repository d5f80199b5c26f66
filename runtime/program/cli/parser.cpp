#include "runtime/program/cli/parser.hpp"

#include <algorithm>
#include <cerrno>
#include <chrono>
#include <cstdlib>
#include <list>
#include <type_traits>
#include <utility>

#include <CLI/CLI.hpp>

#include <troupe/base/text.hpp>
#include <troupe/config/diagnostic.hpp>

#include "runtime/base/internal/local_path.hpp"
#include "runtime/program/cli/help/help_text.hpp"
#include "runtime/program/cli/help/outline.hpp"
#include "runtime/program/cli/help/usage.hpp"
#include "runtime/program/cli/max_wait_synonym.hpp"

namespace troupe::cli {
namespace {

/// CLI11 would read 010 as octal.
std::string without_leading_zeros(std::string word) {
  const std::size_t sign = word.starts_with('-') ? 1 : 0;
  if (word.size() > sign && word.find_first_not_of("0123456789", sign) == std::string::npos)
    word.erase(sign, std::min(word.find_first_not_of('0', sign), word.size() - 1) - sign);
  return word;
}

/// CLI11 would read an empty word as 0.
std::string check_number_is_written(const std::string& word) {
  return word.empty() ? "the value is empty; write a number" : "";
}

/// CLI11 would clamp a number that has more than 64 bits.
std::string check_number(const std::string& word) {
  errno = 0;
  static_cast<void>(std::strtoll(word.c_str(), nullptr, 10));
  return errno == ERANGE ? word + " is out of range; write a number with fewer digits" : "";
}

class argument_node final : public argument_spec {
public:
  explicit argument_node(CLI::Option* declared) : option(declared) {}

  argument_spec* required(bool is_required) override { return self(option->required(is_required)); }
  argument_spec* type_name(const std::string& name) override {
    placeholder = name;
    return self(option->type_name(name));
  }
  argument_spec* show_default() override { return self(option->capture_default_str()); }
  argument_spec* from_variable(const std::string& name) override {
    return self(option->envname(name));
  }
  argument_spec* check(validator is_valid) override {
    return self(option->check([this, is_valid = std::move(is_valid)](const std::string& word) {
      auto problem = is_valid(word);
      if (problem.empty() || typed_quantity_.empty()) return problem;
      return formatted("{} is out of range; {}", config::quoted(typed_quantity_), problem);
    }));
  }
  argument_spec* one_of(const std::vector<std::string>& words) override {
    choices = words;
    return self(option->check(CLI::IsMember(words)));
  }
  argument_spec* loosely_one_of(const std::vector<std::string>& words) override {
    choices = words;
    return self(option->transform(CLI::IsMember(words, CLI::ignore_case, CLI::ignore_underscore)));
  }
  argument_spec* not_empty() override {
    return check([](const std::string& word) {
      return word.empty() ? "the value is empty; write one, or leave out the argument" : "";
    });
  }
  argument_spec* positive() override { return self(option->check(CLI::PositiveNumber)); }
  argument_spec* between(std::int64_t min, std::int64_t max) override {
    return self(option->check(CLI::Range(min, max)));
  }
  argument_spec* seconds() override {
    return convert(
        "DURATION", [](const auto& word) { return read_duration(word, bare_number::seconds); },
        [](nanoseconds value) { return std::chrono::duration<double>{value}.count(); });
  }
  argument_spec* duration_ms(bare_number bare) override {
    return convert(
        "DURATION", [bare](const auto& word) { return read_duration(word, bare); },
        [](nanoseconds value) { return std::chrono::ceil<milliseconds>(value).count(); });
  }
  argument_spec* bytes() override {
    return convert(
        "SIZE", [](const auto& word) { return read_size(word, bare_number::whole); },
        [](std::int64_t value) { return value; });
  }
  argument_spec* or_unlimited() override {
    accepts_unlimited_ = true;
    return this;
  }
  argument_spec* excludes(argument_spec* other) override {
    return self(option->excludes(static_cast<argument_node*>(other)->option));
  }
  argument_spec* needs(argument_spec* other) override {
    return self(option->needs(static_cast<argument_node*>(other)->option));
  }
  argument_spec* needs_one_of(const std::vector<argument_spec*>& others) override {
    // CLI11 runs the checks of a given option after it has read the whole line.
    return self(option->check([this, others](const std::string&) {
      if (std::ranges::any_of(others, &argument_spec::given)) return std::string{};
      std::vector<std::string> names;
      for (auto* const other : others)
        names.push_back(static_cast<argument_node*>(other)->option->get_name());
      throw CLI::RequiresError{option->get_name(), joined(names, " or ")};
    }));
  }
  [[nodiscard]] bool given() const override { return option->count() > 0; }
  argument_spec* only_before_program() override {
    precedes_program_ = true;
    return this;
  }
  argument_spec* local_path() override {
    return check([](const std::string& word) {
      const auto problem = internal::url_in_place_of_path(word);
      return problem ? formatted("{}; {}", problem->reason, problem->hint) : std::string{};
    });
  }

  [[nodiscard]] argument_info describe(bool is_positional) const {
    return {.name = is_positional ? option->get_name(true) : option->get_name(false, true),
            .placeholder = is_positional ? "" : placeholder,
            .help = option->get_description(),
            .default_value = placeholder.empty() ? "" : option->get_default_str(),
            .choices = choices,
            .is_required = option->get_required(),
            .is_repeated = is_repeated,
            .precedes_program = precedes_program_,
            .takes_value = option->get_items_expected_min() > 0};
  }

  CLI::Option* const option;
  std::string placeholder;           ///< For the value in the help; empty for a flag.
  std::vector<std::string> choices;  ///< The valid values, for completion; empty if unrestricted.
  bool keeps_trailing_slash = false;
  bool is_repeated = false;

private:
  argument_spec* self(CLI::Option*) { return this; }

  /// Replaces the word by the number that the variable receives, before any check runs.
  argument_spec* convert(const char* name, auto read, auto to_number) {
    const auto rewrite = [this, read, to_number](std::string& word) -> std::string {
      if (accepts_unlimited_ && word.starts_with('-')) {
        if (const auto magnitude = read(word.substr(1))) {
          word = to_number(*magnitude) > 0 ? "-1" : "0";
          return {};
        }
      }
      const auto value = read(word);
      if (!value) return value.error().message(word);
      typed_quantity_ = std::exchange(word, std::to_string(to_number(*value)));
      return {};
    };
    return self(option->transform(CLI::Validator{rewrite, ""}))->type_name(name);
  }

  std::string typed_quantity_;  ///< The duration or size as it was typed, for error messages.
  bool accepts_unlimited_ = false;
  bool precedes_program_ = false;
};

}  // namespace

/// "/a/" becomes "/a". "/a//" stays invalid, because it is probably missing a variable's value.
std::string without_trailing_slash(std::string path) {
  if (path.size() > 1 && path.starts_with('/') && path.ends_with('/') && !path.ends_with("//"))
    path.pop_back();
  return path;
}

void keep_trailing_slash(argument_spec* path) {
  static_cast<argument_node*>(path)->keeps_trailing_slash = true;
}

class parser::command_node final : public command_spec {
public:
  command_node(const std::string& description, const std::string& name)
      : owned_(std::make_unique<CLI::App>(description, name)), app_(*owned_) {}
  explicit command_node(CLI::App& app) : app_(app) {}

  command_spec* add_subcommand(const std::string& name, const std::string& summary) override {
    if (child(name) != nullptr)
      throw std::invalid_argument(formatted("the command \"{}\" exists already", name));
    return &children_.emplace_back(*app_.add_subcommand(name, summary));
  }
  command_spec* find_subcommand(const std::string& name) override {
    return const_cast<command_node*>(child(name));
  }
  [[nodiscard]] std::vector<std::string> subcommand_names() const override {
    std::vector<std::string> names;
    for (const auto& each : children_)
      names.push_back(each.app_.get_name());
    return names;
  }
  command_spec* require_subcommand() override {
    app_.require_subcommand(1)->fallthrough();
    return this;
  }

  argument_spec* add_flag(const std::string& names, bool& into, const std::string& help) override {
    return &arguments_.emplace_back(
        app_.add_flag(max_wait_.names_for(app_, names, false), into, help));
  }
  argument_spec* add_flag_callback(const std::string& names, std::function<void()> on_flag,
                                   const std::string& help) override {
    return &arguments_.emplace_back(
        app_.add_flag_callback(max_wait_.names_for(app_, names, false), std::move(on_flag), help));
  }
  argument_spec* add_program(const std::string& name, std::vector<std::string>& into,
                             const std::string& help) override {
    program_ = app_.add_option(name, into, help)->take_all()->allow_extra_args(false);
    return &arguments_.emplace_back(program_);
  }
  argument_spec* get_option(const std::string& name) override {
    const auto* const found = argument(name);
    if (found == nullptr)
      throw std::invalid_argument(
          "get_option needs a declared argument, but the command has none named " + name);
    return const_cast<argument_node*>(found);
  }

  command_spec* keep_remaining() override {
    app_.prefix_command()->fallthrough(false);
    return this;
  }
  [[nodiscard]] std::vector<std::string> remaining() const override { return app_.remaining(); }

  command_spec* alias(const std::string& name) override {
    app_.alias(name);
    return this;
  }
  command_spec* weak_alias(const std::string& name) override {
    weak_aliases_.push_back(name);
    return this;
  }
  command_spec* suggest(const std::string& form, const std::vector<std::string>& words) override {
    suggestions_.push_back({form, words});
    return this;
  }
  command_spec* footer(const std::string& text) override {
    footer_ = text;
    return this;
  }
  command_spec* group(const std::string& heading) override {
    group_ = heading;
    return this;
  }
  command_spec* example(const std::string& arguments) override {
    examples_.push_back(arguments);
    return this;
  }
  command_spec* complete_with(completer candidates) override {
    completer_ = std::move(candidates);
    return this;
  }
  command_spec* callback(std::function<void()> on_parsed) override {
    app_.callback([this, on_parsed = std::move(on_parsed)] {
      if (!runs_callback_ || !on_parsed) return;
      has_run_callback_ = true;
      on_parsed();
    });
    return this;
  }

  /// Applies to all commands below this one too.
  void set_runs_callbacks(bool runs) {
    runs_callback_ = runs;
    for (auto& each : children_)
      each.set_runs_callbacks(runs);
  }

  /// Counts all commands below this one too.
  [[nodiscard]] bool has_run_callback() const {
    return has_run_callback_ || std::ranges::any_of(children_, &command_node::has_run_callback);
  }

  [[nodiscard]] command_info describe() const {
    command_info info;
    info.name = app_.get_name();
    info.aliases = app_.get_aliases();
    info.summary = app_.get_description();
    info.footer = footer_;
    info.group = group_;
    info.examples = examples_;
    info.suggestions = suggestions_;
    info.completer = completer_;
    info.requires_subcommand = app_.get_require_subcommand_min() > 0;
    info.keeps_remaining = app_.get_prefix_command();
    for (const auto& each : arguments_) {
      if (each.option->nonpositional()) info.options.push_back(each.describe(false));
      if (!each.option->get_positional()) continue;
      auto& argument = info.positionals.emplace_back(each.describe(true));
      if (each.option == program_) argument.is_program = argument.is_repeated = true;
      if (!each.option->nonpositional()) continue;
      auto& option = info.options.back();
      option.placeholder = argument.name;
      option.help = "The same as the argument " + argument.name;
      option.is_required = false;
      option.is_also_positional = true;
    }
    for (const auto& each : children_)
      info.subcommands.push_back(each.describe());
    return info;
  }

  [[nodiscard]] CLI::App& app() const { return app_; }

  /// CLI11 would split a word in brackets as a list, so the words after `--` bypass it.
  void take_program(const command_path& path, std::vector<std::string>& words) const {
    const auto mark = std::find(words.begin(), words.end(), "--");
    if (mark == words.end()) return;
    const auto* node = this;
    for (std::size_t level = 1; level < path.size(); ++level)
      node = node->child(path[level]->name);
    const auto& selected = *node;
    if (selected.program_ == nullptr) return;
    if (mark + 1 == words.end())
      throw usage_error(
          "troupe: " + selected.app_.get_name(),
          formatted("a {} is missing after `--`; write it there", selected.program_->get_name()));
    selected.program_->add_result(std::vector<std::string>(mark + 1, words.end()));
    words.erase(mark, words.end());
  }

  /// Adds the weak aliases whose names are still free, and `ls` for each `list`.
  void resolve_weak_aliases() {
    // An alias must not take a word that is a valid argument.
    const bool has_positionals = std::ranges::any_of(
        arguments_, [](const argument_node& each) { return each.option->get_positional(); });
    if (auto* const list = find_subcommand("list"); list != nullptr && !has_positionals)
      list->weak_alias("ls");
    for (auto& each : children_) {
      for (const auto& name : std::exchange(each.weak_aliases_, {}))
        if (child(name) == nullptr) each.alias(name);
      each.resolve_weak_aliases();
    }
  }

private:
  argument_spec* add_variable(const std::string& names, variable into,
                              const std::string& help) override {
    const auto all_names = max_wait_.names_for(app_, names, true);
    auto* const option =
        std::visit([&](auto* target) { return app_.add_option(all_names, *target, help); }, into);
    const bool is_list = std::holds_alternative<std::vector<std::string>*>(into);
    const bool is_number = !is_list && !std::holds_alternative<std::string*>(into) &&
                           !std::holds_alternative<std::optional<std::string>*>(into);
    // A positional list takes all remaining words; an option takes one each time.
    if (is_list) option->expected(1)->take_all()->allow_extra_args(option->get_positional());
    if (is_number) option->transform(without_leading_zeros);
    if (is_number) option->check(CLI::Validator{check_number_is_written, ""});
    if (std::holds_alternative<std::int64_t*>(into) ||
        std::holds_alternative<std::optional<std::int64_t>*>(into))
      option->check(CLI::Validator{check_number, ""});
    auto* const added = &arguments_.emplace_back(option);
    added->placeholder = is_number ? "N" : "TEXT";
    added->is_repeated = is_list;
    if (option->get_name(true) == "PATH")
      option->transform([added](const std::string& path) {
        return added->keeps_trailing_slash ? path : without_trailing_slash(path);
      });
    return added;
  }

  [[nodiscard]] const command_node* child(const std::string& name) const {
    for (const auto& each : children_)
      if (each.app_.check_name(name)) return &each;
    return nullptr;
  }
  [[nodiscard]] const argument_node* argument(const std::string& name) const {
    for (const auto& each : arguments_)
      if (each.option->check_name(name)) return &each;
    return nullptr;
  }

  const std::unique_ptr<CLI::App> owned_;  ///< Set in the root only, which owns all other apps.
  CLI::App& app_;
  std::list<command_node> children_;
  std::list<argument_node> arguments_;
  CLI::Option* program_ = nullptr;  ///< The argument from `add_program`, if there is one.
  completer completer_;
  max_wait_synonym max_wait_;
  bool runs_callback_ = true;
  bool has_run_callback_ = false;
  std::string footer_;
  std::string group_;
  std::vector<std::string> examples_;
  std::vector<std::string> weak_aliases_;
  std::vector<suggestion_info> suggestions_;
};

void take_help_flag(command_spec& command, bool& into) {
  static_cast<parser::command_node&>(command).app().set_help_flag();
  command.add_flag("-h,--help", into, "Print this help message and exit");
}

parser::parser(const std::string& description, const std::string& name)
    : root_(std::make_unique<command_node>(description, name)) {
  root_->require_subcommand();
}

parser::~parser() = default;

command_spec& parser::root() { return *root_; }

void parser::set_version(const std::string& text, const std::string& help) {
  root_->app().set_version_flag("--version", text, help);
}

command_info parser::describe() const {
  root_->resolve_weak_aliases();
  return root_->describe();
}

command_info parser::describe_so_far() const { return root_->describe(); }

bool parser::has_run_callback() const { return root_->has_run_callback(); }

std::vector<std::string> parser::selected() const {
  std::vector<std::string> names;
  for (auto below = root_->app().get_subcommands(); !below.empty();
       below = below.front()->get_subcommands())
    names.push_back(below.front()->get_name());
  return names;
}

parse_result parser::validate(std::vector<std::string> words) {
  root_->app().clear();
  root_->set_runs_callbacks(false);
  auto result = parse(std::move(words));
  root_->set_runs_callbacks(true);
  return result;
}

parse_result parser::parse(std::vector<std::string> words) {
  using kind = parse_result::kind;
  const auto root = describe();
  const auto line = read_typed_line(root, words);
  const auto help = [&] {
    return parse_result{kind::help, {}, command_help(find_command(root, selected()))};
  };
  const auto rejected = [&line](const usage_report& report) {
    if (line.path.size() == 1 && line.first_positional)
      return parse_result{kind::unknown_command, line.positionals.front(), report.text()};
    return parse_result{kind::invalid, report.message, report.text()};
  };
  if (line.has_misplaced_option) return rejected(explain_usage(line, {}));
  try {
    root_->take_program(line.path, words);
    std::reverse(words.begin(), words.end());  // CLI11 reads from the back.
    root_->app().parse(std::move(words));
    return {};
  } catch (const help_requested&) {
    return help();
  } catch (const CLI::CallForHelp&) {
    return help();
  } catch (const CLI::CallForVersion& request) {
    return {kind::help, {}, std::string{request.what()} + '\n'};
  } catch (const usage_error& error) {
    return rejected({error.what(), usage_guidance(line.path)});
  } catch (const CLI::ExtrasError&) {
    return rejected(explain_usage(line, {}));
  } catch (const CLI::RequiresError& error) {
    const std::string_view reason = error.what();
    return rejected(explain_usage(line, formatted("{}; add that, or leave out {}", reason,
                                                  reason.substr(0, reason.find(' ')))));
  } catch (const CLI::ExcludesError& error) {
    return rejected(explain_usage(line, formatted("{}; leave out one of them", error.what())));
  } catch (const CLI::ParseError& error) {
    return rejected(explain_usage(line, error.what()));
  }
}

}  // namespace troupe::cli
