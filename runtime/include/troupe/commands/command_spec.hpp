/// Declares a command, its arguments and its help text. `troupe` and `troupe shell` build their
/// parsers from the same declarations, for built-in commands and for those of plugins.
#pragma once

#include <cstdint>
#include <functional>
#include <optional>
#include <stdexcept>
#include <string>
#include <variant>
#include <vector>

#include <troupe/base/quantities.hpp>
#include <troupe/base/text.hpp>

namespace troupe::cli {

class session;

/// Thrown by a command's callback when its arguments are invalid. The exit code is `exit_usage`.
class usage_error : public std::runtime_error {
public:
  explicit usage_error(const std::string& message) : std::runtime_error(message) {}
  usage_error(const std::string& where, const std::string& message)
      : std::runtime_error(formatted("{}: {}", where, message)) {}
};

/// An option, a flag or a positional argument. Each setter returns the argument, for chaining.
class argument_spec {
public:
  /// Returns the reason why a word is invalid, or an empty string.
  using validator = std::function<std::string(const std::string& word)>;

  virtual argument_spec* required(bool is_required = true) = 0;
  /// Sets the placeholder for the value in the help text.
  virtual argument_spec* type_name(const std::string& name) = 0;
  /// Shows the variable's current value as the default in the help text.
  virtual argument_spec* show_default() = 0;
  /// Takes the value from this environment variable when the argument is absent.
  virtual argument_spec* from_variable(const std::string& name) = 0;

  virtual argument_spec* check(validator is_valid) = 0;
  virtual argument_spec* one_of(const std::vector<std::string>& words) = 0;
  /// Like `one_of`, but ignores case and underscores. The variable receives the listed spelling.
  virtual argument_spec* loosely_one_of(const std::vector<std::string>& words) = 0;
  /// Rejects an empty word, such as that of an unset variable, which would pass for no argument.
  virtual argument_spec* not_empty() = 0;
  virtual argument_spec* positive() = 0;
  virtual argument_spec* between(std::int64_t min, std::int64_t max) = 0;
  /// For a `double` that counts seconds: accepts a duration (`500ms`, `1h30m`) or a bare number.
  virtual argument_spec* seconds() = 0;
  /// For an integer that counts milliseconds: accepts a duration, and rounds it up.
  virtual argument_spec* duration_ms(bare_number bare) = 0;
  /// For an integer that counts bytes: accepts a size (`64MiB`) or a bare number.
  virtual argument_spec* bytes() = 0;
  /// Lets a duration or a size be `-1`, for "no limit". Other negative values stay invalid.
  virtual argument_spec* or_unlimited() = 0;

  /// An argument must take effect or be refused. If it has no effect beside another argument, or
  /// without one, these three make that a usage error.
  virtual argument_spec* excludes(argument_spec* other) = 0;
  virtual argument_spec* needs(argument_spec* other) = 0;
  virtual argument_spec* needs_one_of(const std::vector<argument_spec*>& others) = 0;

  /// Whether the parsed command line contains this argument.
  [[nodiscard]] virtual bool given() const = 0;

  /// Rejects the option after the first word of a program that is written without `--`. Use it for
  /// a short option that the user may have meant for the program, as in `make -n`.
  virtual argument_spec* only_before_program() = 0;

  /// For a file or directory on this machine: rejects a URL, such as `s3://bucket/name`, which the
  /// system would take for a path below the directory `s3:`.
  virtual argument_spec* local_path() = 0;

protected:
  ~argument_spec() = default;
};

/// A command or subcommand. The parser owns it and everything that it returns. Variables that
/// receive values must outlive the parser: keep them in a `shared_ptr` that the callback captures.
class command_spec {
public:
  /// A vector receives one value for each occurrence of its option.
  using variable =
      std::variant<std::string*, std::optional<std::string>*, std::vector<std::string>*,
                   std::int32_t*, std::uint32_t*, std::int64_t*, std::optional<std::int64_t>*,
                   std::uint64_t*, double*>;
  /// Returns candidates for the next positional argument. The shell filters them by prefix.
  /// @param given the positional arguments that precede it.
  using completer =
      std::function<std::vector<std::string>(session& with, const std::vector<std::string>& given)>;

  /// @throws std::exception if the name is taken.
  virtual command_spec* add_subcommand(const std::string& name,
                                       const std::string& summary = {}) = 0;
  /// Returns null if there is none. A plugin can use it to extend a built-in command.
  [[nodiscard]] virtual command_spec* find_subcommand(const std::string& name) = 0;
  [[nodiscard]] virtual std::vector<std::string> subcommand_names() const = 0;
  /// Requires a subcommand, and accepts this command's options after the subcommand's name.
  virtual command_spec* require_subcommand() = 0;

  /// @param names `-n,--count` for an option, `PATH` for a positional argument, or `-f,FILE` for an
  /// argument that can be written in both ways.
  template <class T>
  argument_spec* add_option(const std::string& names, T& into, const std::string& help = {}) {
    return add_variable(names, &into, help);
  }
  virtual argument_spec* add_flag(const std::string& names, bool& into,
                                  const std::string& help = {}) = 0;
  virtual argument_spec* add_flag_callback(const std::string& names, std::function<void()> on_flag,
                                           const std::string& help) = 0;
  /// Declares a program to run: `into` receives the words after `--` unchanged.
  virtual argument_spec* add_program(const std::string& name, std::vector<std::string>& into,
                                     const std::string& help) = 0;
  /// @throws std::exception if no such argument is declared.
  [[nodiscard]] virtual argument_spec* get_option(const std::string& name) = 0;

  /// Leaves all words after the command's name unparsed; `remaining` returns them.
  virtual command_spec* keep_remaining() = 0;
  [[nodiscard]] virtual std::vector<std::string> remaining() const = 0;

  virtual command_spec* alias(const std::string& name) = 0;
  /// Sets text that follows the arguments in the help.
  virtual command_spec* footer(const std::string& text) = 0;
  /// Lists a top-level command under this heading in `troupe --help`. The default is "Recipes".
  virtual command_spec* group(const std::string& heading) = 0;
  /// Adds an example to the help: the words after `troupe`, quoted as for a POSIX shell, such as
  /// `queue put mail 'hello world'`. Every command needs one, unless it requires a subcommand: then
  /// its help shows the examples of its subcommands.
  virtual command_spec* example(const std::string& arguments) = 0;
  virtual command_spec* complete_with(completer candidates) = 0;
  /// Sets the function that runs after a command line has selected this command.
  virtual command_spec* callback(std::function<void()> on_parsed) = 0;

  /// Adds an alias that yields to another command of that name, whichever is declared first.
  virtual command_spec* weak_alias(const std::string& name) = 0;
  /// Declares what other tools call a subcommand or an option. The words stay usage errors, whose
  /// message suggests `form`. Common synonyms, such as `rm` for `delete`, need no declaration.
  ///
  ///     queue.suggest("put", {"push", "send"});
  ///     queue.suggest("take --wait DURATION", {"--block", "blpop"});
  ///
  /// @param form the words after this command's name: subcommands, and then any options.
  /// @param words verbs, options, or phrases that start a command line, such as `kv put`.
  virtual command_spec* suggest(const std::string& form, const std::vector<std::string>& words) = 0;

protected:
  ~command_spec() = default;

private:
  virtual argument_spec* add_variable(const std::string& names, variable into,
                                      const std::string& help) = 0;
};

}  // namespace troupe::cli
