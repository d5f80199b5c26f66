/// Shell commands for a recipe, as calls in JSON.
///
///     struct arguments { std::string queue; };
///     int show_stats(recipe_client& client, const arguments& given) {
///       return client.print_fields(client.call("stats", {{"queue", given.queue}}));
///     }
///
///     const recipe_commands queue{host, "queue", "recipe.queue", "Work queues", "queues"};
///     auto [command, given] = queue.add("show", "Count the messages", show_stats);
///     command.add_option("QUEUE", given.queue)->required();
///     command.example("queue show mail");
#pragma once

#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include <nlohmann/json.hpp>

#include <troupe/client/find_mount.hpp>
#include <troupe/client/session.hpp>
#include <troupe/commands/plugin.hpp>

namespace troupe::cli {

using json_value = nlohmann::ordered_json;

/// One mounted recipe, while a command runs.
class recipe_client {
public:
  recipe_client(workplace& place, std::string mount) : at(place), mount_(std::move(mount)) {}

  /// @throws recipe_refusal, which ends the command with its message and `exit_refused`.
  json_value call(const std::string& method, const json_value& params);
  /// Calls a method page by page, with each result's `next` as `after`, and returns all elements of
  /// the list `name`. Without a `next`, `after` is the field `key` of the last element,
  /// and an empty page is the end.
  json_value call_for_all(const std::string& method, json_value params, const std::string& name,
                          const std::string& key);

  // These print JSON with `--json`, and return `exit_ok`.
  int print(const json_value& results, const std::string& text);
  /// Prints one line for each field.
  int print_fields(const json_value& results);
  /// Prints some fields of a list of objects. The JSON form has all fields, under `name`.
  int print_table(const std::string& name, const json_value& rows,
                  const std::vector<std::string>& columns);
  /// Prints the field `data` and a line break. Only a terminal gets control characters escaped.
  int print_data(const json_value& message);
  /// Like `print_data`, for a command's only output. It adds no line break if `is_raw`, or if
  /// binary data goes to a file or a pipe.
  int print_value(const json_value& message, bool is_raw);

  [[nodiscard]] const std::string& mount() const { return mount_; }

  workplace& at;

private:
  const std::string mount_;
};

/// A subcommand, and the variables for its arguments. The parser owns both.
template <class Arguments>
struct declared_command {
  command_spec& command;
  Arguments& given;
};

/// Returns the mount of the component that `chosen` names by its name or its mount. If `chosen` is
/// empty, returns the result of `client::find_mount`.
/// @throws recipe_refusal if the server lacks the recipe, and usage_error for any other failure.
[[nodiscard]] std::string choose_mount(const std::vector<client::mount>& configured,
                                       const client::default_component& wanted,
                                       const std::string& chosen);

/// A command with one subcommand for each task, and the option `--mount`.
class recipe_commands {
public:
  /// @param type of the component, such as "recipe.queue".
  /// @param default_name of the component, such as "queues". If it is empty, `name` is used.
  recipe_commands(command_host& host, const std::string& name, std::string type,
                  const std::string& summary, const std::string& default_name = {});

  /// Declares a subcommand. The caller adds its arguments to the result.
  template <class Arguments>
  // NOLINTNEXTLINE(modernize-use-nodiscard): a subcommand may have no arguments.
  declared_command<Arguments> add(const std::string& name, const std::string& summary,
                                  int (*run)(recipe_client&, const Arguments&)) const {
    const auto given = std::make_shared<Arguments>();
    return {
        declare(name, summary, [run, given](recipe_client& client) { return run(client, *given); }),
        *given};
  }

  /// Gives subcommands their examples. Each text starts with the name of a declared subcommand.
  void add_examples(const std::vector<std::string>& examples) const;

private:
  [[nodiscard]] command_spec& declare(const std::string& name, const std::string& summary,
                                      std::function<int(recipe_client&)> run) const;

  command_spec& command_;
  const std::string name_;
  const take_job take_;
  const client::default_component wanted_;
  const std::shared_ptr<std::string> mount_ = std::make_shared<std::string>();
};

/// The texts of `print_fields` and `print_table`.
[[nodiscard]] std::string fields_text(const json_value& object);
[[nodiscard]] std::string table_text(const json_value& rows,
                                     const std::vector<std::string>& columns);

/// Declares an option that takes a duration of at most ten years, such as `500ms` or `1h30m`.
argument_spec* add_duration(command_spec& command, const std::string& names, double& seconds,
                            const std::string& help);
/// Only zero gives zero.
[[nodiscard]] std::int64_t to_milliseconds(double seconds);

/// Returns an object with the field `data` or `data_base64`. The bytes are `argument`, or stdin if
/// that is missing.
/// @throws usage_error in the shell, if the argument is missing.
[[nodiscard]] json_value data_field(const std::optional<std::string>& argument,
                                    const workplace& at);
/// Returns the bytes in the field `data` or `data_base64` of an object.
[[nodiscard]] std::string data_in(const json_value& message);

}  // namespace troupe::cli
