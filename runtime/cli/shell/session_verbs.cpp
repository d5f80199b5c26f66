#include <memory>
#include <string>
#include <vector>

#include "runtime/cli/commands.hpp"
#include "runtime/cli/shell/verbs.hpp"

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

int sessions(workplace& at) {
  std::vector<std::vector<std::string>> all;
  list_sessions_op next;
  for (bool more = true; more;) {
    const auto page = at.with.read(next);
    if (page.error != error_code::ok) return refused(at, "sessions", page.error);
    for (const auto& one : page.sessions)
      all.push_back({to_string(one.session), std::to_string(one.timeout.count()),
                     std::to_string(one.ephemerals),
                     one.server.value == 0 ? "" : std::to_string(one.server.value),
                     one.wrote == zxid{} ? "" : to_string(one.wrote)});
    more = page.number != 0 && !page.sessions.empty();
    if (more) next.after = page.sessions.back().session;
  }
  at.show.lines("sessions", {"session", "timeout_ms", "ephemerals", "server", "wrote"}, all);
  return exit_ok;
}

int sync(const std::string& path, workplace& at) {
  const auto results = at.with.write(sync_op{path});
  if (results.front().error != error_code::ok) return refused(at, path, results.front().error);
  at.show.done();
  return exit_ok;
}

/// The znode is empty on a single server, and on earlier releases without the option `reconfig`.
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
  app.add_subcommand("sessions", "List the client sessions, except those opened in read-only mode")
      ->example("sessions")
      ->callback([take] { take(sessions); });

  const auto path = std::make_shared<std::string>("/");
  auto& sync_command = *app.add_subcommand(
      "sync", "Wait until the connected server has applied all committed writes");
  sync_command.example("sync");
  sync_command.add_option("PATH", *path, "Ignored; accepted for compatibility with zkCli");
  sync_command.callback([take, path] { take([path](workplace& at) { return sync(*path, at); }); });

  const auto stat = std::make_shared<bool>(false);
  auto& config_command =
      *app.add_subcommand("config", "Print the ensemble's members from /zookeeper/config");
  config_command.example("config");
  config_command.add_flag("-s,--stat", *stat, "Also show the znode's versions, times and sizes");
  config_command.add_flag_callback(
      "-w,-c", [] {}, "Ignored; accepted for compatibility with zkCli");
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
