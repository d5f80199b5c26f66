// The commands `member` and `reconfig`.
#include <unistd.h>

#include <algorithm>
#include <chrono>
#include <map>
#include <memory>
#include <ostream>
#include <sstream>
#include <string>
#include <utility>
#include <vector>

#include <troupe/base/membership.hpp>
#include <troupe/base/text.hpp>
#include <troupe/client/blocking_session.hpp>
#include <troupe/commands/waiting.hpp>

#include "runtime/program/cli/doctor/documents.hpp"
#include "runtime/program/cli/shell/printer.hpp"
#include "runtime/program/cli/shell/verbs.hpp"

namespace troupe::cli {
namespace {

using member_row = std::vector<std::string>;
enum member_column : std::uint8_t { id_column, role_column, state_column, lag_column };

/// Ends a command with `exit_refused`.
struct member_error {
  std::string message;
};

struct member_arguments {
  std::uint32_t id = 0;
  std::string address;
  std::string client_address;
  double wait_s = 60;
};

std::string ask_leader(workplace& at, const member_request& request) {
  const auto result = at.with.write(to_operation(request)).front();
  if (result.error == error_code::ok) return result.path;
  const auto reason = at.with.why_refused();
  throw member_error{reason.empty() ? formatted("the request failed ({}); run `troupe doctor`",
                                                to_string(result.error))
                                    : reason};
}

member_row split_words(const std::string& line) {
  member_row words;
  std::istringstream in{line};
  for (std::string word; in >> word;)
    words.push_back(word == "-" ? "" : word);
  return words;
}

/// Returns the leader's view of the members, one row per member.
std::vector<member_row> member_rows(workplace& at) {
  std::istringstream report{ask_leader(at, {})};
  std::vector<member_row> rows;
  std::string line;
  std::getline(report, line);
  while (std::getline(report, line))
    rows.push_back(split_words(line));
  return rows;
}

member_list stored_members(workplace& at) {
  at.with.write(sync_op{"/"});
  auto list = parse_members(at.with.read(get_data_op{std::string{config_path}}).data.view());
  if (!list) throw member_error{formatted("{}: {}", config_path, list.error().message)};
  return *std::move(list);
}

member_row row_of(workplace& at, std::uint32_t id) {
  for (auto& row : member_rows(at))
    if (row.at(id_column) == std::to_string(id)) return row;
  throw member_error{formatted("server {} is not a member; see `troupe member list`", id)};
}

/// Returns the member's row once `is_reached` accepts it, or its last row after `wait_s`.
template <class Predicate>
member_row await_member(workplace& at, std::uint32_t id, double wait_s, Predicate is_reached) {
  const auto end = std::chrono::steady_clock::now() + std::chrono::duration<double>{wait_s};
  while (true) {
    auto row = row_of(at, id);
    if (is_reached(row) || std::chrono::steady_clock::now() >= end) return row;
    at.with.next_change(milliseconds{50});
  }
}

void change_members(workplace& at, const member_list& base, std::string members,
                    std::string leaving = {}) {
  const auto text =
      ask_leader(at, {member_request::kind::update, std::move(members), std::move(leaving),
                      static_cast<std::int64_t>(base.version.value)});
  at.show.text("config", text);
  at.err << "troupe: update `members` in every deployment file; no restart is needed\n";
}

/// A member that waits for data has no link to the leader, but answers the queried server's probes.
/// Returns the reasons by member; none if the caller may not read the members' reports.
std::map<std::string, std::string> waiting_members(workplace& at, const std::string& queried) {
  const auto reports =
      at.with.native().call([](client::session& native) { return native.member_reports(); });
  if (!reports.ok()) return {};
  doctor::ensemble_state state;
  doctor::read_member_reports(reports.read.data.view(), state);
  const auto reporter = std::ranges::find(
      state.members, queried, [](const auto& member) { return std::to_string(member.id.value); });
  if (reporter == state.members.end()) return {};
  std::map<std::string, std::string> reasons;
  for (const auto& member : state.members) {
    const auto id = std::to_string(member.id.value);
    if (auto reason = reporter->status("peer", "member_waiting:" + id); !reason.empty())
      reasons[id] = std::move(reason);
  }
  return reasons;
}

void list_members(workplace& at, const member_arguments& /*arguments*/) {
  const auto columns = split_words(std::string{member_request::report_header});
  std::map<std::string, std::string> facts;
  for (const auto& [name, value] : at.with.server_facts())
    facts[name] = value;
  if (facts["mode"] == "standalone") {
    at.show.lines("members", columns, {{facts["server"], "standalone", "synced", "0", "", ""}});
    return;
  }
  auto rows = member_rows(at);
  const auto is_absent = [](const member_row& row) {
    return row.at(state_column) == "unreachable";
  };
  std::map<std::string, std::string> waiting;
  if (std::ranges::any_of(rows, is_absent)) waiting = waiting_members(at, facts["server"]);
  for (auto& row : rows)
    if (is_absent(row) && waiting.contains(row.at(id_column))) row.at(state_column) = "waiting";
  at.show.lines("members", columns, rows);
  for (const auto& row : rows) {
    if (row.at(state_column) == "waiting") {
      at.err << "troupe: server " << row.at(id_column) << " runs, but "
             << harmless(waiting.at(row.at(id_column))) << "; see its /health or its log\n";
    }
    if (!is_absent(row)) continue;
    at.err << "troupe: server " << row.at(id_column) << " has not joined the leader; `troupe "
           << "doctor` says whether it is down or waits for data\n";
  }
}

void add_member(workplace& at, const member_arguments& arguments) {
  if (arguments.address.find(':') == std::string::npos)
    throw member_error{formatted("the address {} has no port; write HOST:PORT", arguments.address)};
  const auto current = stored_members(at);
  const auto id = std::to_string(arguments.id);
  if (current.members.contains({arguments.id}))
    throw member_error{
        formatted("server {} is a member already; remove it first to replace it", id)};
  change_members(at, current,
                 "server." + id + "=" + arguments.address + ":observer;" +
                     arguments.client_address);
  at.err << "troupe: server " << id
         << " is an observer, which does not vote. Start it with an empty data directory\n";
}

void promote_member(workplace& at, const member_arguments& arguments) {
  const auto name = formatted("server {}", arguments.id);
  if (row_of(at, arguments.id).at(role_column) != "observer")
    throw member_error{name + " is not an observer; only an observer can be promoted"};
  const auto is_synced = [](const member_row& row) { return row.at(state_column) == "synced"; };
  const auto row = [&] {
    const wait_notice notice{at.err, name + " to catch up with the leader"};
    return await_member(at, arguments.id, arguments.wait_s, is_synced);
  }();
  if (!is_synced(row)) {
    throw member_error{formatted("{} has not caught up (its state is {}), so it stays an observer. "
                                 "Check its log, or allow more time with --wait",
                                 name, row.at(state_column))};
  }
  const auto current = stored_members(at);
  member_list promoted;
  if (const auto found = current.members.find({arguments.id}); found != current.members.end())
    promoted.members.insert(*found).first->second.observer = false;
  change_members(at, current, promoted.lines());
}

void remove_member(workplace& at, const member_arguments& arguments) {
  const auto current = stored_members(at);
  change_members(at, current, {}, row_of(at, arguments.id).at(id_column));
}

void transfer_leader(workplace& at, const member_arguments& arguments) {
  const auto heir = ask_leader(
      at, {member_request::kind::transfer, arguments.id == 0 ? "" : std::to_string(arguments.id)});
  const auto leads = [](const member_row& row) { return row.at(role_column) == "leader"; };
  const auto id = static_cast<std::uint32_t>(std::stoul(heir));
  if (!leads(await_member(at, id, 10, leads)))
    throw member_error{
        formatted("server {} has not become the leader; see `troupe member list`", heir)};
  at.show.record("{\"leader\":" + heir + "}", formatted("server {} is the leader\n", heir));
}

/// More than the server accepts, so that the server names its own limit.
constexpr std::size_t max_member_file_bytes = std::size_t{1} << 20U;

/// Takes the arguments of zkCli's command of this name.
member_request reconfig_request(const std::vector<std::string>& words) {
  member_request request{member_request::kind::update};
  for (auto word = words.begin(); word != words.end(); ++word) {
    const auto& flag = *word;
    if (flag == "-s") continue;
    if (std::find(words.begin(), word, flag) != word)
      throw usage_error{"reconfig", formatted("{} is given twice; write it once, and separate "
                                              "several servers by commas",
                                              flag)};
    if (++word == words.end())
      throw usage_error{
          "reconfig",
          formatted("cannot use {} alone; write an option and its value, such as -remove 3", flag)};
    if (flag == "-add" || flag == "-members") {
      request.members = *word;
    } else if (flag == "-remove") {
      request.leaving = *word;
    } else if (flag == "-file") {
      if (::access(word->c_str(), R_OK) != 0)
        throw usage_error{"reconfig",
                          formatted("cannot read {}; check its path and permissions", *word)};
      const auto text = read_text_file(*word, max_member_file_bytes);
      if (!text) throw usage_error{"reconfig", text.error().message};
      request.members = *text;
    } else if (flag == "-v" && parse_members("version=" + *word)) {
      request.version = static_cast<std::int64_t>(parse_members("version=" + *word)->version.value);
    } else {
      throw usage_error{"reconfig", formatted("cannot use {} {}; use -add, -remove, -members, "
                                              "-file, or -v with a hexadecimal version",
                                              flag, *word)};
    }
    if (flag != "-members" && flag != "-file") continue;
    if (std::exchange(request.what, member_request::kind::replace) == member_request::kind::replace)
      throw usage_error{"reconfig", "-members excludes -file; leave out one of them"};
  }
  const bool is_whole = request.what == member_request::kind::replace;
  if ((request.members.empty() && request.leaving.empty()) ||
      (is_whole && (!request.leaving.empty() || std::ranges::count(words, "-add") > 0))) {
    throw usage_error{"reconfig", "name the servers in exactly one way: with -add and/or -remove, "
                                  "with -members, or in a non-empty -file"};
  }
  return request;
}

job reporting_errors(std::function<void(workplace&)> work) {
  return [work = std::move(work)](workplace& at) -> int {
    try {
      work(at);
      return exit_ok;
    } catch (const member_error& error) {
      at.err << "troupe: " << harmless(error.message) << '\n';
      return exit_refused;
    }
  };
}

}  // namespace

void add_member_verbs(command_spec& app, const take_job& take) {
  const auto arguments = std::make_shared<member_arguments>();
  auto& member = *app.add_subcommand("member", "List or change the members of an ensemble");
  member.require_subcommand();
  const auto add = [&](const char* name, const char* summary, auto work) -> command_spec& {
    return *member.add_subcommand(name, summary)->callback([=] {
      take(reporting_errors([=](workplace& at) { work(at, *arguments); }));
    });
  };
  const auto add_id = [&](command_spec& command, const char* help) {
    return command.add_option("ID", arguments->id, help)->between(1, 254);
  };
  add("list", "Show each member's role, state and lag, as the leader sees them", list_members)
      .example("member list");

  auto& adding = add("add", "Add a server as an observer", add_member);
  adding.example("member add 4 db-4:2881");
  add_id(adding, "The server's node.id")->required();
  adding
      .add_option("ADDRESS", arguments->address,
                  "HOST:PORT on which the server's peer.tcp component listens")
      ->required();
  adding.add_option("--client-address", arguments->client_address,
                    "HOST:PORT of its ZooKeeper port, to publish in /zookeeper/config");

  auto& promoting =
      add("promote", "Make an observer a voter once it has caught up", promote_member);
  promoting.example("member promote 4");
  add_id(promoting, "The observer's node.id")->required();
  promoting
      .add_option("--wait", arguments->wait_s, "How long to wait for it to catch up (default: 60s)")
      ->seconds();

  add_id(*add("remove", "Remove a member", remove_member).example("member remove 2"),
         "The member's node.id")
      ->required();
  add_id(*add("transfer-leader", "Make another voter the leader", transfer_leader)
              .example("member transfer-leader 3"),
         "The new leader (default: any voter that is in sync)");

  auto& reconfig = *app.add_subcommand(
      "reconfig", "Change the members as zkCli does: -add, -remove, -members, -file, -v, -s");
  reconfig.example("reconfig -remove 3");
  reconfig.keep_remaining()->callback([take, &reconfig] {
    const auto words = reconfig.remaining();
    const bool shows_stat = std::ranges::count(words, "-s") > 0;
    take(reporting_errors([request = reconfig_request(words), shows_stat](workplace& at) {
      at.show.text("config", ask_leader(at, request));
      if (!shows_stat) return;
      const std::string path{config_path};
      at.with.write(sync_op{path});
      const auto answer = at.with.read(exists_op{path});
      if (answer.error == error_code::ok) at.show.facts(path, answer.stat);
    }));
  });
}

}  // namespace troupe::cli
