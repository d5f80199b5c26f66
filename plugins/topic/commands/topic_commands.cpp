/// `troupe topic` (docs/topics.md).
#include <algorithm>
#include <memory>
#include <ostream>

#include <troupe/base/quantities.hpp>
#include <troupe/commands/recipe_commands.hpp>

namespace topics {
namespace {

namespace cli = troupe::cli;
using cli::json_value;
using cli::recipe_client;

constexpr std::uint64_t page_messages = 100;

struct arguments {
  std::string topic, group, dedup_id, from = "earliest", to;
  std::optional<std::string> data;
  std::optional<std::int64_t> max_messages, max_bytes, max_age_ms;
  std::uint64_t count = 0;
  double wait_s = -1;
  bool takeover = false;
};

int publish_message(recipe_client& client, const arguments& given) {
  auto params = cli::data_field(given.data, client.at);
  params.update({{"topic", given.topic}, {"dedup_id", given.dedup_id}});
  const auto results = client.call("publish", params);
  if (results.at("duplicates") != 0) client.at.err << "troupe: a duplicate; nothing was added\n";
  return client.print(results, results.at("offsets").at(0).dump() + "\n");
}

std::int64_t wait_ms(const arguments& given) {
  constexpr std::int64_t default_with_count_ms = 3000;
  if (given.wait_s >= 0) return cli::to_milliseconds(given.wait_s);
  return given.count == 0 ? -1 : default_with_count_ms;
}

/// Prints pages of `read` or `fetch`, and commits each page of a group after it was printed.
int print_messages(recipe_client& client, const arguments& given, const std::string& method,
                   json_value params) {
  params["wait_ms"] = wait_ms(given);
  for (std::uint64_t printed = 0; given.count == 0 || printed < given.count;) {
    params["max"] =
        given.count == 0 ? page_messages : std::min(page_messages, given.count - printed);
    const auto page = client.call(method, params);
    if (page.at("missed") != 0)
      client.at.err << "troupe: the retention has deleted " << page.at("missed")
                    << " unread messages\n";
    else if (page.at("messages").empty())
      break;
    for (const auto& message : page.at("messages"))
      client.print_data(message);
    if (client.at.show.failed()) return cli::exit_failure;
    printed += page.at("messages").size();
    params["offset"] = page.at("next_offset");
    if (given.group.empty()) continue;
    client.call("commit", {{"topic", given.topic},
                           {"group", given.group},
                           {"token", params.at("token")},
                           {"offset", params.at("offset")}});
  }
  return cli::exit_ok;
}

int consume_messages(recipe_client& client, const arguments& given) {
  json_value params{{"topic", given.topic}};
  const bool from_offset = given.from != "earliest" && given.from != "latest";
  if (from_offset &&
      (given.from.empty() || given.from.find_first_not_of("0123456789") != std::string::npos))
    throw cli::usage_error{"--from takes earliest, latest or an offset"};
  if (given.group.empty()) {
    if (given.takeover) throw cli::usage_error{"--takeover needs --group"};
    if (from_offset) params["offset"] = given.from;
    if (given.from == "latest") params["offset"] = client.call("stats", params).at("next_offset");
    return print_messages(client, given, "read", params);
  }
  if (from_offset) throw cli::usage_error{"move a group to an offset with `troupe topic seek`"};
  params["group"] = given.group;
  auto join = params;
  join.update({{"from", given.from}, {"takeover", given.takeover}});
  auto joined = client.call("join", join);
  if (joined.at("active") == false) {
    client.at.err << "troupe: the group has an active consumer; waiting for it to end\n";
    join["wait_ms"] = given.wait_s < 0 ? -1 : wait_ms(given);
    joined = client.call("join", join);
    if (joined.at("active") == false) return cli::exit_refused;
  }
  params["token"] = joined.at("token");
  const int code = print_messages(client, given, "fetch", params);
  client.call("leave", params);
  return code;
}

int seek_group(recipe_client& client, const arguments& given) {
  json_value params{{"topic", given.topic}, {"group", given.group}};
  if (const auto time = troupe::read_time(given.to))
    params["time_ms"] = time->ms;
  else if (given.to.find_first_of("-:T", 1) != std::string::npos)
    throw cli::usage_error{"TO", time.error().message(given.to)};
  else
    params["to"] = given.to;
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

/// A limit that the command line does not name stays as it is.
int configure_topic(recipe_client& client, const arguments& given) {
  auto params = json_value::object();
  try {
    params = client.call("stats", {{"topic", given.topic}}).at("retention");
  } catch (const cli::recipe_refusal& refusal) {
    if (refusal.error != troupe::error_code::no_node) throw;
  }
  params["topic"] = given.topic;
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

void add_topic_commands(cli::command_host& host) {
  const cli::recipe_commands commands{host, "topic", "recipe.topic",
                                      "Publish to topics, and consume them in groups"};
  const auto add = [&](const char* name, const char* summary, auto run) {
    auto [command, given] = commands.add(name, summary, run);
    command.add_option("TOPIC", given.topic, "The topic's name")->required();
    return cli::declared_command<arguments>{command, given};
  };
  {
    auto [command, given] =
        add("publish", "Append a message, and print its offset", publish_message);
    command.add_option("DATA", given.data, "The message; without it, stdin");
    command.add_option("--dedup-id", given.dedup_id, "A second publish with this id adds nothing");
  }
  {
    auto [command, given] = add("consume", "Print messages as they arrive", consume_messages);
    command.add_option("--group", given.group, "Continue at this group's cursor, and move it")
        ->check([](const std::string& word) {
          return std::string{word.empty() ? "the name is empty" : ""};
        });
    command
        .add_option("--from", given.from,
                    "earliest, latest or an offset; with --group, only for a new group")
        ->show_default();
    command.add_option("-n,--count", given.count, "End after so many messages");
    cli::add_duration(
        command, "--wait", given.wait_s,
        "End when no message arrives for so long (default: 3s with -n, otherwise never)");
    command.add_flag("--takeover", given.takeover,
                     "Fence the group's active consumer instead of waiting");
  }
  {
    auto [command, given] = add("seek", "Move a group's cursor", seek_group);
    command
        .add_option("TO", given.to,
                    "earliest, latest, an offset, or a time such as 2026-11-22T05:04:09Z")
        ->required();
    command.add_option("--group", given.group, "The group's name")->required();
  }
  {
    auto [command, given] =
        add("configure", "Set a topic's retention; 0 means the mount's limit", configure_topic);
    command.add_option("--max-messages", given.max_messages, "Keep at most so many messages");
    command.add_option("--max-bytes", given.max_bytes, "Keep at most so much, such as 64MiB")
        ->bytes();
    // Taking a user's days for seconds would delete the messages, so the unit is required.
    command.add_option("--max-age", given.max_age_ms, "Keep a message at most so long, such as 7d")
        ->duration_ms(troupe::bare_number::only_zero);
  }
  add("stats", "Show a topic's size and each group's lag", show_stats);
  add("delete", "Delete a topic with its messages and groups", delete_topic);
  auto [command, given] = add("delete-group", "Delete a group's cursor", delete_group);
  command.add_option("GROUP", given.group, "The group's name")->required();
  commands.add("list", "List the topics", list_topics);
}

}  // namespace
}  // namespace topics

TROUPE_COMMANDS(topics::add_topic_commands)
