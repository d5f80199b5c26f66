#include "rollout_target.hpp"

#include <algorithm>
#include <ostream>
#include <vector>

#include <troupe/base/text.hpp>

namespace configuration {
namespace {

namespace cli = troupe::cli;

/// Accepts every word. An optional variable could not tell an empty word from a missing option.
cli::argument_spec::validator noting_presence(bool& is_given) {
  return [&is_given](const std::string& /*word*/) {
    is_given = true;
    return std::string{};
  };
}

void keep_current(cli::recipe_client& client, const char* field, cli::json_value& params) {
  try {
    const auto status = client.call("status", {{"key", params.at("key")}});
    params[field] = status.at(field);
    // The kept part must not reach a rollout that starts meanwhile.
    if (params.at("revision") == 0) params["revision"] = status.at("staged_revision");
  } catch (const cli::recipe_refusal& refusal) {
    if (refusal.error != troupe::error_code::no_auth) throw;
    client.at.err << "troupe: warning: you may not read the key, so the rollout cannot keep its "
                  << field << "; pass both --percent and --label\n";
  }
}

}  // namespace

void add_target_options(cli::command_spec& command, target_options& options) {
  command
      .add_option("--percent", options.percent,
                  "The approximate percentage of the subscribers that get the value")
      ->check(noting_presence(options.has_percent));
  command.add_option("--label", options.label, "The subscribers with this label get the value")
      ->check(noting_presence(options.has_label));
}

int retarget_key(cli::recipe_client& client, const std::string& key, std::int64_t revision,
                 const target_options& options) {
  cli::json_value params{
      {"key", key}, {"revision", revision}, {"percent", options.percent}, {"label", options.label}};
  if (options.has_percent != options.has_label)
    keep_current(client, options.has_percent ? "label" : "percent", params);
  return client.print(client.call("retarget", params), "");
}

std::string unconfirmed_leavers(cli::recipe_client& client, const std::string& key) try {
  constexpr std::size_t max_named = 5;
  auto names =
      client.call("status", {{"key", key}}).value("left_unconfirmed", std::vector<std::string>{});
  const auto count = names.size();
  names.resize(std::min(count, max_named));
  const auto text = troupe::joined(names, ", ");
  return count > max_named ? troupe::formatted("{} and {} more", text, count - max_named) : text;
} catch (const cli::recipe_refusal& refusal) {
  if (refusal.error != troupe::error_code::no_auth) throw;
  return {};  // A promotion needs no permission to read.
}

}  // namespace configuration
