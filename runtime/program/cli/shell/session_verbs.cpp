#include <memory>
#include <optional>
#include <string>
#include <vector>

#include <troupe/client/blocking_session.hpp>

#include "runtime/program/cli/backup/support.hpp"
#include "runtime/program/cli/commands.hpp"
#include "runtime/program/cli/shell/verbs.hpp"
#include "runtime/program/cli/shell/words.hpp"

namespace troupe::cli {
namespace {

int whoami(workplace& at) {
  std::vector<std::pair<std::string, std::string>> all;
  for (const auto& one : at.with.identities())
    all.emplace_back(one.scheme, one.id);
  at.show.pairs(all);
  return exit_ok;
}

int status(workplace& at) {
  at.show.pairs(at.with.server_facts());
  return exit_ok;
}

using session_rows = std::vector<std::vector<std::string>>;

/// Returns the exit code, or nothing if the protocol cannot report the clients.
std::optional<int> list_with_clients(workplace& at, session_rows& rows) {
  client::blocking_session* native = nullptr;
  try {
    native = &at.with.native();
  } catch (const not_connected&) {
    return std::nullopt;
  }
  for (session_id last;;) {
    const auto answer =
        native->call([last](client::session& inner) { return inner.list_sessions(last); });
    if (!answer.ok()) return backup::report_problem(at, "sessions", answer.why);
    const auto page = backup::json::parse(answer.read.data.view());
    for (const auto& entry : page.at("sessions")) {
      last = {std::stoull(entry.at("id").get<std::string>())};
      auto& row = rows.emplace_back(1, to_string(last));
      for (const auto* key :
           {"timeout_ms", "ephemeral_count", "member", "wrote", "user", "address", "client"}) {
        const auto value = entry.value(key, backup::json(""));
        row.push_back(value.is_string() ? value.get<std::string>() : value.dump());
      }
    }
    if (!page.value("more", false) || page.at("sessions").empty()) return exit_ok;
  }
}

int list_without_clients(workplace& at, session_rows& rows) {
  list_sessions_op next;
  for (bool more = true; more;) {
    const auto page = at.with.read(next);
    if (page.error != error_code::ok) return refused(at, "sessions", page.error);
    for (const auto& one : page.sessions)
      rows.push_back({to_string(one.session), std::to_string(one.timeout.count()),
                      std::to_string(one.ephemerals),
                      one.server.value == 0 ? "" : std::to_string(one.server.value),
                      one.wrote == zxid{} ? "" : to_string(one.wrote)});
    more = page.number != 0 && !page.sessions.empty();
    if (more) next.after = page.sessions.back().session;
  }
  return exit_ok;
}

int sessions(workplace& at) {
  std::vector<std::string> columns{"session", "timeout_ms", "ephemerals", "server", "wrote"};
  session_rows rows;
  const auto listed = list_with_clients(at, rows);
  if (listed) columns.insert(columns.end(), {"user", "address", "client"});
  if (const int code = listed ? *listed : list_without_clients(at, rows)) return code;
  at.show.lines("sessions", columns, rows);
  return exit_ok;
}

/// Returns zero unless `word` is a session id.
session_id read_session_id(const std::string& word) {
  return {read_zxid(word).value_or(zxid{}).value};
}

int close_other_session(session_id other, workplace& at) {
  const auto answer =
      at.with.native().call([other](client::session& inner) { return inner.close_session(other); });
  if (!answer.ok()) return backup::report_problem(at, "session " + to_string(other), answer.why);
  at.show.done();
  return exit_ok;
}

void add_sessions_verb(command_spec& app, const take_job& take) {
  const auto id = std::make_shared<std::string>();
  auto& list = *app.add_subcommand("sessions", "List the client sessions, or close one");
  list.example("sessions");
  list.footer("Only administrators see the users. Sessions of read-only mode are not listed.");
  auto& close = *list.add_subcommand("close", "End a session, with its ephemeral znodes and locks");
  close.example("sessions close 0x100000a2f3c0001");
  const auto* const given =
      close.add_option("ID", *id, "The session")->required()->check([](const std::string& word) {
        return read_session_id(word) ? "" : "write a session id that `troupe sessions` lists";
      });
  close.footer("Only for administrators. The client loses its locks at once, even if it is still "
               "working under one of them. It can open a new session.");
  close.callback([take, id] {
    take([other = read_session_id(*id)](workplace& at) { return close_other_session(other, at); });
  });
  list.callback([take, given] {
    if (!given->given()) take(sessions);
  });
}

int sync(const std::string& path, workplace& at) {
  const auto results = at.with.write(sync_op{path});
  if (results.front().error != error_code::ok) return refused(at, path, results.front().error);
  at.show.done();
  return exit_ok;
}

/// The znode is empty on a single server.
int config(bool stat, workplace& at) {
  constexpr const char* place = "/zookeeper/config";
  const auto answer = at.with.read(get_data_op{place});
  if (answer.error != error_code::ok) return refused(at, place, answer.error);
  at.show.node(place, answer.data, stat ? &answer.stat : nullptr);
  if (answer.data.size() == 0)
    at.err << "troupe: the deployment file sets the members; `member list` shows them\n";
  return exit_ok;
}

int add_identity(const std::string& scheme, const std::string& secret, workplace& at) {
  const auto error = at.with.authenticate(scheme, secret);
  if (error != error_code::ok) return refused(at, scheme, error);
  at.show.done();
  return exit_ok;
}

}  // namespace

void add_session_verbs(command_spec& app, const take_job& take) {
  app.add_subcommand("status", "Show the state of the connected server")
      ->example("status")
      ->callback([take] { take(status); });
  app.add_subcommand("whoami", "Show the identities of this session")
      ->example("whoami")
      ->callback([take] { take(whoami); });
  add_sessions_verb(app, take);

  const auto path = std::make_shared<std::string>("/");
  auto& sync_command = *app.add_subcommand(
      "sync", "Wait until the connected server has applied all committed writes");
  sync_command.example("sync");
  sync_command.add_option("PATH", *path, "As in zkCli; the wait covers this and every other znode");
  sync_command.callback([take, path] { take([path](workplace& at) { return sync(*path, at); }); });

  const auto stat = std::make_shared<bool>(false);
  auto& config_command =
      *app.add_subcommand("config", "Print the ensemble's members from /zookeeper/config");
  config_command.example("config");
  config_command.add_flag("-s,--stat", *stat, "Also show the znode's versions, times and sizes");
  config_command.callback(
      [take, stat] { take([stat](workplace& at) { return config(*stat, at); }); });
  add_member_verbs(app, take);

  const auto scheme = std::make_shared<std::string>();
  const auto secret = std::make_shared<std::string>();
  auto& auth =
      *app.add_subcommand("addauth", "Add an identity to this session; useful in the shell");
  auth.example("addauth digest ann:secret");
  auth.add_option("SCHEME", *scheme, "The authentication scheme, such as digest")->required();
  auth.add_option("SECRET", *secret, "For digest: USER:PASSWORD")->required();
  auth.callback([take, scheme, secret] {
    take([scheme, secret](workplace& at) { return add_identity(*scheme, *secret, at); });
  });
}

}  // namespace troupe::cli
