/// `troupe group` (docs/recipes/groups.md).
#include <algorithm>
#include <map>
#include <optional>
#include <ostream>
#include <vector>

#include <troupe/base/text.hpp>
#include <troupe/commands/lifecycle.hpp>
#include <troupe/commands/name_completion.hpp>
#include <troupe/commands/name_hints.hpp>
#include <troupe/commands/recipe_commands.hpp>
#include <troupe/commands/values.hpp>
#include <troupe/commands/waiting.hpp>

namespace groups {
namespace {

namespace cli = troupe::cli;
using cli::json_value;
using cli::recipe_client;

/// `join` polls its assignment. A signal during a waiting call would close the session, and so hand
/// the partitions over while the command still works on them.
constexpr troupe::milliseconds poll_interval{250};

struct arguments {
  std::string group, member, token, key;
  cli::value_source data;
  std::vector<std::string> command;
  std::optional<std::int64_t> partitions;
  std::int64_t after = 0, weight = 1, partition = 0;
  double wait_s = 0, settle_s = -1, max_outage_s = cli::unlimited_outage;
  bool follow = false, rejoin = false, with_states = false;
};

/// Returns one field of each object, with spaces between them.
std::string words_of(const json_value& objects, const char* field) {
  return troupe::joined(objects, " ", [field](const json_value& object) {
    const auto& value = object.at(field);
    return value.is_string() ? value.get<std::string>() : value.dump();
  });
}

/// Runs the command until it ends, and returns its exit code. Returns nothing if it had to be
/// stopped: after a second signal, a change of the assignment, or the loss of the session.
std::optional<int> run_with_assignment(cli::lifecycle& life, const arguments& given,
                                       const json_value& member, const json_value& assignment,
                                       std::ostream& err) {
  const auto& owned = assignment.at("owned");
  // Without the membership, other members may own the partitions already.
  cli::supervised_command command{
      life,
      {.words = given.command,
       .variables = {{"TROUPE_GROUP", given.group},
                     {"TROUPE_MEMBER", given.member},
                     {"TROUPE_PARTITIONS", words_of(owned, "partition")},
                     {"TROUPE_TOKENS", words_of(owned, "token")}},
       .kills_at_once = true}};
  while (!command.ends_within(poll_interval)) {
    const auto latest = life.try_call("assignment", member);
    if (!life.sessions().has_session()) {
      err << "troupe: killing the command, because the session is lost and other members may get "
             "its partitions; check the servers with `troupe doctor`\n";
      return std::nullopt;
    }
    if (!latest || latest->at("etag") == assignment.at("etag") || life.is_draining()) continue;
    command.stop();
    break;
  }
  return command.wait();
}

/// Works as a member, and returns the exit code. Returns nothing if the session is lost.
std::optional<int> serve_group(cli::lifecycle& life, const arguments& given,
                               const json_value& member, std::ostream& err) {
  std::optional<int> code;
  while (!code && !life.is_draining() && life.sessions().has_session()) {
    const auto assignment = life.try_call("assignment", member);
    if (!assignment) continue;
    if (assignment->at("revoked").empty()) {
      code = run_with_assignment(life, given, member, *assignment, err);
    } else {
      auto release = member;
      release["grants"] = assignment->at("revoked");
      life.try_call("release", release);
    }
  }
  if (life.is_draining()) code = cli::exit_ok;
  if (code && *code != cli::exit_ok)
    err << "troupe: the command " << cli::harmless(given.command.front())
        << " has ended with exit code " << *code << ", so the member " << given.member
        << " counts as failed; see the command's output\n";
  // Without `leave`, the end of the session marks the member as failed.
  if (code == cli::exit_ok && life.sessions().has_session()) life.try_call("leave", member);
  return code;
}

int join_group(recipe_client& client, const arguments& given) {
  if (client.at.in_shell)
    throw cli::usage_error{"`group join` needs a session of its own; run it outside the shell"};
  json_value member{{"group", given.group}, {"member", given.member}};
  auto request = cli::data_field(cli::read_optional_value(given.data, client.at.err), client.at);
  request.update(member);
  request.update({{"weight", given.weight}, {"wait_ms", cli::to_milliseconds(given.wait_s)}});
  cli::lifecycle life{client,
                      {.max_outage_s = given.rejoin ? given.max_outage_s : 0,
                       .drain = "the member leaves when its command has ended",
                       .sigterm_delay = troupe::milliseconds{0}}};
  while (life.keep_going()) {
    // A lost session keeps the member's name until it expires.
    if (life.sessions().session_number() > 1) request["wait_ms"] = -1;
    std::optional<cli::wait_notice> notice;
    if (life.sessions().session_number() <= 1)
      notice.emplace(client.at.err, troupe::formatted("the other member {} to leave the group {}",
                                                      given.member, given.group));
    const auto joined = life.wait("join", request);
    notice.reset();
    if (!joined) continue;
    if (joined->at("joined") == false) {
      throw cli::recipe_refusal{troupe::error_code::node_exists,
                                troupe::formatted("the group {} already has a member {}; choose "
                                                  "another name, or wait longer with --wait",
                                                  given.group, given.member)};
    }
    if (member.contains("incarnation"))
      client.at.err << "troupe: the member " << given.member << " has rejoined the group "
                    << given.group << ", and starts its command again\n";
    member["incarnation"] = joined->at("incarnation");
    if (const auto code = serve_group(life, given, member, client.at.err)) return *code;
  }
  return cli::exit_ok;
}

std::string view_line(const json_value& view) {
  auto line =
      troupe::formatted("view {}: [{}], {} partitions", view.at("number").dump(),
                        words_of(view.at("members"), "member"), view.at("partitions").dump());
  for (const auto& departure : view.at("departed"))
    line +=
        troupe::formatted(", {} {}", departure.value("member", ""), departure.value("reason", ""));
  for (const auto& member : view.at("joined"))
    line += troupe::formatted(", {} joined", member.get<std::string>());
  return cli::harmless(line) + "\n";
}

int print_views(recipe_client& client, const arguments& given) {
  // Without this, a mistyped name would look like a group without views.
  if (!given.follow) client.call("describe", {{"group", given.group}});
  json_value params{
      {"group", given.group}, {"after", given.after}, {"wait_ms", given.follow ? -1 : 0}};
  cli::reconnector sessions{client.at, given.follow ? given.max_outage_s : 0};
  for (;;) {
    const auto page = sessions.call(client.mount(), "views", params);
    if (page.at("views").empty()) return cli::exit_ok;
    if (page.value("restored", false))
      client.at.err << "troupe: a restore has lost the view " << params.at("after")
                    << " of the group " << given.group << "; the restored members follow\n";
    else if (page.at("missed") != 0)
      client.at.err << "troupe: " << page.at("missed")
                    << (page.at("missed") == 1 ? " earlier view is" : " earlier views are")
                    << " no longer kept; raise the server option max_views to keep more\n";
    for (const auto& view : page.at("views"))
      client.print(view, view_line(view));
    if (client.at.show.failed()) return cli::exit_failure;
    params["after"] = page.at("views").back().at("number");
  }
}

std::string trouble_lines(const json_value& member) {
  const auto name = member.at("member").get<std::string>();
  std::string lines;
  for (const auto& other : member.value("unreachable", json_value::array()))
    lines +=
        cli::harmless(troupe::formatted("{} cannot reach {}", name, other.get<std::string>())) +
        "\n";
  for (const auto& key : member.value("stuck_keys", json_value::array()))
    lines += cli::harmless(
                 troupe::formatted("{} cannot stop the entity {}", name, key.get<std::string>())) +
             "\n";
  return lines;
}

int describe_group(recipe_client& client, const arguments& given) {
  const auto results = client.call("describe", {{"group", given.group}});
  auto fields = results;
  fields.erase("members");
  if (!fields.value("durable", false) && fields.value("states", 0) == 0) {
    fields.erase("durable");
    fields.erase("states");
  }
  auto rows = results.at("members");
  std::vector<std::string> columns{"member", "state", "weight", "owned", "revoked", "data"};
  const auto has_entities = [](const json_value& row) { return row.value("entities", 0U) > 0; };
  if (fields.contains("durable") || std::any_of(rows.begin(), rows.end(), has_entities))
    columns.emplace_back("entities");
  std::string troubles;
  for (auto& row : rows) {
    for (const auto* column : {"owned", "revoked"})
      row[column] = words_of(row.at(column), "partition");
    if (row.value("leaving", false) && row.at("state") == "alive") row["state"] = "leaving";
    troubles += trouble_lines(row);
  }
  auto text = cli::fields_text(fields);
  if (!rows.empty()) text += "\n" + cli::table_text(rows, columns);
  return client.print(results, troubles.empty() ? text : text + "\n" + troubles);
}

std::string key_in(const json_value& state) {
  if (!state.contains("key_base64")) return state.value("key", "");
  return troupe::from_base64(state.at("key_base64").get<std::string>()).value_or("");
}

int list_states(recipe_client& client, const arguments& given) {
  // `call_for_all` would pass the last key as a cursor, but these pages are not ordered by key.
  auto states = json_value::array();
  json_value params{{"group", given.group}};
  do {
    const auto page = client.call("list_states", params);
    states.insert(states.end(), page.at("states").begin(), page.at("states").end());
    params["after"] = page.at("next");
  } while (!params.value("after", "").empty());
  std::multimap<std::string, const json_value*> by_key;
  for (const auto& state : states)
    by_key.emplace(key_in(state), &state);
  auto rows = json_value::array();
  for (const auto& [key, state] : by_key) {
    const auto wake_in_ms = state->at("wake_in_ms").get<std::int64_t>();
    rows.push_back({{"key", key},
                    {"bytes", state->at("bytes")},
                    {"wake_in_ms", wake_in_ms < 0 ? "-" : std::to_string(wake_in_ms)},
                    {"firings", state->at("firings")}});
  }
  // The key comes last, so that a long one pads no other row.
  return client.print({{"states", states}},
                      cli::table_text(rows, {"bytes", "wake_in_ms", "firings", "key"}));
}

json_value key_params(const arguments& given) {
  return {{"group", given.group}, {"key_base64", troupe::to_base64(given.key)}};
}

int show_state(recipe_client& client, const arguments& given) {
  const auto results = client.call("load_state", key_params(given));
  if (results.at("version") == "0")
    throw cli::recipe_refusal{
        troupe::error_code::no_node,
        troupe::formatted("the group {} stores nothing for this key; see `troupe group states {}`",
                          given.group, given.group)};
  json_value message{{"version", results.at("version")}, {"alarm", results.at("alarm")}};
  for (const std::string suffix : {"", "_base64"})
    if (results.contains("state" + suffix)) message["data" + suffix] = results.at("state" + suffix);
  return client.print_data(message);
}

int delete_state(recipe_client& client, const arguments& given) {
  return client.print(client.call("delete_state", key_params(given)), "");
}

int drop_message(recipe_client& client, const arguments& given) {
  return client.print(client.call("drop_message", key_params(given)), "");
}

int configure_group(recipe_client& client, const arguments& given) {
  json_value params{{"group", given.group}};
  if (given.partitions && *given.partitions < 0)
    throw cli::usage_error{"--partitions cannot be negative"};
  if (given.partitions) params["partitions"] = *given.partitions;
  if (given.settle_s >= 0) params["settle_ms"] = cli::to_milliseconds(given.settle_s);
  return client.print(client.call("configure", params), "");
}

int verify_token(recipe_client& client, const arguments& given) {
  const json_value params{
      {"group", given.group}, {"partition", given.partition}, {"token", given.token}};
  return client.print(client.call("verify", params), "");
}

std::vector<std::string> known_groups(recipe_client& client) {
  return cli::listed_names(client, "list", "groups", "group");
}

int list_groups(recipe_client& client, const arguments& /*given*/) {
  return client.print_table(
      "groups", client.call_for_all("list", {}, "groups", "group"),
      {"group", "view", "size", "excluded", "partitions", "revoked", "unowned"});
}

int remove_member(recipe_client& client, const arguments& given) {
  return client.print(client.call("remove", {{"group", given.group}, {"member", given.member}}),
                      "");
}

int delete_group(recipe_client& client, const arguments& given) {
  const json_value params{{"group", given.group}, {"with_states", given.with_states}};
  return client.print(client.call("delete", params), "");
}

void add_suggestions_and_completion(cli::command_spec& root) {
  auto& group = *root.find_subcommand("group");
  cli::complete_names(group, {"groups", "recipe.group"}, {{"list", "groups", "group"}});
  group.suggest("join", {"add", "register"});
  group.suggest("configure", {"create", "scale"});
  group.suggest("remove", {"leave", "kick", "evict"});
  group.suggest("show", {"members"});
  group.suggest("views --follow", {"watch"});
}

void add_group_commands(cli::command_host& host) {
  const cli::recipe_commands commands{host, "group", "recipe.group",
                                      "Join groups, follow their views, and share partitions",
                                      "groups"};
  const auto add = [&](const char* name, const char* summary, auto run) {
    auto [command, given] =
        cli::add_with_hint(commands, name, summary, run, &arguments::group, known_groups);
    command.add_option("GROUP", given.group, "The group's name")->required();
    return cli::declared_command<arguments>{command, given};
  };
  {
    auto [command, given] = add(
        "join", "Run a command as a member, and restart it when its partitions change", join_group);
    command.add_option("MEMBER", given.member, "The member's name")->required();
    command
        .add_program("COMMAND", given.command,
                     "The command to run; TROUPE_PARTITIONS lists its partitions")
        ->required();
    cli::add_value(command, "--data", given.data, "Data for other members, such as an address");
    command.add_option("--weight", given.weight, "The member's relative share of the partitions")
        ->show_default();
    cli::add_duration(command, "--wait", given.wait_s, "How long to wait if the name is taken");
    command.add_flag("--rejoin", given.rejoin,
                     "After a lost session, join again instead of exiting");
    cli::add_max_outage(command, given.max_outage_s)->needs(command.get_option("--rejoin"));
    command.example("group join crawlers crawler-1 --rejoin -- ./crawl.sh");
  }
  {
    auto [command, given] = add("views", "Print a group's retained views", print_views);
    command.add_option("--after", given.after, "Start after the view with this number");
    command.add_flag("--follow", given.follow, "Wait for further views");
    cli::add_max_outage(command, given.max_outage_s)->needs(command.get_option("--follow"));
    command.example("group views crawlers --follow");
  }
  {
    auto [command, given] =
        add("configure", "Set a group's partitions and settle period", configure_group);
    command.add_option("--partitions", given.partitions, "The number of partitions");
    cli::add_duration(command, "--settle", given.settle_s,
                      "Combine the joins and departures within this time into one view");
  }
  {
    auto [command, given] =
        add("verify", "Check that a fencing token is current for a partition; exit with 0 if it is",
            verify_token);
    command.add_option("PARTITION", given.partition, "The partition's number")->required();
    command.add_option("TOKEN", given.token, "The fencing token")->required();
  }
  add("show", "Show a group's members and their partitions", describe_group)
      .command.alias("describe");
  {
    auto [command, given] = add("delete", "Delete a group that has no members", delete_group);
    command.add_flag("--with-states", given.with_states,
                     "Also delete the states, alarms and messages of its entities");
  }
  add("states", "List the keys of entities that have a stored state or an alarm", list_states);
  {
    auto [command, given] = add("state", "Print an entity's stored state", show_state);
    command.add_option("KEY", given.key, "The entity's key")->required();
  }
  {
    auto [command, given] =
        add("delete-state", "Delete an entity's stored state and its alarm", delete_state);
    command
        .add_option("KEY", given.key,
                    "The key. A live entity keeps its value until its next save fails")
        ->required();
  }
  {
    auto [command, given] =
        add("drop-message", "Drop the first message that waits for an entity", drop_message);
    command.add_option("KEY", given.key, "The receiver's key")->required();
  }
  auto [command, given] = add("remove", "Remove a member, and fence its partitions", remove_member);
  command.add_option("MEMBER", given.member, "The member's name")->required();
  commands.add("list", "List the groups", list_groups);
  commands.add_examples({"configure crawlers --partitions 12", "verify crawlers 3 4294967301",
                         "show crawlers", "delete crawlers", "remove crawlers crawler-1", "list",
                         "states accounts", "state accounts account-9",
                         "delete-state accounts account-9", "drop-message accounts account-9"});
  add_suggestions_and_completion(host.root);
}

}  // namespace
}  // namespace groups

TROUPE_COMMANDS(groups::add_group_commands)
