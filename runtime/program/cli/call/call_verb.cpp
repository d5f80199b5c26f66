// `troupe call`: lists and calls the methods of any recipe, from the schema that the server has.
#include <algorithm>
#include <iostream>
#include <memory>
#include <optional>
#include <ostream>

#include <troupe/base/text.hpp>
#include <troupe/commands/ending_signals.hpp>
#include <troupe/commands/values.hpp>
#include <troupe/commands/waiting.hpp>
#include <troupe/sdk/component_type.hpp>

#include "runtime/program/cli/call/call_words.hpp"
#include "runtime/program/cli/call/codec/remote_recipe.hpp"
#include "runtime/program/cli/call/json_caller.hpp"
#include "runtime/program/cli/parser.hpp"
#include "runtime/program/cli/shell/verbs.hpp"

namespace troupe::cli {
namespace {

struct call_request {
  std::string recipe, method;
  std::vector<std::string> arguments;
  value_source object;  ///< Of `--file`.
  double wait_s = 0;
  bool help = false;
};

int call_failed(workplace& at, const call_request& request, const std::string& why, int code) {
  const auto subject = request.recipe + (request.method.empty() ? "" : " " + request.method);
  at.err << "troupe: " << harmless(formatted("{}: {}", subject, why)) << '\n';
  return code;
}

/// Accepts the component's name or the mount's path.
result<client::mount> find_mount(session& with, const std::string& recipe) {
  std::vector<std::string> names;
  for (const auto& mount : with.mounts()) {
    if (mount.component == recipe || mount.path == recipe) return mount;
    names.push_back(mount.component);
  }
  const auto meant = sdk::nearest(recipe, names);
  return failure{
      "the server has no such recipe; " +
      (meant.empty() ? "`troupe call` lists them" : formatted("did you mean \"{}\"?", meant))};
}

int list_recipes(workplace& at) {
  std::vector<std::vector<std::string>> rows;
  for (const auto& mount : at.with.mounts())
    rows.push_back({mount.component, mount.type, mount.path});
  at.show.lines("recipes", {"name", "type", "mount"}, rows);
  return exit_ok;
}

int call_method(workplace& at, const call_request& request, const remote_recipe& recipe,
                const sdk::recipe_schema& schema, const sdk::json_method& method) {
  const auto json =
      params_of(method, request.arguments, static_cast<std::int64_t>(request.wait_s * 1000));
  if (!json) return call_failed(at, request, json.error().message, exit_usage);
  const auto params = schema.encode(method, *json, random_request_id());
  if (!params) return call_failed(at, request, params.error().message, exit_usage);

  // Otherwise an interrupted call would keep its place in a queue until the session times out.
  std::optional<before_ending> leave;
  if (params->wait_ms != 0) leave.emplace([&at] { at.with.native().close(); });
  std::optional<wait_notice> notice;
  if (params->wait_ms != 0)
    notice.emplace(at.err, formatted("the result of `{}` from {}", request.method, request.recipe));
  const auto answer = recipe.invoke(method, *params);
  notice.reset();
  leave.reset();
  if (!answer) {
    const std::string code{to_string(client::to_error_code(answer.error().what))};
    const bool is_in_doubt = answer.error().what == client::fault::connection_lost;
    return call_failed(at, request, formatted("{} ({})", answer.error().text, code),
                       is_in_doubt ? exit_unreachable : exit_refused);
  }
  const auto results = schema.decode(method, *answer);
  if (!results) {
    const auto& why = results.error();
    return call_failed(at, request, formatted("{} ({})", why.message, why.code),
                       why.from_recipe ? exit_refused : exit_failure);
  }
  at.show.record(*results, indented_json(*results));
  return exit_ok;
}

int run_call(const call_request& request, workplace& at) {
  if (request.recipe.empty()) return list_recipes(at);
  const auto mount = find_mount(at.with, request.recipe);
  if (!mount) return call_failed(at, request, mount.error().message, exit_usage);
  const remote_recipe recipe{at.with.native(), mount->path};
  const auto schema = recipe.schema();
  if (!schema) return call_failed(at, request, schema.error().message, exit_refused);
  if (request.method.empty()) {
    at.show.record(recipe_help_json(mount->component, *schema),
                   recipe_help(mount->component, *schema));
    return exit_ok;
  }
  const auto method = schema->find(request.method);
  if (!method) return call_failed(at, request, method.error().message, exit_usage);
  if (!request.help) return call_method(at, request, recipe, *schema, **method);
  at.show.record(method_help_json(*schema, **method), method_help(mount->component, **method));
  return exit_ok;
}

/// Returns recipes, then methods, then the keys that are not given yet.
std::vector<std::string> call_candidates(session& with, const std::vector<std::string>& given) {
  std::vector<std::string> words;
  if (given.empty()) {
    for (const auto& mount : with.mounts())
      words.push_back(mount.component);
    return words;
  }
  const auto mount = find_mount(with, given[0]);
  if (!mount) return words;
  const auto schema = remote_recipe{with.native(), mount->path}.schema();
  if (!schema) return words;
  if (given.size() == 1) {
    for (const auto& method : schema->methods())
      words.push_back(method.name);
  } else if (const auto method = schema->find(given[1])) {
    for (const auto& field : (*method)->params) {
      const auto sets_field = [&](const auto& word) { return word.starts_with(field.name + "="); };
      if (field.is_list || std::none_of(given.begin(), given.end(), sets_field))
        words.push_back(field.name + "=");
    }
  }
  return words;
}

}  // namespace

void add_call_verb(command_spec& app, const take_job& take) {
  const auto request = std::make_shared<call_request>();
  auto& command = *app.add_subcommand("call", "List the recipes and their methods, or call one");
  command.example("call");
  command.example("call queues put queue=mail data=hello");
  take_help_flag(command, request->help);
  command.add_option("RECIPE", request->recipe,
                     "The component's name or its mount (default: list the recipes)");
  command.add_option("METHOD", request->method, "The method (default: list the methods)");
  command.add_option("ARGUMENT", request->arguments, "KEY=VALUE pairs, or one JSON object");
  command
      .add_option("--file", request->object.file,
                  "Read the JSON object from this file, or - for stdin")
      ->type_name("FILE")
      ->local_path()
      ->needs(command.get_option("METHOD"))
      ->excludes(command.get_option("ARGUMENT"));
  command.add_option("--wait", request->wait_s, "How long the call may wait, such as 5s")
      ->needs(command.get_option("METHOD"))
      ->seconds()
      ->check([](const std::string& seconds) {
        constexpr double year = 365 * 86400;
        const auto value = std::stod(seconds);
        return value >= 0 && value <= year ? "" : "write a duration of at most a year";
      });
  command.footer("`call RECIPE METHOD --help` shows the parameters and results of a method.");
  command.complete_with(call_candidates);
  command.callback([request, take] {
    if (request->help && request->recipe.empty()) throw help_requested{};
    if (request->object.file) {
      const auto text = read_value(request->object, std::cerr);
      const auto start = text.find_first_not_of(" \t\r\n");
      if (start == std::string::npos || text[start] != '{')
        throw usage_error{"--file needs one JSON object, such as {\"queue\": \"mail\"}"};
      request->arguments = {text.substr(start)};
    }
    take([request](workplace& at) { return run_call(*request, at); });
  });
}

}  // namespace troupe::cli
