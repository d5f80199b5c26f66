#include "runtime/program/cli/migrate/follow.hpp"

#include <algorithm>
#include <filesystem>
#include <fstream>
#include <memory>
#include <ostream>
#include <random>
#include <sstream>
#include <utility>
#include <vector>

#include <troupe/base/text.hpp>
#include <troupe/config/scalars.hpp>
#include <troupe/sdk/tls_options.hpp>

#include "runtime/program/cli/migrate/administrator.hpp"
#include "runtime/program/cli/migrate/assessment.hpp"
#include "runtime/program/cli/migrate/keytool.hpp"
#include "runtime/program/cli/migrate/output_directory.hpp"
#include "runtime/program/cli/own_directory.hpp"
#include "runtime/program/cli/port_conflict.hpp"
#include "runtime/program/cli/run.hpp"
#include "runtime/program/cli/security/new_files.hpp"
#include "runtime/program/cli/zoo_cfg/document.hpp"
#include "runtime/program/cli/zoo_cfg/local_machine.hpp"
#include "runtime/program/cli/zoo_cfg/membership.hpp"
#include "runtime/server/compose/file_hashes.hpp"
#include "runtime/server/compose/plan_from_tree.hpp"
#include "runtime/server/offline/new_directory.hpp"

namespace troupe::cli::migrate {
namespace {

/// Without a zoo.cfg, the session timeouts are those of ZooKeeper's sample file.
constexpr const char* plain_trial = R"(troupe: 1
node: { id: 127 }
components:
  log: { type: storage.wal }
  tree: { type: tree.znode, extended_types: true }
  sessions: { type: session.replicated, timeout: { min: 4s, max: 40s } }
  clients: { type: gateway.zookeeper }
  native: { type: gateway.rpc }
  http: { type: gateway.http, api: true }
  broadcast:
    type: broadcast.zookeeper
    members:
)";

/// Each gateway with the first port that it tries.
constexpr std::pair<const char*, int> trial_ports[] = {
    {"clients", 2182}, {"secure_clients", 2182}, {"native", 2190}, {"http", 2180}};

/// The address form names no client port, so the version check tries ZooKeeper's usual one.
constexpr std::uint16_t usual_client_port = 2181;

/// Members rarely have these ids, and the trials beside members count down from 127.
constexpr std::int64_t min_random_id = 32, max_random_id = 99;

/// Holds the id in decimal, in the data directory.
constexpr const char* id_file = "trial-id";

failure trial_failure(const std::string& text) {
  return {formatted("troupe follow: {}\n", harmless(text))};
}

/// Java stores become PKCS#12 files in memory, so that no key is left on a disk.
std::optional<failure> convert_in_memory(zoo_cfg::translation& trial, zoo_cfg::machine& host,
                                         const config::environment& variables) {
  for (const auto& store : trial.stores) {
    const auto converted = convert_store(store, variables);
    if (!converted) return converted.error();
    const auto path =
        host.add_secret_file(std::filesystem::path{store.target}.filename(), *converted);
    for (auto& component : trial.deployment.find("components")->value.entries)
      for (auto& option : component.value.entries)
        if (option.value.text == store.target) option.value.text = path;
  }
  return std::nullopt;
}

bool is_inside(const std::filesystem::path& path, const std::filesystem::path& directory) {
  std::error_code ignored;
  const auto resolved = std::filesystem::weakly_canonical(std::filesystem::absolute(path), ignored);
  const auto relative =
      resolved.lexically_relative(std::filesystem::weakly_canonical(directory, ignored));
  return !relative.empty() && *relative.begin() != "..";
}

/// The deployment of a trial. The first `load` fixes the id and the ports, so that a reload finds
/// no change. Every failure has complete lines for a terminal.
class trial_deployment {
public:
  trial_deployment(deployment_request request, const surroundings& around)
      : request_(std::move(request)), around_(around),
        has_zoo_cfg_(request_.path.find(':') == std::string::npos ||
                     request_.path.find('/') != std::string::npos) {}

  /// Makes all checks, and creates nothing but the files with the id and the administrator's login.
  result<compose::plan> prepare() {
    if (!setting("node.data_dir")) request_.settings.emplace_back("node.data_dir=troupe-trial");
    data_dir_ = setting("node.data_dir").value_or("");
    if (has_zoo_cfg_) assess_process(request_.path, checks_);
    auto plan = load(around_.err);
    if (!plan) return plan;
    if (checks_.jvm) check_owner(zookeeper_.data_dir, *checks_.jvm, checks_);
    for (const auto& found : checks_.findings) {
      if (found.level == severity::error)
        return trial_failure(formatted("{}; {}", found.message, found.advice));
      around_.err << "troupe follow: warning: " << harmless(found.message) << "; " << found.advice
                  << '\n';
    }
    if (const auto bad = check_own_directory(data_dir_)) return trial_failure(bad->message);
    if (auto bad = check_exposure(*plan)) return *bad;
    if (auto bad = check_resources(*plan)) return *bad;
    if (auto bad = check_version()) return *bad;
    if (!offline::has_identity(offline::system_machine(), data_dir_))
      security::replace_file(data_dir_, {id_file, {}, std::to_string(plan->node_id) + '\n'});
    if (!login_.empty() && !std::filesystem::exists(login_path()))
      security::create_files(data_dir_, {{login_file, {}, login_ + '\n', true}});
    return plan;
  }

  result<compose::plan> load(std::ostream& warnings, compose::running_plugins running = nullptr) {
    auto loaded = has_zoo_cfg_ ? load_zoo_cfg(warnings, running) : load_addresses(running);
    if (!loaded.value) return failure{loaded.errors};
    compose::hash_named_files(*loaded.value);
    return std::move(*loaded.value);
  }

  void announce(const compose::plan& plan) const {
    auto& err = around_.err;
    err << "troupe: following ZooKeeper as observer " << int{plan.node_id}
        << "; the data directory is " << harmless(std::filesystem::absolute(data_dir_).string())
        << '\n';
    for (const auto& [name, first_port] : trial_ports)
      if (const auto* gateway = plan.find(name))
        err << "  " << name << ' ' << sdk::to_string(gateway->options.address("listen")) << '\n';
    if (!login_.empty())
      err << "  the administrator's login is in " << harmless(login_path()) << '\n';
  }

private:
  [[nodiscard]] std::string login_path() const { return data_dir_ + '/' + login_file; }

  [[nodiscard]] std::optional<std::string> setting(const std::string& option) const {
    std::optional<std::string> value;
    for (const auto& given : request_.settings)
      if (given.starts_with(option + '=')) value = given.substr(option.size() + 1);
    return value;
  }

  /// A data directory keeps its id. For a new one, a machine without a member takes a random id,
  /// because ZooKeeper does not show which ids other trials have.
  void choose_id(const zoo_cfg::membership& members) {
    if (setting("node.id")) return;
    if (int stored = 0; std::ifstream{data_dir_ + '/' + id_file} >> stored) {
      request_.settings.push_back("node.id=" + std::to_string(stored));
      return;
    }
    std::vector<std::int64_t> free_ids;
    for (auto id = min_random_id; id <= max_random_id; ++id) {
      const auto has_low_byte = [id](const auto& ids) { return (ids.first & 0xFF) == id; };
      if (!members.servers.contains(id) &&
          std::ranges::none_of(members.renumbered_ids, has_low_byte))
        free_ids.push_back(id);
    }
    if (zookeeper_.is_on_this_machine || free_ids.empty()) return;
    const auto id = free_ids[std::random_device{}() % free_ids.size()];
    request_.settings.push_back("node.id=" + std::to_string(id));
  }

  /// Gives each gateway without `--set NAME.listen` the first free loopback port.
  void choose_ports(bool has_two_client_ports) {
    auto taken = zookeeper_.ports;
    for (const auto& [name, first_port] : trial_ports) {
      const auto given = setting(std::string{name} + ".listen").value_or("");
      if (const auto address = config::parse_address(given).value) taken.insert(address->port);
    }
    for (const auto& [name, first_port] : trial_ports) {
      const auto option = std::string{name} + ".listen";
      if (setting(option) || (option == "secure_clients.listen" && !has_two_client_ports)) continue;
      sdk::address address{"127.0.0.1", static_cast<std::uint16_t>(first_port)};
      while (!taken.insert(address.port).second || is_port_in_use(address))
        ++address.port;
      request_.settings.push_back(option + '=' + sdk::to_string(address));
    }
  }

  compose::load_result load_addresses(compose::running_plugins running) {
    std::string text = plain_trial;
    for (const auto member : split(request_.path, ",")) {
      const auto address = config::parse_address(trim_blanks(member)).value;
      if (!address || address->port == 0) {
        return {std::nullopt, trial_failure(config::quoted(member) +
                                            " is not HOST:PORT; name the "
                                            "first port of each server line, such as zk-1:2888")
                                  .message};
      }
      text += formatted("      - \"{}\"\n", sdk::to_string(*address));
      add_client_port({address->host, usual_client_port});
    }
    choose_id({});
    choose_ports(false);
    return compose::load_text("troupe follow", text, request_.settings, around_.variables,
                              around_.types, request_.plugin_path, compose::named_files::check,
                              running);
  }

  compose::load_result load_zoo_cfg(std::ostream& warnings, compose::running_plugins running) {
    zoo_cfg::local_machine host{around_.variables};
    const auto contents = host.read(request_.path);
    if (!contents) {
      return {std::nullopt,
              trial_failure(contents.error().message + "; name ZooKeeper's zoo.cfg, "
                                                       "or its members, as in zk-1:2888,zk-2:2888")
                  .message};
    }
    const scratch_directory scratch;
    zoo_cfg::translate_options options;
    if (checks_.jvm) options.process = checks_.jvm->process;
    options.migration_dir = scratch.path();
    options.is_trial = true;
    zoo_cfg::diagnostics report;
    auto trial = zoo_cfg::translate(request_.path, *contents, options, host, report);
    warnings << report.warnings_text();
    if (!trial) return {std::nullopt, report.errors().text()};
    auto bad = convert_in_memory(*trial, host, around_.variables);
    if (!bad) bad = adapt(*trial);
    if (bad) return {std::nullopt, bad->message};
    zoo_cfg::diagnostics repeated;  // The translation has reported the same.
    zoo_cfg::settings from{request_.path, *contents, options, host, repeated};
    const auto members = zoo_cfg::read_membership(from, {zookeeper_.data_dir, {}}, std::nullopt);
    add_client_ports(from, members);
    choose_id(members);
    return compose::load_tree(request_.path, std::move(trial->deployment), report.errors(),
                              request_.settings, around_.variables, around_.types,
                              request_.plugin_path, compose::named_files::check, running);
  }

  std::optional<failure> adapt(zoo_cfg::translation& trial) {
    zookeeper_ = trial.zookeeper;
    const auto& components = trial.deployment.find("components")->value;
    const auto option = [&](const char* component, const char* name) {
      const auto* found = components.find(component)->value.find(name);
      return found != nullptr ? found->value.text : std::string{};
    };
    if (zookeeper_.is_on_this_machine && option("clients", "tls") != "required")
      if (const auto own = config::parse_address(option("clients", "listen")).value)
        add_client_port(*own);
    choose_ports(components.find("secure_clients") != nullptr);
    // An open quorum port gives every local user the whole tree. Otherwise a backup must not.
    if (option("broadcast", "tls").empty() && option("broadcast", "sasl_user").empty() &&
        option("native", "require_authentication").empty())
      return std::nullopt;
    if (login_.empty()) {
      const auto login = login_for(data_dir_);
      if (!login) return trial_failure(login.error().message);
      login_ = *login;
    }
    add_administrator(trial.deployment, login_);
    return std::nullopt;
  }

  /// @param host replaces a wildcard.
  void add_client_port(sdk::address address, const std::string& host = "127.0.0.1") {
    if (address.host.find_first_not_of("0.:") == std::string::npos) address.host = host;
    if (std::ranges::find(client_ports_, address) == client_ports_.end())
      client_ports_.push_back(std::move(address));
  }

  /// A member whose line has no client port probably has the `clientPort` of this file.
  void add_client_ports(zoo_cfg::settings& from, const zoo_cfg::membership& members) {
    const auto port = from.number("clientPort", 0, 65535);
    for (const auto& [id, line] : members.servers) {
      const auto& host = line.value.quorum.host;
      if (line.value.client)
        add_client_port(*line.value.client, host);
      else if (port && port->value != 0)
        add_client_port({host, static_cast<std::uint16_t>(port->value)});
    }
  }

  /// ZooKeeper leaves the check of a client's login to the server that the client connects to.
  [[nodiscard]] std::optional<failure> check_exposure(const compose::plan& plan) const {
    if (checks_.jvm && checks_.jvm->process.environment) return std::nullopt;
    for (const auto& [name, first_port] : trial_ports) {
      const auto* gateway = plan.find(name);
      if (gateway == nullptr || sdk::is_loopback(gateway->options.address("listen"))) continue;
      return trial_failure(formatted(
          "{}.listen must be a loopback address, because {}; to serve other machines, run `troupe "
          "follow` with the zoo.cfg of a running member on its machine, as root or as ZooKeeper's "
          "user",
          name,
          has_zoo_cfg_ ? "the flags of ZooKeeper's JVM are unknown and can hold login rules"
                       : "the members' addresses do not show ZooKeeper's login rules"));
    }
    return std::nullopt;
  }

  [[nodiscard]] std::optional<failure> check_resources(const compose::plan& plan) const {
    for (const auto& directory : {zookeeper_.data_dir, zookeeper_.log_dir}) {
      if (directory.empty() || !is_inside(plan.data_dir, directory)) continue;
      return trial_failure(formatted("the data directory {} is inside ZooKeeper's {}; choose "
                                     "another with --set node.data_dir=DIR",
                                     plan.data_dir, directory));
    }
    for (const auto& [name, first_port] : trial_ports) {
      const auto* gateway = plan.find(name);
      if (gateway == nullptr) continue;
      const auto& address = gateway->options.address("listen");
      // A member that is down needs its ports again.
      const bool is_reserved =
          zookeeper_.is_on_this_machine && zookeeper_.ports.contains(address.port);
      if (address.port == 0 || (!is_reserved && !is_port_in_use(address))) continue;
      return trial_failure(formatted("{}{}; choose another with --set {}.listen=HOST:PORT",
                                     sdk::to_string(address),
                                     is_reserved ? " is a port of ZooKeeper" : " is in use", name));
    }
    return std::nullopt;
  }

  /// The quorum protocol carries no version, so only a client port can show it.
  [[nodiscard]] std::optional<failure> check_version() const {
    bool is_known = false;
    for (const auto& address : client_ports_) {
      const auto server = query_server(address);
      if (!server || server->version.empty()) continue;
      is_known = true;
      const auto release = server->version.substr(0, 4);
      if (release == "3.8." || release == "3.9.") continue;
      const auto found =
          formatted("{} runs ZooKeeper {}", sdk::to_string(address), server->version);
      if (release.ends_with('.') && release < "3.6.") {
        return trial_failure(found +
                             ", but a trial needs the digests of 3.6 or later; upgrade "
                             "ZooKeeper, or rehearse the switch with `troupe migrate --check`");
      }
      around_.err << "troupe follow: warning: " << harmless(found)
                  << ", and Troupe is tested with 3.8 and 3.9; the trial serves only what matches "
                     "ZooKeeper's digests\n";
    }
    if (!is_known) {
      around_.err << "troupe follow: warning: ZooKeeper's version is unknown, because no member "
                     "answers the command srvr on a known client port without TLS; check that "
                     "every member runs 3.6 or later\n";
    }
    return std::nullopt;
  }

  deployment_request request_;  ///< Its settings include the chosen directory and ports.
  const surroundings& around_;
  const bool has_zoo_cfg_;
  std::string data_dir_;
  assessment checks_;  ///< Only of ZooKeeper's process.
  zoo_cfg::zookeeper_resources zookeeper_;
  std::vector<sdk::address> client_ports_;  ///< The members' ports that need no TLS.
  std::string login_;                       ///< Empty if the trial has no administrator.
};

}  // namespace

void declare_follow(command_spec& program, std::function<void(const deployment_request&)> take) {
  if (program.find_subcommand("follow") != nullptr) return;
  const auto request = std::make_shared<deployment_request>();
  auto& command = *program.add_subcommand(
      "follow", "Try Troupe as an observer of a running ZooKeeper ensemble");
  command.example("follow /etc/zookeeper/conf/zoo.cfg");
  command.example("follow zk-1:2888,zk-2:2888,zk-3:2888");
  command
      .add_option("ENSEMBLE", request->path,
                  "A member's zoo.cfg; or, without quorum TLS and SASL, the members' quorum "
                  "addresses")
      ->required();
  add_set_option(command, *request);
  command.footer("ZooKeeper's configuration stays as it is, and ZooKeeper decides every write. "
                 "Clients connect to 127.0.0.1:2182, or to the next free port, and the copy is "
                 "kept in ./troupe-trial. `troupe status` shows the lag and the mismatches.");
  command.callback([request, take = std::move(take)] { take(*request); });
}

int follow(const deployment_request& request, const surroundings& around) {
  trial_deployment trial{request, around};
  const auto plan = trial.prepare();
  if (!plan) {
    around.err << plan.error().message;
    return exit_usage;
  }
  trial.announce(*plan);
  const auto read_again = [&](const auto& running) -> compose::load_result {
    std::ostringstream warnings;
    auto edited = trial.load(warnings, &running);
    if (!edited) return {std::nullopt, warnings.str() + edited.error().message};
    return {std::move(*edited), warnings.str()};
  };
  return run_deployment(*plan, read_again, nullptr);
}

}  // namespace troupe::cli::migrate
