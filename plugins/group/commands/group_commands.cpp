/// `troupe group` (docs/groups.md).
#include <poll.h>
#include <unistd.h>

#include <array>
#include <optional>
#include <ostream>

#include <troupe/commands/process_tree.hpp>
#include <troupe/commands/recipe_commands.hpp>

namespace groups {
namespace {

namespace cli = troupe::cli;
using cli::json_value;
using cli::recipe_client;

/// The time between SIGTERM and SIGKILL.
constexpr int grace_ms = 5000;
/// `join` polls its assignment. A signal during a waiting call would close the session, and so hand
/// the partitions over while the command still works on them.
constexpr int poll_ms = 250;

struct arguments {
  std::string group, member, data, token;
  std::vector<std::string> command;
  std::optional<std::int64_t> partitions;
  std::int64_t after = 0, weight = 1, partition = 0;
  double wait_s = 0, settle_s = -1;
  bool follow = false;
};

/// Returns one field of each object, with spaces between them.
std::string words_of(const json_value& objects, const char* field) {
  std::string text;
  for (const auto& object : objects) {
    const auto& value = object.at(field);
    text +=
        (text.empty() ? "" : " ") + (value.is_string() ? value.get<std::string>() : value.dump());
  }
  return text;
}

/// Runs the command until it ends, and returns its exit code. Returns nothing if it had to be
/// stopped, because of a signal or because the assignment has changed.
std::optional<int> run_with_assignment(recipe_client& client, const arguments& given,
                                       const json_value& member, const json_value& assignment,
                                       const cli::ending_signals& signals) {
  const auto& owned = assignment.at("owned");
  cli::process_tree command{{given.command,
                             {{"TROUPE_GROUP", given.group},
                              {"TROUPE_MEMBER", given.member},
                              {"TROUPE_PARTITIONS", words_of(owned, "partition")},
                              {"TROUPE_TOKENS", words_of(owned, "token")}},
                             {STDIN_FILENO, STDOUT_FILENO, STDERR_FILENO},
                             grace_ms},
                            signals};
  cli::signal_relay relay{command, signals, 0};
  std::array watched{pollfd{command.ended(), POLLIN, 0}, pollfd{signals.told(), POLLIN, 0}};
  do {
    ::poll(watched.data(), watched.size(), poll_ms);
    if (watched[0].revents != 0 && !signals.any_waits()) return command.wait();
  } while (!signals.any_waits() &&
           client.call("assignment", member).at("etag") == assignment.at("etag"));
  relay.terminate();
  command.wait();
  return std::nullopt;
}

int join_group(recipe_client& client, const arguments& given) {
  if (client.at.in_shell)
    throw cli::usage_error{"`group join` needs a session of its own; run it outside the shell"};
  json_value member{{"group", given.group}, {"member", given.member}};
  auto request = cli::data_field(given.data, client.at);
  request.update(member);
  request.update({{"weight", given.weight}, {"wait_ms", cli::to_milliseconds(given.wait_s)}});
  const auto joined = client.call("join", request);
  if (joined.at("joined") == false) {
    throw cli::recipe_refusal{troupe::error_code::node_exists,
                              "the group " + given.group + " already has a member " + given.member +
                                  "; choose another name, or pass --wait"};
  }
  member["incarnation"] = joined.at("incarnation");
  const cli::ending_signals signals;
  while (!signals.any_waits()) {
    const auto assignment = client.call("assignment", member);
    if (!assignment.at("revoked").empty()) {
      auto release = member;
      release["grants"] = assignment.at("revoked");
      client.call("release", release);
    } else if (const auto code = run_with_assignment(client, given, member, assignment, signals)) {
      if (*code != 0) return *code;  // The end of the session marks the member as failed.
      break;
    }
  }
  client.call("leave", member);
  return cli::exit_ok;
}

std::string view_line(const json_value& view) {
  auto line = "view " + view.at("number").dump() + ": [" + words_of(view.at("members"), "member") +
              "], " + view.at("partitions").dump() + " partitions";
  for (const auto& departure : view.at("departed"))
    line += ", " + departure.value("member", "") + " " + departure.value("reason", "");
  for (const auto& member : view.at("joined"))
    line += ", " + member.get<std::string>() + " joined";
  return cli::harmless(line) + "\n";
}

int print_views(recipe_client& client, const arguments& given) {
  // Without this, a mistyped name would look like a group without views.
  if (!given.follow) client.call("describe", {{"group", given.group}});
  json_value params{
      {"group", given.group}, {"after", given.after}, {"wait_ms", given.follow ? -1 : 0}};
  for (;;) {
    const auto page = client.call("views", params);
    if (page.at("views").empty()) return cli::exit_ok;
    if (page.at("missed") != 0)
      client.at.err << "troupe: " << page.at("missed") << " earlier views are no longer kept\n";
    for (const auto& view : page.at("views"))
      client.print(view, view_line(view));
    if (client.at.show.failed()) return cli::exit_failure;
    params["after"] = page.at("views").back().at("number");
  }
}

int describe_group(recipe_client& client, const arguments& given) {
  const auto results = client.call("describe", {{"group", given.group}});
  auto fields = results;
  fields.erase("members");
  auto text = cli::fields_text(fields);
  auto rows = results.at("members");
  for (auto& row : rows)
    for (const auto* column : {"owned", "revoked"})
      row[column] = words_of(row.at(column), "partition");
  if (!rows.empty())
    text += "\n" + cli::table_text(rows, {"member", "state", "weight", "owned", "revoked", "data"});
  return client.print(results, text);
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
  return client.print(client.call("delete", {{"group", given.group}}), "");
}

void add_group_commands(cli::command_host& host) {
  const cli::recipe_commands commands{host, "group", "recipe.group",
                                      "Join groups, follow their views, and share partitions"};
  const auto add = [&](const char* name, const char* summary, auto run) {
    auto [command, given] = commands.add(name, summary, run);
    command.add_option("GROUP", given.group, "The group's name")->required();
    return cli::declared_command<arguments>{command, given};
  };
  {
    auto [command, given] = add(
        "join", "Run a command as a member, and restart it when its partitions change", join_group);
    command.add_option("MEMBER", given.member, "The member's name")->required();
    command.add_program("COMMAND", given.command, "Gets its partitions in TROUPE_PARTITIONS")
        ->required();
    command.add_option("--data", given.data, "Data for other members, such as an address");
    command.add_option("--weight", given.weight, "The relative share of the partitions")
        ->show_default();
    cli::add_duration(command, "--wait", given.wait_s, "Wait so long if the name is taken");
  }
  {
    auto [command, given] = add("views", "Print a group's views in order", print_views);
    command.add_option("--after", given.after, "Begin behind the view with this number");
    command.add_flag("--follow", given.follow, "Wait for further views");
  }
  {
    auto [command, given] =
        add("configure", "Set a group's partitions and settle period", configure_group);
    command.add_option("--partitions", given.partitions, "The number of partitions");
    cli::add_duration(command, "--settle", given.settle_s,
                      "Collect changes of the members for so long into one view");
  }
  {
    auto [command, given] = add("verify", "Exit with 0 if a token owns a partition", verify_token);
    command.add_option("PARTITION", given.partition, "The partition's number")->required();
    command.add_option("TOKEN", given.token, "The fencing token")->required();
  }
  add("describe", "Show a group's members and their partitions", describe_group);
  add("delete", "Delete a group that has no members", delete_group);
  auto [command, given] = add("remove", "Remove a member, and fence its partitions", remove_member);
  command.add_option("MEMBER", given.member, "The member's name")->required();
  commands.add("list", "List the groups", list_groups);
}

}  // namespace
}  // namespace groups

TROUPE_COMMANDS(groups::add_group_commands)
