#include "runtime/program/cli/zoo_cfg/translate.hpp"

#include <algorithm>
#include <iterator>
#include <stdexcept>
#include <utility>

#include <troupe/base/text.hpp>
#include <troupe/config/scalars.hpp>
#include <troupe/config/yaml_reader.hpp>

#include "runtime/program/cli/plugin_defaults.hpp"
#include "runtime/program/cli/zoo_cfg/gateways.hpp"
#include "runtime/program/cli/zoo_cfg/package_layout.hpp"
#include "runtime/program/cli/zoo_cfg/text.hpp"
#include "runtime/program/cli/zoo_cfg/tls_stores.hpp"
#include "runtime/program/cli/zoo_cfg/unused_keys.hpp"

namespace troupe::cli::zoo_cfg {
namespace {

using located_number = located<std::int64_t>;

constexpr std::int64_t second_ms = 1000;
constexpr std::int64_t hour_ms = 3600 * second_ms;
constexpr std::int64_t max_setting = 0x7FFF'FFFF;

void add_duration(settings& from, const std::string& key, located_value& options,
                  const std::string& option) {
  if (const auto millis = from.number(key, 0, max_setting))
    put(options, option, duration_scalar(millis->value, millis->where));
}

void add_switch(settings& from, const std::string& key, located_value& options,
                const std::string& option) {
  if (const auto* setting = from.enabled(key)) put(options, option, scalar("true", setting->where));
}

located_value node_section(settings& from, const located<std::string>& data_dir,
                           const located_number& id) {
  const auto log_dir = from.path("dataLogDir");
  const auto& parent = log_dir ? *log_dir : data_dir;
  auto node = mapping(data_dir.where);
  put(node, "id", scalar(id.value, id.where));
  put(node, "data_dir", scalar(data_dir_for(parent.value, from.host()), parent.where));
  put(node, "zookeeper_data_dir", scalar(data_dir.value, data_dir.where));
  if (log_dir) put(node, "zookeeper_log_dir", scalar(log_dir->value, log_dir->where));
  // ZooKeeper starts with an empty tree in an empty dataDir.
  put(node, "zookeeper_has_data", scalar("false", data_dir.where));
  return node;
}

located_value log_component(settings& from) {
  auto log = component("storage.wal", from.whole_file());
  if (const auto count = from.number("snapCount", 2, 1'000'000'000))
    put(log, "snapshot_transactions", scalar(count->value, count->where));
  if (const auto kib = from.number("snapSizeLimitInKb", -1, 1 << 30); kib && kib->value > 0) {
    const auto bytes = static_cast<std::uint64_t>(kib->value) * 1024;
    put(log, "snapshot_log_bytes", scalar(config::format_size(bytes), kib->where));
  }
  if (const auto kept = from.number("autopurge.snapRetainCount", 0, 1000))
    put(log, "snapshots_kept", scalar(std::max<std::int64_t>(kept->value, 3), kept->where));
  add_duration(from, "fsync.warningthresholdms", log, "slow_sync");
  return log;
}

/// ZooKeeper takes only the exact value `yes`.
void add_skip_acl(settings& from, located_value& tree) {
  const auto* setting = from.find("skipACL");
  if (setting == nullptr) return;
  if (setting->value == "yes") {
    put(tree, "skip_acl", scalar("true", setting->where));
    from.report().warning(
        setting->where,
        "skipACL is yes, so ACLs are not enforced; remove this setting to enforce them");
  } else if (const auto value = lower_case(setting->value); value != "no" && value != "false") {
    from.report().warning(setting->where,
                          formatted("ACLs are enforced, as in ZooKeeper, because skipACL is {} and "
                                    "not yes; write yes to skip ACLs, or remove this setting",
                                    config::quoted(setting->value)));
  }
}

located_value tree_component(settings& from) {
  auto tree = component("tree.znode", from.whole_file());
  add_switch(from, "extendedTypesEnabled", tree, "extended_types");
  const auto* quotas = from.enabled("enforceQuota");
  put(tree, "enforce_quota",
      quotas != nullptr ? scalar("true", quotas->where) : scalar("false", from.whole_file()));
  add_skip_acl(from, tree);
  add_duration(from, "znode.container.checkIntervalMs", tree, "reap_interval");
  if (const auto rate = from.number("znode.container.maxPerMinute", 1, max_setting))
    put(tree, "reap_max_per_minute", scalar(rate->value, rate->where));
  const auto never_used = from.number("znode.container.maxNeverUsedIntervalMs", 0, max_setting)
                              .value_or(located_number{300 * second_ms, from.whole_file()});
  put(tree, "container_never_used", duration_scalar(never_used.value, never_used.where));
  return tree;
}

/// `initLimit` or `syncLimit` in milliseconds.
located_number tick_limit(settings& from, const std::string& key, const located_number& tick) {
  if (from.find(key) == nullptr) {
    from.report().error(from.whole_file(), "an ensemble needs " + key,
                        "add it; ZooKeeper's sample file has initLimit=10 and syncLimit=5");
  }
  const auto ticks = from.number(key, 1, max_setting).value_or(located_number{1, tick.where});
  return {std::min(ticks.value * tick.value, hour_ms), ticks.where};
}

bool authenticates_members(const located_value& peers) {
  const auto is_required = [&](const char* option) {
    const auto* entry = peers.find(option);
    return entry != nullptr && entry->value.text == "required";
  };
  return peers.find("secret_file") != nullptr ||
         (is_required("tls") && is_required("tls_client_certificates"));
}

void add_replication(settings& from, const membership& members, const logins& access,
                     const located_number& tick, std::vector<store_conversion>& stores,
                     located_value& components) {
  const auto init_limit = tick_limit(from, "initLimit", tick);
  const auto sync_limit = tick_limit(from, "syncLimit", tick);

  auto peers = component("peer.tcp", members.servers.begin()->second.where);
  put_all(peers, member_options(from, members));
  // A link must not go down before the limit that the operator has chosen.
  if (sync_limit.value > 2 * second_ms) {
    put(peers, "silence",
        duration_scalar(std::min(sync_limit.value, 600 * second_ms), sync_limit.where));
  }
  put_all(peers, access.peers);
  const auto* required = from.enabled("sslQuorum");
  const auto* unified = from.enabled("portUnification");
  if (const auto* tls = unified != nullptr ? unified : required) {
    put(peers, "tls", scalar(unified != nullptr ? "optional" : "required", tls->where));
    put_all(peers, tls_file_options(from, "ssl.quorum.", tls->where, stores));
  }
  // ZooKeeper's quorum port accepts every host unless SASL or TLS is configured.
  if (!authenticates_members(peers) && !from.options().has_peer_secret)
    put(peers, "trusted_network", scalar("true", from.whole_file()));
  put(components, "peers", std::move(peers));
  put(components, "election", component("election.fast", from.whole_file()));

  auto broadcast = component("broadcast.zab", from.whole_file());
  put(broadcast, "init_limit", duration_scalar(init_limit.value, init_limit.where));
  put(broadcast, "sync_limit", duration_scalar(sync_limit.value, sync_limit.where));
  if (tick.value < 400)
    put(broadcast, "ping_interval", duration_scalar((tick.value + 1) / 2, tick.where));
  add_switch(from, "reconfigEnabled", broadcast, "reconfig");
  put(components, "broadcast", std::move(broadcast));
}

void add_observer(settings& from, const membership& members, const logins& access,
                  const located_number& tick, std::vector<store_conversion>& stores,
                  located_value& components) {
  auto broadcast = component("broadcast.zookeeper", from.whole_file());
  std::vector<std::string> voters;
  for (const auto& [id, line] : members.servers)
    if (!line.value.is_observer) voters.push_back(sdk::to_string(line.value.quorum));
  put(broadcast, "members", list_of(voters, members.servers.begin()->second.where));
  for (const auto& [key, option] :
       {std::pair{"initLimit", "init_limit"}, std::pair{"syncLimit", "sync_limit"}}) {
    const auto limit = tick_limit(from, key, tick);
    put(broadcast, option, duration_scalar(limit.value, limit.where));
  }
  put_all(broadcast, access.peers);
  if (const auto* tls = from.enabled("sslQuorum")) {
    put(broadcast, "tls", scalar("required", tls->where));
    for (auto& entry : tls_file_options(from, "ssl.quorum.", tls->where, stores).entries)
      if (entry.key.text != "tls_client_certificates") put(broadcast, entry.key.text, entry.value);
  }
  if (const auto digests = from.boolean("digest.enabled"); digests && !digests->value) {
    from.report().error(digests->where, "a trial needs ZooKeeper's digests to verify its copy",
                        "remove this setting and restart each member, or migrate without a trial");
  }
  put(components, "broadcast", std::move(broadcast));
}

/// `minSessionTimeout` or `maxSessionTimeout`; -1 selects the default number of ticks.
located_number session_limit(settings& from, const std::string& key, const located_number& tick,
                             std::int64_t default_ticks) {
  auto limit = from.number(key, -1, max_setting);
  if (!limit || limit->value == -1) limit = {default_ticks * tick.value, tick.where};
  if (limit->value > 24 * hour_ms) {
    from.report().warning(
        limit->where,
        formatted("Troupe lowers {} to its maximum of 24 hours; set it to at most 86400000", key));
    limit->value = 24 * hour_ms;
  }
  return *limit;
}

located_value session_component(settings& from, const located_number& min_timeout,
                                const located_number& tick) {
  const auto max_timeout = session_limit(from, "maxSessionTimeout", tick, 20);
  auto timeout = mapping(min_timeout.where);
  put(timeout, "min", duration_scalar(min_timeout.value, min_timeout.where));
  put(timeout, "max", duration_scalar(max_timeout.value, max_timeout.where));
  auto sessions = component("session.replicated", from.whole_file());
  put(sessions, "timeout", std::move(timeout));
  // ZooKeeper's leader collects the heartbeats of an observer's sessions twice in each tick.
  const auto interval = from.options().is_trial ? (tick.value + 1) / 2 : tick.value;
  if (interval < 500) put(sessions, "tick", duration_scalar(interval, tick.where));
  return sessions;
}

void relocate(located_value& value, place where) {
  value.where = where;
  for (auto& item : value.items)
    relocate(item, where);
  for (auto& entry : value.entries) {
    entry.key.where = where;
    relocate(entry.value, where);
  }
}

/// Maps the name of each plugin to the components that it adds.
located_value default_components(place where) {
  config::report errors;
  const auto source = errors.add_source({"DEFAULT_COMPONENT", default_components_yaml});
  auto declared = config::read_yaml(source, errors);
  if (!declared || !errors.empty()) throw std::logic_error{errors.text()};
  relocate(*declared, where);
  return *std::move(declared);
}

void add_local_gateway(const located_number& min_timeout, place where, located_value& components) {
  auto local = component("gateway.local", where);
  if (min_timeout.value < 3 * second_ms)
    put(local, "touch_interval", duration_scalar((min_timeout.value + 2) / 3, min_timeout.where));
  put(components, "local", std::move(local));
}

located_value components_section(settings& from, const membership& members,
                                 std::vector<store_conversion>& stores) {
  const auto where = from.whole_file();
  const auto tick = from.number("tickTime", 1, hour_ms).value_or(located_number{3000, where});
  const auto min_timeout = session_limit(from, "minSessionTimeout", tick, 2);
  const auto access = read_logins(from, members.is_ensemble);
  auto components = mapping(where);
  put(components, "log", log_component(from));
  put(components, "tree", tree_component(from));
  if (members.is_ensemble && !members.servers.empty()) {
    const auto add = from.options().is_trial ? add_observer : add_replication;
    add(from, members, access, tick, stores, components);
  } else {
    put(components, "broadcast", component("broadcast.local", where));
  }
  put(components, "sessions", session_component(from, min_timeout, tick));
  if (const auto* setting = from.enabled("audit.enable")) {
    auto audit = component("audit.file", setting->where);
    put(audit, "writes", scalar("true", setting->where));
    put(components, "audit", std::move(audit));
  }
  add_gateways(from, members, access, stores, components);
  if (!from.options().is_trial) add_local_gateway(min_timeout, where, components);
  return components;
}

/// The low byte of a server's id begins its session ids. Trials beside different members count
/// down to different ids.
std::int64_t trial_id(const membership& members) {
  std::set<std::int64_t> taken;
  for (const auto& [id, line] : members.servers)
    taken.insert(id);
  for (const auto& [id, renumbered] : members.renumbered_ids)
    taken.insert(id & 0xFF);
  auto skipped = std::distance(members.servers.begin(), members.servers.find(members.own_id.value));
  std::int64_t id = 127;
  while (id > 1 && (taken.contains(id) || skipped-- > 0))
    --id;
  return id;
}

zookeeper_resources resources_of(settings& from, const membership& members,
                                 const std::string& data_dir) {
  const auto log_dir = from.path("dataLogDir");
  zookeeper_resources used{.ports = {},
                           .data_dir = data_dir,
                           .log_dir = log_dir ? log_dir->value : data_dir,
                           .is_on_this_machine = from.host().exists(data_dir + "/myid"),
                           .host = members.own_line()->value.quorum.host};
  for (const auto& [id, line] : members.servers) {
    used.ports.insert({line.value.quorum.port, line.value.election_port});
    for (const auto& client : {line.value.client, line.value.secure_client})
      if (client) used.ports.insert(client->port);
  }
  for (const auto* key :
       {"clientPort", "secureClientPort", "observerMasterPort", "admin.serverPort",
        "metricsProvider.httpPort", "metricsProvider.httpsPort"})
    if (const auto port = from.number(key, -1, 65535))
      used.ports.insert(static_cast<int>(port->value));
  const auto has_admin_server = from.boolean("admin.enableServer");
  if (from.find("admin.serverPort") == nullptr && (!has_admin_server || has_admin_server->value))
    used.ports.insert(8080);
  if (from.find("metricsProvider.httpPort") == nullptr &&
      from.find("metricsProvider.className") != nullptr)
    used.ports.insert(7000);
  return used;
}

std::optional<translation> translate_trial(settings& from, const membership& members,
                                           const std::string& data_dir) {
  const auto where = from.whole_file();
  auto& report = from.report();
  if (!members.is_ensemble) {
    report.error(where, "a standalone ZooKeeper has no quorum port that Troupe could follow",
                 "rehearse the switch with `troupe migrate --check` instead");
  }
  if (report.has_errors()) return std::nullopt;
  translation trial{mapping(where), {}, {}, resources_of(from, members, data_dir)};
  auto components = components_section(from, members, trial.stores);
  report_unused_keys(from);
  if (report.has_errors()) return std::nullopt;
  if (const auto* limit = components.find("clients")->value.find("max_packet_bytes"))
    put(components.find("broadcast")->value, "max_packet_bytes", limit->value);
  auto node = mapping(where);
  put(node, "id", scalar(trial_id(members), where));
  put(trial.deployment, "troupe", scalar("1", where));
  put(trial.deployment, "node", std::move(node));
  put(trial.deployment, "components", std::move(components));
  return trial;
}

}  // namespace

bool sets_peer_secret(const std::vector<std::string>& assignments) {
  return std::ranges::any_of(assignments, [](const std::string& assignment) {
    return assignment.starts_with("peers.secret=") || assignment.starts_with("peers.secret_file=");
  });
}

std::optional<translation> translate(const std::string& path, std::string_view bytes,
                                     const translate_options& options, machine& host,
                                     diagnostics& report) {
  auto id = options.id;
  settings from{path, bytes, options, host, report};
  if (report.has_errors()) return std::nullopt;
  const auto where = from.whole_file();
  const auto configured_dir = from.path("dataDir");
  if (from.find("dataDir") == nullptr) {
    report.error(where, "dataDir is not set",
                 "add ZooKeeper's dataDir, as in dataDir=/var/lib/zookeeper");
    id = 1;  // There is no myid to read, but the other settings can still be checked.
  }
  const auto data_dir = configured_dir.value_or(located<std::string>{{}, where});
  const auto members = read_membership(from, data_dir, id);
  if (options.is_trial) return translate_trial(from, members, data_dir.value);

  auto root = mapping(where);
  put(root, "troupe", scalar("1", where));
  put(root, "node", node_section(from, data_dir, members.own_id));
  std::vector<store_conversion> stores;
  auto components = components_section(from, members, stores);
  const auto defaults = default_components(where);
  std::vector<std::string> plugins;
  for (const auto& plugin : defaults.entries) {
    plugins.push_back(plugin.key.text);
    put_all(components, plugin.value);
  }
  put(root, "plugins", list_of(plugins, where));
  put(root, "components", std::move(components));
  report_unused_keys(from);
  if (report.has_errors()) return std::nullopt;
  translation translated{std::move(root), {}, std::move(stores)};
  if (options.migration_dir) translated.renumbered_ids = members.renumbered_ids;
  return translated;
}

}  // namespace troupe::cli::zoo_cfg
