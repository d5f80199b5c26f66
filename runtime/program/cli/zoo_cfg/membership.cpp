#include "runtime/program/cli/zoo_cfg/membership.hpp"

#include <algorithm>
#include <set>
#include <utility>

#include <troupe/base/text.hpp>
#include <troupe/config/scalars.hpp>

#include "runtime/program/cli/zoo_cfg/text.hpp"

namespace troupe::cli::zoo_cfg {
namespace {

using config::quoted;

constexpr std::int64_t max_server_id = 254;

result<sdk::address> parse_endpoint(std::string_view text) {
  auto parsed = config::parse_address(text);
  if (!parsed.value) return failure{parsed.problem.message};
  if (parsed.value->port == 0) return failure{"a port cannot be 0"};
  return std::move(*parsed.value);
}

/// Parses `HOST:PORT:PORT[:ROLE]`.
result<server_line> parse_quorum_address(std::string_view text) {
  const auto host_end = text.find(':', text.starts_with('[') ? text.find(']') : 0);
  if (host_end == std::string_view::npos) return failure{"the ports are missing"};
  const std::string host{text.substr(0, host_end + 1)};
  const auto fields = split(text.substr(host_end + 1), ":");
  if (fields.size() < 2) return failure{"the election port is missing"};
  if (fields.size() > 3) return failure{"it has too many colons; put an IPv6 address in brackets"};
  const auto quorum = parse_endpoint(host + std::string{fields[0]});
  if (!quorum) return quorum.error();
  const auto election = parse_endpoint(host + std::string{fields[1]});
  if (!election) return election.error();
  const auto role = fields.size() == 3 ? lower_case(fields[2]) : "participant";
  if (role != "participant" && role != "observer")
    return failure{formatted("the role {} is neither participant nor observer", quoted(role))};
  server_line line;
  line.quorum = *quorum;
  line.election_port = election->port;
  line.is_observer = role == "observer";
  return line;
}

bool is_valid_server_id(std::int64_t id) { return id >= 1 && id <= max_server_id; }

/// Returns 0 for an id without a server line that the renumbering has given to another member.
std::int64_t troupe_id_of(std::int64_t id, const membership& members) {
  for (const auto& [old_id, new_id] : members.renumbered_ids) {
    if (id == old_id) return new_id;
    if (id == new_id && members.is_ensemble) return 0;
  }
  return id;
}

std::optional<std::int64_t> server_id_of(std::string_view text, place where,
                                         const membership& members, settings& from) {
  const auto id = to_integer(text);
  if (id && is_valid_server_id(troupe_id_of(*id, members))) return troupe_id_of(*id, members);
  if (!id) {
    from.report().error(where, quoted(text) + " is not a server id", "write a decimal number");
  } else if (from.options().migration_dir) {
    from.report().error(where, formatted("server {} cannot be renumbered", *id),
                        "add a server line with this id; an ensemble can have at most 254 servers");
  } else {
    from.report().error(where, "Troupe's server ids go from 1 to 254, and this is " + quoted(text),
                        "if the id is mistyped, correct it; otherwise run `troupe migrate ZOO_CFG "
                        "--out DIR` on every member to renumber the servers");
  }
  return std::nullopt;
}

/// The N of a key such as `server.N`.
std::string_view id_in_key(const property& setting) {
  return std::string_view{setting.key}.substr(setting.key.find('.') + 1);
}

void read_servers(settings& from, membership& members) {
  auto& report = from.report();
  const auto lines = from.with_prefix("server.");
  const auto standalone = from.boolean("standaloneEnabled");
  members.is_ensemble = lines.size() > (!standalone || standalone->value ? 1U : 0U);
  // No other server knows the id of a standalone server.
  if (from.options().migration_dir || !members.is_ensemble) {
    std::set<std::int64_t> ids;
    for (const auto* setting : lines)
      if (const auto id = to_integer(id_in_key(*setting))) ids.insert(*id);
    members.renumbered_ids = renumber_servers(ids);
  }
  for (const auto* setting : lines) {
    const auto id = server_id_of(id_in_key(*setting), setting->where, members, from);
    const auto line = parse_server_line(setting->value);
    if (!line) {
      report.error(setting->where, "invalid server line: " + line.error().message,
                   "write HOST:QUORUM_PORT:ELECTION_PORT[:observer][;[HOST:]CLIENT_PORT]");
    }
    if (!id || !line) continue;
    if (!members.servers.try_emplace(*id, located<server_line>{*line, setting->where}).second)
      report.error(setting->where, formatted("two lines describe server {}", *id),
                   "remove one of the two");
    if (line->has_more_addresses) {
      report.warning(setting->where, formatted("Troupe uses only the first address of server {}, "
                                               "{}; make sure that all members can reach it",
                                               *id, sdk::to_string(line->quorum)));
    }
  }
}

void read_own_id(settings& from, const located<std::string>& data_dir, membership& members) {
  const auto path = data_dir.value + "/myid";
  if (!from.host().exists(path)) {
    if (members.is_ensemble) {
      from.report().error(data_dir.where, path + " does not exist",
                          "create it with this server's id (the N of its server.N line), or, "
                          "except with `troupe convert`, add --set node.id=N");
    }
    return;
  }
  const auto file = from.read_file(path, data_dir.where);
  if (!file) return;
  const auto text = trim(split(trim(file->text), "\n").front());
  // Debian installs a myid with placeholder text, which a standalone server does not need.
  if (!members.is_ensemble && !is_valid_server_id(to_integer(text).value_or(0))) return;
  const place where{file->source, 1, 1, static_cast<std::uint32_t>(text.size())};
  if (!to_integer(text)) {
    from.report().error(where, "myid does not hold a number",
                        "write only this server's id (the N of its server.N line) into the file");
  } else if (const auto id = server_id_of(text, where, members, from)) {
    members.own_id = {*id, where};
  }
}

/// Returns the servers with weight 0, and adds the other weights that differ from 1.
std::set<std::int64_t> add_weights(settings& from, const membership& members,
                                   located_value& options) {
  std::set<std::int64_t> weightless;
  auto weights = mapping(from.whole_file());
  for (const auto* setting : from.with_prefix("weight.")) {
    const auto id = server_id_of(id_in_key(*setting), setting->where, members, from);
    const auto weight = id ? from.number(setting->key, 0, 1000) : std::nullopt;
    if (!id || !weight) continue;
    const auto server = members.servers.find(*id);
    if (server == members.servers.end()) {
      from.report().error(setting->where, formatted("there is no line for server.{}", *id),
                          "remove this weight, or add the server line");
    } else if (weight->value == 0) {
      weightless.insert(*id);
    } else if (weight->value != 1 && !server->second.value.is_observer &&
               weights.find(std::to_string(*id)) == nullptr) {
      weights.where = setting->where;
      put(weights, std::to_string(*id), scalar(weight->value, setting->where));
    }
  }
  if (!weights.entries.empty()) put(options, "weights", std::move(weights));
  return weightless;
}

void add_groups(settings& from, const membership& members, const std::set<std::int64_t>& observers,
                located_value& options) {
  auto groups = list_of({}, from.whole_file());
  for (const auto* setting : from.with_prefix("group.")) {
    std::vector<std::string> voters;
    for (const auto text : split(setting->value, ":")) {
      const auto id = server_id_of(trim(text), setting->where, members, from);
      if (id && !observers.contains(*id)) voters.push_back(std::to_string(*id));
    }
    groups.where = setting->where;
    if (!voters.empty()) groups.items.push_back(list_of(voters, setting->where));
  }
  if (!groups.items.empty()) put(options, "groups", std::move(groups));
}

/// Adds the parts of the server lines that Troupe only publishes in /zookeeper/config.
void add_published_ports(const membership& members, located_value& options) {
  auto elections = mapping(options.where);
  auto clients = mapping(options.where);
  for (const auto& [id, line] : members.servers) {
    put(elections, std::to_string(id), scalar(line.value.election_port, line.where));
    if (const auto& client = line.value.client)
      put(clients, std::to_string(id), scalar(sdk::to_string(*client), line.where));
  }
  put(options, "election_ports", std::move(elections));
  if (!clients.entries.empty()) put(options, "client_addresses", std::move(clients));
}

/// As in ZooKeeper, the server line overrides `peerType`.
void check_peer_type(settings& from, const membership& members) {
  const auto* setting = from.find("peerType");
  const auto* own = members.own_line();
  if (setting == nullptr || own == nullptr) return;
  const auto role = lower_case(setting->value);
  const std::string actual = own->value.is_observer ? "observer" : "participant";
  if (role != "observer" && role != "participant") {
    from.report().error(setting->where, "peerType cannot be " + quoted(setting->value),
                        "write participant or observer");
  } else if (role != actual) {
    from.report().warning(setting->where,
                          formatted("peerType has no effect, because this server's line says {}; "
                                    "remove peerType, or change the role in that line",
                                    actual));
  }
}

}  // namespace

result<server_line> parse_server_line(std::string_view text) {
  const auto parts = split(text, ";");
  if (parts.size() > 3) return failure{"it has too many semicolons"};
  const auto addresses = split(parts[0], "|");
  auto line = parse_quorum_address(trim(addresses[0]));
  if (!line) return line;
  for (std::size_t i = 1; i < addresses.size(); ++i) {
    const auto other = parse_quorum_address(trim(addresses[i]));
    if (!other) return other;
    line->has_more_addresses = true;
    line->is_observer = line->is_observer || other->is_observer;
  }
  for (std::size_t i = 1; i < parts.size(); ++i) {
    const std::string part{trim(parts[i])};
    if (part.empty()) continue;
    const auto address = parse_endpoint(to_integer(part) ? "0.0.0.0:" + part : part);
    if (!address) return address.error();
    (i == 1 ? line->client : line->secure_client) = *address;
  }
  return line;
}

std::map<std::int64_t, std::int64_t> renumber_servers(const std::set<std::int64_t>& ids) {
  std::map<std::int64_t, std::int64_t> renumbered;
  std::int64_t next = 1;
  for (const auto id : ids) {
    if (is_valid_server_id(id)) continue;
    while (next <= max_server_id && ids.contains(next))
      ++next;
    if (next > max_server_id) break;
    renumbered[id] = next++;
  }
  return renumbered;
}

const located<server_line>* membership::own_line() const {
  const auto found = servers.find(own_id.value);
  return found == servers.end() ? nullptr : &found->second;
}

membership read_membership(settings& from, const located<std::string>& data_dir,
                           std::optional<std::int64_t> id) {
  membership members;
  members.own_id.where = from.whole_file();
  const auto errors_before = from.report().errors().size();
  read_servers(from, members);
  if (!members.is_ensemble && !members.servers.empty())
    members.own_id.value = members.servers.begin()->first;
  if (id) {
    members.own_id.value = troupe_id_of(*id, members);
  } else if (from.options().is_trial && !members.servers.empty() &&
             !from.host().exists(data_dir.value + "/myid")) {
    members.own_id.value = members.servers.begin()->first;  // A trial can run on any machine.
  } else {
    read_own_id(from, data_dir, members);
  }
  if (members.is_ensemble && members.own_line() == nullptr &&
      from.report().errors().size() == errors_before) {
    const auto number = std::to_string(id.value_or(members.own_id.value));
    from.report().error(
        members.own_id.where,
        formatted("this is server {}, but there is no line for server.{}", number, number),
        "correct the id, or add the server line");
  }
  check_peer_type(from, members);
  return members;
}

located_value member_options(settings& from, const membership& members) {
  TROUPE_CHECK(!members.servers.empty(), "an ensemble has a server line");
  const auto first_line = members.servers.begin()->second.where;
  auto options = mapping(first_line);
  auto addresses = mapping(first_line);
  for (const auto& [id, line] : members.servers)
    put(addresses, std::to_string(id), scalar(sdk::to_string(line.value.quorum), line.where));
  put(options, "members", std::move(addresses));
  add_published_ports(members, options);

  // A server with weight 0 counts in no quorum and cannot lead, which makes it an observer.
  auto observers = add_weights(from, members, options);
  for (const auto& [id, line] : members.servers)
    if (line.value.is_observer) observers.insert(id);
  auto list = list_of({}, first_line);
  for (const auto id : observers)
    list.items.push_back(scalar(id, members.servers.at(id).where));
  if (!observers.empty()) put(options, "observers", std::move(list));
  add_groups(from, members, observers, options);

  const auto* own = members.own_line();
  if (from.enabled("quorumListenOnAllIPs") == nullptr && own != nullptr)
    put(options, "listen", scalar(sdk::to_string(own->value.quorum), own->where));
  return options;
}

}  // namespace troupe::cli::zoo_cfg
