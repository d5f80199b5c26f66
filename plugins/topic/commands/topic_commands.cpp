/// `troupe topic` (docs/recipes/topics.md).
#include <algorithm>
#include <memory>
#include <ostream>
#include <span>

#include <troupe/base/quantities.hpp>
#include <troupe/base/text.hpp>
#include <troupe/base/text_hash.hpp>
#include <troupe/commands/name_completion.hpp>
#include <troupe/commands/name_hints.hpp>
#include <troupe/commands/recipe_commands.hpp>
#include <troupe/commands/values.hpp>

#include "commands/topic_consumer.hpp"

namespace topics {
namespace {

namespace cli = troupe::cli;
using cli::json_value;
using cli::recipe_client;

struct arguments {
  std::string topic, group, dedup_id, to;
  cli::value_source data;
  std::optional<std::int64_t> max_messages, max_bytes, max_age_ms;
  bool create = false;
};

/// A line's id includes its hash, so that another line at the same position is no duplicate.
std::string dedup_id_of(const arguments& given, const cli::input_message& input) {
  if (given.dedup_id.empty() || input.line == 0) return given.dedup_id;
  return cli::id_of_line(given.dedup_id, input.line) + "-" + troupe::text_hash(input.data);
}

void publish_batch(recipe_client& client, const arguments& given,
                   std::span<const cli::input_message> batch) {
  auto messages = json_value::array();
  for (const auto& input : batch) {
    messages.push_back(cli::data_field(input.data, client.at));
    messages.back()["dedup_id"] = dedup_id_of(given, input);
  }
  auto params = batch.size() == 1 ? messages.front() : json_value::object({{"messages", messages}});
  params["topic"] = given.topic;
  const auto results = client.call("publish", params);
  const auto offsets = results.at("offsets").get<std::vector<std::int64_t>>();
  for (const auto offset : offsets) {
    // The server only counts the duplicates. They have the lowest offsets.
    const bool is_duplicate = std::ranges::count_if(offsets, [&](std::int64_t other) {
                                return other < offset;
                              }) < results.at("duplicates").get<std::ptrdiff_t>();
    if (is_duplicate)
      client.at.err << "troupe: the message is a duplicate: its --dedup-id was already used, so "
                       "nothing was added\n";
    client.print({{"offsets", json_value::array({offset})}, {"duplicates", is_duplicate ? 1 : 0}},
                 std::to_string(offset) + "\n");
  }
}

int publish_messages(recipe_client& client, const arguments& given) {
  cli::send_batches(given.data, client.at.err,
                    [&](auto batch) { publish_batch(client, given, batch); });
  return cli::exit_ok;
}

int seek_group(recipe_client& client, const arguments& given) {
  json_value params{{"topic", given.topic}, {"group", given.group}};
  if (const auto time = troupe::read_time(given.to))
    params["time_ms"] = time->ms;
  else if (given.to.find_first_of("-:T", 1) != std::string::npos)
    throw cli::usage_error{"TO", time.error().message(given.to)};
  else
    params["to"] = given.to;
  if (given.create) params["create"] = true;
  return client.print_fields(client.call("seek", params));
}

int show_stats(recipe_client& client, const arguments& given) {
  const auto results = client.call("stats", {{"topic", given.topic}});
  auto fields = results;
  fields.update(results.at("retention"));
  fields.erase("retention");
  fields.erase("groups");
  const auto& groups = results.at("groups");
  return client.print(results, cli::fields_text(fields) +
                                   (groups.empty()
                                        ? ""
                                        : "\n" + cli::table_text(groups, {"group", "offset", "lag",
                                                                          "missed", "consumer"})));
}

/// The method `configure` creates a missing topic, so a mistyped name would pass unnoticed.
void require_topic(recipe_client& client, const std::string& topic) {
  try {
    client.call("stats", {{"topic", topic}});
  } catch (const cli::recipe_refusal& refusal) {
    // A caller may be allowed to configure a topic that it cannot read.
    if (refusal.error == troupe::error_code::no_auth) return;
    if (refusal.error != troupe::error_code::no_node) throw;
    throw cli::recipe_refusal{refusal.error,
                              troupe::formatted("{}, and --create adds one", refusal.what())};
  }
}

int configure_topic(recipe_client& client, const arguments& given) {
  if (!given.create) require_topic(client, given.topic);
  json_value params{{"topic", given.topic}};
  if (given.max_messages) params["max_messages"] = *given.max_messages;
  if (given.max_bytes) params["max_bytes"] = *given.max_bytes;
  if (given.max_age_ms) params["max_age_ms"] = *given.max_age_ms;
  return client.print(client.call("configure", params), "");
}

int list_topics(recipe_client& client, const arguments& /*given*/) {
  return client.print_table("topics", client.call_for_all("list", {}, "topics", "topic"),
                            {"topic", "messages", "bytes", "first_offset", "next_offset"});
}

int delete_topic(recipe_client& client, const arguments& given) {
  return client.print(client.call("delete", {{"topic", given.topic}}), "");
}

int delete_group(recipe_client& client, const arguments& given) {
  return client.print(client.call("delete_group", {{"topic", given.topic}, {"group", given.group}}),
                      "");
}

void add_suggestions_and_completion(cli::command_spec& root) {
  auto& topic = *root.find_subcommand("topic");
  cli::complete_names(topic, {"topics", "recipe.topic"}, {{"list", "topics", "topic"}});
  topic.suggest("publish", {"put", "push", "send", "produce", "pub", "event", "xadd"});
  topic.suggest("consume",
                {"tail", "subscribe", "sub", "read", "follow", "watch", "listen", "xread"});
  topic.suggest("consume --from earliest", {"--from-beginning"});
  topic.suggest("configure", {"create", "alter", "xtrim"});
  topic.suggest("seek", {"rewind", "reset", "reset-offsets"});
  topic.suggest("show", {"lag", "groups", "xlen", "xinfo"});
}

void add_topic_commands(cli::command_host& host) {
  const cli::recipe_commands commands{host, "topic", "recipe.topic",
                                      "Publish to topics, and consume them in groups", "topics"};
  const auto add = [&](const char* name, const char* summary, auto run) {
    auto [command, given] =
        cli::add_with_hint(commands, name, summary, run, &arguments::topic, known_topics);
    command.add_option("TOPIC", given.topic, "The topic's name")->required();
    return cli::declared_command<arguments>{command, given};
  };
  {
    auto [command, given] =
        add("publish", "Append a message, and print its offset", publish_messages);
    cli::add_messages(command, "DATA", given.data, "The message (default: read from stdin)");
    auto* const dedup_id = command.add_option(
        "--dedup-id", given.dedup_id,
        "Add nothing if the topic stored a message with this id within the mount's dedup_window");
    dedup_id->not_empty();
  }
  add_consume_command(commands);
  {
    auto [command, given] = add("seek", "Move a group's cursor", seek_group);
    command
        .add_option(
            "TO", given.to,
            "The new position: earliest, latest, an offset, or a time such as 2026-11-22T05:04:09Z")
        ->required();
    command.add_option("--group", given.group, "The group's name")->required();
    command.add_flag("--create", given.create, "Create the group if it does not exist");
  }
  {
    auto [command, given] =
        add("configure", "Set a topic's retention; 0 means the mount's limit", configure_topic);
    command.add_option("--max-messages", given.max_messages,
                       "The maximum number of messages to keep");
    command
        .add_option("--max-bytes", given.max_bytes,
                    "The maximum size of the kept messages, such as 64MiB")
        ->bytes();
    // Taking a user's days for seconds would delete the messages, so the unit is required.
    command
        .add_option("--max-age", given.max_age_ms, "The maximum age of a kept message, such as 7d")
        ->duration_ms(troupe::bare_number::only_zero);
    command.add_flag("--create", given.create, "Create the topic if it does not exist");
  }
  add("show", "Show a topic's size and each group's lag", show_stats).command.alias("stats");
  add("delete", "Delete a topic with its messages and groups", delete_topic);
  auto [command, given] = add("delete-group", "Delete a group's cursor", delete_group);
  command.add_option("GROUP", given.group, "The group's name")->required();
  commands.add("list", "List the topics", list_topics);
  commands.add_examples({"publish orders 'order 17'", "seek orders earliest --group billing",
                         "configure orders --max-age 7d", "show orders", "delete orders",
                         "delete-group orders billing", "list"});
  add_suggestions_and_completion(host.root);
}

}  // namespace
}  // namespace topics

TROUPE_COMMANDS(topics::add_topic_commands)
