#include "actors/peer/settings.hpp"

#include <algorithm>
#include <chrono>
#include <set>

#include <troupe/base/text.hpp>
#include <troupe/roles/peer.hpp>
#include <troupe/sdk/tls_options.hpp>

#include "actors/peer/secret_file.hpp"

namespace troupe::peer {
namespace {

using namespace std::chrono_literals;
using sdk::option_problem;
using sdk::option_spec;
using sdk::option_values;
using problems = std::vector<option_problem>;

constexpr std::int64_t kib = 1024;
constexpr std::int64_t mib = 1024 * kib;

server_id id_of(std::int64_t number) { return {static_cast<std::uint32_t>(number)}; }

std::string members_text(const option_values& values) {
  return joined(values.addresses("members"), ", ", [](const auto& member) { return member.first; });
}

std::set<std::int64_t> voter_numbers(const option_values& values) {
  std::set<std::int64_t> voters;
  for (const auto& [id, where] : values.addresses("members"))
    voters.insert(id);
  if (values.has("observers")) {
    for (const auto id : values.ids("observers"))
      voters.erase(id);
  }
  return voters;
}

/// What `option` says about `id`, which should be a voter.
void check_voter(const option_values& values, const char* option, std::int64_t id, problems& to) {
  const auto number = std::to_string(id);
  if (!values.addresses("members").contains(id)) {
    to.push_back({option, formatted("server {} is not a member", number),
                  "use the id of a member: " + members_text(values)});
  } else if (!voter_numbers(values).contains(id)) {
    to.push_back({option, formatted("server {} is an observer, and observers do not vote", number),
                  "remove it from this option, or from observers"});
  }
}

void check_members(const option_values& values, problems& to) {
  const auto& members = values.addresses("members");
  if (members.empty()) {
    to.push_back(
        {"members", "the list of members is empty", "name all servers: { 1: \"host:2888\", ... }"});
  }
  for (auto one = members.begin(); one != members.end(); ++one) {
    if (one->second.port == 0) {
      to.push_back(
          {"members",
           formatted("server {} has port 0, to which the other members cannot connect", one->first),
           "give it a port, such as 2888"});
    }
    for (auto other = members.begin(); other != one; ++other) {
      if (other->second != one->second) continue;
      to.push_back({"members",
                    formatted("servers {} and {} have the same address {}", other->first,
                              one->first, sdk::to_string(one->second)),
                    "give each its own host or port"});
    }
  }
}

void check_votes(const option_values& values, problems& to) {
  if (values.has("observers")) {
    for (const auto id : values.ids("observers")) {
      if (values.addresses("members").contains(id)) continue;
      to.push_back({"observers", formatted("server {} is not a member", id),
                    "add it to members, with its address, or use the id of a member: " +
                        members_text(values)});
    }
    if (voter_numbers(values).empty()) {
      to.push_back({"observers", "all members are observers, so there is no voter",
                    "remove at least one member from observers"});
    }
  }
  if (values.has("weights")) {
    for (const auto& [id, weight] : values.numbers("weights"))
      check_voter(values, "weights", id, to);
  }
  if (!values.has("groups")) return;
  auto left = voter_numbers(values);
  for (const auto& group : values.id_groups("groups")) {
    for (const auto id : group) {
      check_voter(values, "groups", id, to);
      left.erase(id);
    }
  }
  for (const auto id : left) {
    to.push_back({"groups", formatted("server {} votes, but is in no group", id),
                  "put it into a group, or make it an observer"});
  }
}

/// A server both listens and dials, so its own port and those of the others count.
void check_protection(const option_values& values, problems& to) {
  if (values.has("secret") || values.has("secret_file") || values.boolean("trusted_network") ||
      sdk::tls_options::of(values).is_mutual())
    return;
  const auto report = [&](const char* option, const sdk::address& port) {
    to.push_back({option,
                  formatted("the peer port {} is beyond loopback and has neither a secret nor "
                            "mutual TLS, so any host that reaches it could pose as a member",
                            sdk::to_string(port)),
                  protection_advice});
  };
  if (values.has("listen") && !sdk::is_loopback(values.address("listen")))
    return report("listen", values.address("listen"));
  for (const auto& [id, where] : values.addresses("members"))
    if (!sdk::is_loopback(where)) return report("members", where);
}

std::uint32_t weight_of(const option_values& values, std::int64_t id) {
  if (!values.has("weights")) return 1;
  const auto& weights = values.numbers("weights");
  const auto found = weights.find(id);
  return found == weights.end() ? 1 : static_cast<std::uint32_t>(found->second);
}

std::vector<option_spec> link_options() {
  return {
      option_spec::duration("keep_alive",
                            "Idle time after which the server sends a heartbeat on a link to "
                            "another member.")
          .by_default(200ms)
          .between(1ms, 1min),
      option_spec::duration("silence", "A link that has received nothing for this time is closed, "
                                       "unless the server itself has paused reading. Also the "
                                       "timeout for connecting and for the handshake.")
          .by_default(2s)
          .between(2ms, 10min),
      option_spec::duration("dial_retry", "Maximum pause between two attempts to connect to a "
                                          "server. The pause grows with each failed attempt.")
          .by_default(500ms)
          .between(10ms, 10min),
      option_spec::bytes("max_unsent_bytes", "Size limit for a link's unsent data, not counting "
                                             "the largest message. Above it, the link is closed.")
          .by_default(128 * mib)
          .between(64 * mib, 16 * 1024 * mib),
      option_spec::bytes("max_untaken_bytes",
                         "Size limit for a link's received but unprocessed messages. At this "
                         "limit, the server stops reading from the link; it resumes at half of it.")
          .by_default(16 * mib)
          .between(kib, 1024 * mib)};
}

}  // namespace

std::vector<option_spec> options() {
  std::vector<option_spec> all{
      option_spec::addresses(
          "members",
          "All servers of the ensemble by id, including observers and this server, with the "
          "addresses of their peer ports. Host names are resolved again for each connection. "
          "After a membership change at run time, the stored member list takes precedence.")
          .for_example("{ 1: \"localhost:2888\" }"),
      option_spec::ids("observers", "Members that do not vote. After a membership change at run "
                                    "time, the stored member list decides instead.")
          .not_required()
          .for_example("[ 4, 5 ]"),
      option_spec::numbers("weights",
                           "The weight of each voter's vote; 1 for a voter that is not listed.")
          .not_required()
          .between(1, 1000)
          .for_example("{ 1: 2 }"),
      option_spec::id_groups("groups",
                             "Groups of voters for a hierarchical quorum, which needs a majority "
                             "of the votes in a majority of the groups. Each voter is in one "
                             "group.")
          .not_required()
          .for_example("[ [ 1, 2, 3 ], [ 4, 5, 6 ], [ 7, 8, 9 ] ]"),
      option_spec::addresses("client_addresses",
                             "The members' addresses for ZooKeeper clients, to publish in "
                             "/zookeeper/config. Curator can replace its connect string with "
                             "them.")
          .not_required()
          .for_example("{ 1: \"localhost:2181\" }"),
      option_spec::numbers("election_ports",
                           "Election ports to publish in /zookeeper/config, whose syntax requires "
                           "them. Troupe does not use them.")
          .not_required()
          .between(1, 65535)
          .for_example("{ 1: 3888 }"),
      option_spec::address(
          "listen",
          "Address and port for the other members. If left out, the server listens on the port of "
          "its entry in members: on loopback if all entries are loopback addresses, otherwise on "
          "all addresses (IPv4 only, if its entry is an IPv4 address).")
          .not_required()
          .for_example("\"0.0.0.0:2888\""),
      option_spec::text("secret",
                        "The secret with which members authenticate each other. A peer port "
                        "beyond loopback needs a secret, mutual TLS or trusted_network.")
          .not_required()
          .secret()
          .reloadable()
          .for_example("${TROUPE_SECRET}"),
      option_spec::text("secret_file", "A file whose content, without trailing line breaks, is the "
                                       "secret. A relative path starts at node.data_dir.")
          .not_required()
          .reloadable()
          .for_example("/etc/troupe/secret"),
      option_spec::text("next_secret_file", "A file with a second valid secret, for a rotation. "
                                            "Two members link if they have a secret in common.")
          .not_required()
          .reloadable()
          .for_example("/etc/troupe/next-secret"),
      option_spec::boolean("trusted_network",
                           "States that only the members can reach the peer ports, so a link needs "
                           "no secret. A server that has a secret then also links to members "
                           "without one.")
          .by_default(false)
          .reloadable()};
  sdk::tls_options::declare(all);
  for (auto& one : link_options())
    all.push_back(std::move(one));
  return all;
}

problems problems_of(const option_values& values, network on) {
  problems found;
  check_members(values, found);
  check_votes(values, found);
  sdk::tls_options::check(values, found);
  if (sdk::tls_options::of(values).mode != sdk::tls_mode::off && !values.has("tls_ca")) {
    found.push_back({"tls", "TLS is on, but tls_ca is not set, so the other members' certificates "
                            "cannot be verified",
                     "set tls_ca to the certificate file of the CA that signs them"});
  }
  if (values.has("secret") && values.has("secret_file")) {
    found.push_back({"secret_file", "secret and secret_file are both given", "remove one of them"});
  }
  for (const auto* const option : {"secret_file", "next_secret_file"})
    if (auto problem = check_secret_file(values, option)) found.push_back(*std::move(problem));
  if (values.has("next_secret_file") && !values.has("secret") && !values.has("secret_file")) {
    found.push_back({"next_secret_file", "next_secret_file needs secret or secret_file",
                     "to finish a rotation, rename the option to secret_file"});
  }
  if (values.has("secret") && values.text("secret").empty()) {
    found.push_back({"secret", "the secret is empty", "give one, or remove the option"});
  }
  if (on == network::real) check_protection(values, found);
  if (values.duration("silence") < 2 * values.duration("keep_alive")) {
    found.push_back(
        {"silence", "silence is less than twice keep_alive",
         "raise silence or lower keep_alive, so that one late heartbeat does not close the link"});
  }
  return found;
}

problems problems_for(const option_values& values, server_id self) {
  if (values.addresses("members").contains(self.value)) return {};
  return {{"members",
           formatted("node.id is {}, which is not among the member ids ({})", self.value,
                     members_text(values)),
           "add this server to members, or start with the id of a member: --set node.id=ID"}};
}

quorum_system voters_of(const option_values& values) {
  if (values.has("groups")) {
    std::vector<quorum_system::weights> groups;
    for (const auto& group : values.id_groups("groups")) {
      auto& made = groups.emplace_back();
      for (const auto id : group)
        made[id_of(id)] = weight_of(values, id);
    }
    return quorum_system::hierarchical(groups);
  }
  quorum_system::weights weights;
  for (const auto id : voter_numbers(values))
    weights[id_of(id)] = weight_of(values, id);
  return quorum_system::weighted(weights);
}

member_list member_list_of(const option_values& values) {
  member_list list;
  for (const auto& [id, where] : values.addresses("members")) {
    member_entry entry{where.host, where.port};
    entry.observer = !voter_numbers(values).contains(id);
    entry.weight = weight_of(values, id);
    if (values.has("election_ports") && values.numbers("election_ports").contains(id))
      entry.election_port = static_cast<std::uint16_t>(values.numbers("election_ports").at(id));
    if (values.has("client_addresses") && values.addresses("client_addresses").contains(id)) {
      const auto& client = values.addresses("client_addresses").at(id);
      if (client.port != 0) entry.client_address = sdk::to_string(client);
    }
    list.members.emplace(id_of(id), std::move(entry));
  }
  if (!values.has("groups")) return list;
  std::uint32_t number = 0;
  for (const auto& group : values.id_groups("groups")) {
    ++number;
    for (const auto id : group)
      list.members.at(id_of(id)).group = number;
  }
  return list;
}

std::vector<server_id> observers_of(const option_values& values) {
  std::vector<server_id> observers;
  if (values.has("observers")) {
    for (const auto id : values.ids("observers"))
      observers.push_back(id_of(id));
  }
  std::sort(observers.begin(), observers.end());
  return observers;
}

std::string own_host(const option_values& values, server_id self) {
  return values.addresses("members").at(self.value).host;
}

sdk::address listen_address(const option_values& values, server_id self) {
  if (values.has("listen")) return values.address("listen");
  const auto& members = values.addresses("members");
  const auto& own = members.at(self.value);
  const auto is_local = [](const auto& member) { return sdk::is_loopback(member.second); };
  if (std::ranges::all_of(members, is_local)) {
    // `localhost` can have two addresses. A dialling member tries both.
    const bool is_name = own.host.find_first_of(".:") == std::string::npos;
    return {is_name ? "127.0.0.1" : own.host, own.port};
  }
  // A host name can resolve to either family.
  const bool is_ipv4 = own.host.find_first_not_of("0123456789.") == std::string::npos;
  return {is_ipv4 ? "0.0.0.0" : "::", own.port};
}

sdk::declarations declare(const option_values& values, server_id self) {
  const auto* option = values.has("listen") ? "listen" : "members";
  const auto where = listen_address(values, self);
  sdk::declarations declared{.traits = {role::peer::reconfig_trait}, .ports = {{option, where}}};
  declared.ports.front().member_host = own_host(values, self);
  if (values.addresses("members").size() > 1) declared.traits.emplace_back(sdk::trait::ensemble);
  for (const auto id : voter_numbers(values))
    declared.traits.push_back(sdk::trait::voter(id));
  return declared;
}

}  // namespace troupe::peer
