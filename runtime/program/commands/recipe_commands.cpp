#include <troupe/commands/recipe_commands.hpp>

#include <unistd.h>

#include <algorithm>
#include <cmath>
#include <cstdlib>
#include <ostream>

#include <troupe/base/check.hpp>
#include <troupe/base/text.hpp>
#include <troupe/commands/printer.hpp>
#include <troupe/commands/values.hpp>
#include <troupe/commands/waiting.hpp>

#include "runtime/base/internal/c_locale.hpp"
#include "runtime/program/commands/invocation.hpp"

namespace troupe::cli {
namespace {

bool has_max_wait(command_spec& command) {
  try {
    return command.get_option("--max-wait") != nullptr;
  } catch (const std::invalid_argument&) {
    return false;
  }
}

std::string cell_of(const json_value& value) {
  return value.is_string() ? value.get<std::string>() : value.dump();
}

}  // namespace

std::string choose_mount(const std::vector<client::mount>& configured,
                         const client::default_component& wanted, const std::string& chosen) {
  for (const auto& mount : configured) {
    const bool is_named = chosen == mount.component || chosen == mount.path;
    if (!chosen.empty() && is_named && mount.type == wanted.type) return mount.path;
  }
  const auto found = client::find_mount(configured, wanted, "--mount");
  if (found && chosen.empty()) return *found;
  const auto candidates = client::list_components(configured, wanted.type);
  if (!found && candidates.empty())
    throw recipe_refusal{error_code::unimplemented, found.error().message};
  if (chosen.empty()) throw usage_error{found.error().message};
  throw usage_error{formatted("{} is not a mount of {}; choose one with --mount: {}", chosen,
                              wanted.type, candidates.empty() ? "none" : candidates)};
}

json_value recipe_client::call(const std::string& method, const json_value& params) {
  std::string text;
  try {
    text = params.is_null() ? "{}" : params.dump();
  } catch (const json_value::type_error&) {
    throw usage_error{"an argument is not valid UTF-8; convert it to UTF-8"};
  }
  std::optional<wait_notice> notice;
  if (this_invocation().needs_wait_notice && params.contains("wait_ms") &&
      params.at("wait_ms") != 0)
    notice.emplace(at.err, formatted("the result of `{}` from {}", method, mount_));
  return json_value::parse(at.with.call(mount_, method, text));
}

json_value recipe_client::call_for_all(const std::string& method, json_value params,
                                       const std::string& name, const std::string& key) {
  auto all = json_value::array();
  for (;;) {
    const auto results = call(method, params);
    const auto& page = results.at(name);
    all.insert(all.end(), page.begin(), page.end());
    const auto next = results.value("next", json_value(0));
    const bool has_next = next.is_string() ? !next.get<std::string>().empty() : next != 0;
    if (page.empty() && !has_next) return all;
    params["after"] = has_next ? next : page.back().at(key);
  }
}

int recipe_client::print(const json_value& results, const std::string& text) {
  at.show.record(results.dump(), text);
  return exit_ok;
}

std::string fields_text(const json_value& object) {
  table_rows rows;
  for (const auto& field : object.items())
    rows.push_back({field.key(), cell_of(field.value())});
  return aligned_table({}, rows);
}

std::string table_text(const json_value& rows, const std::vector<std::string>& columns) {
  table_rows cells;
  for (const auto& row : rows) {
    auto& line = cells.emplace_back();
    for (const auto& column : columns)
      line.push_back(column == "data" ? data_in(row) : cell_of(row.value(column, json_value(""))));
  }
  return aligned_table(columns, cells);
}

int recipe_client::print_fields(const json_value& results) {
  return print(results, fields_text(results));
}

int recipe_client::print_table(const std::string& name, const json_value& rows,
                               const std::vector<std::string>& columns) {
  return print({{name, rows}}, table_text(rows, columns));
}

int recipe_client::print_data(const json_value& message) {
  const auto data = data_in(message);
  return print(message, (::isatty(STDOUT_FILENO) != 0 ? harmless(data) : data) + "\n");
}

int recipe_client::print_value(const json_value& message, bool is_raw) {
  const auto data = data_in(message);
  return is_raw || prints_exact_bytes(data) ? print(message, data) : print_data(message);
}

recipe_commands::recipe_commands(command_host& host, const std::string& name, std::string type,
                                 const std::string& summary, const std::string& default_name)
    : command_(*host.root.add_subcommand(name, summary)), name_(name), take_(host.take),
      wanted_{default_name.empty() ? name : default_name, std::move(type)} {
  command_.require_subcommand();
  command_.add_option("--mount", *mount_, "The component or its mount, if it is not the default")
      ->not_empty();
}

void recipe_commands::add_examples(const std::vector<std::string>& examples) const {
  for (const auto& example : examples) {
    auto* const subcommand = command_.find_subcommand(example.substr(0, example.find(' ')));
    TROUPE_CHECK(subcommand != nullptr, "an example starts with a declared subcommand");
    subcommand->example(formatted("{} {}", name_, example));
  }
}

command_spec& recipe_commands::declare(const std::string& name, const std::string& summary,
                                       std::function<int(recipe_client&)> run) const {
  const job work = [wanted = wanted_, mount = mount_, run = std::move(run)](workplace& at) {
    try {
      recipe_client client{at, choose_mount(at.with.mounts(), wanted, *mount)};
      return run(client);
    } catch (const recipe_refusal& refusal) {
      at.err << "troupe: " << harmless(refusal.what()) << " (" << to_string(refusal.error) << ")\n";
      // After a timeout, the request may have taken effect.
      return refusal.error == error_code::operation_timeout ? exit_unreachable : exit_refused;
    } catch (const usage_error& mistake) {
      at.err << "troupe: " << harmless(mistake.what()) << '\n';
      return exit_usage;
    }
  };
  auto& command = *command_.add_subcommand(name, summary);
  return *command.callback([take = take_, work, &command] {
    this_invocation().needs_wait_notice = has_max_wait(command);
    take(work);
  });
}

argument_spec* add_duration(command_spec& command, const std::string& names, double& seconds,
                            const std::string& help) {
  return command.add_option(names, seconds, help)->seconds()->check([](const std::string& word) {
    constexpr double ten_years = 10.0 * 365 * 86400;
    const auto value = ::strtod_l(word.c_str(), nullptr, internal::c_locale());
    return value >= 0 && value <= ten_years ? "" : "write a duration of at most ten years";
  });
}

std::int64_t to_milliseconds(double seconds) {
  return std::max<std::int64_t>(std::llround(seconds * 1000), seconds > 0 ? 1 : 0);
}

json_value data_field(const std::optional<std::string>& argument, const workplace& at) {
  if (!argument && at.in_shell)
    throw usage_error{"the shell reads its commands from stdin; give the data as an argument"};
  const auto bytes = argument ? *argument : read_value({}, at.err);
  // Base64 has a fixed size, whereas JSON's escapes can take six bytes for one.
  return {{"data_base64", to_base64(bytes)}};
}

std::string data_in(const json_value& message) {
  if (!message.contains("data_base64")) return message.value("data", "");
  return from_base64(message.at("data_base64").get_ref<const std::string&>()).value_or("");
}

}  // namespace troupe::cli
