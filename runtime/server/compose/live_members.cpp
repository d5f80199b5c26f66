#include "runtime/server/compose/live_members.hpp"

#include <algorithm>
#include <cstdint>
#include <set>
#include <string>

#include <troupe/base/text.hpp>

#include "runtime/server/compose/health/judge.hpp"
#include "runtime/server/compose/health/wording.hpp"

namespace troupe::compose {
namespace {

constexpr const char* tcp_peer_type = "peer.tcp";

std::set<std::int64_t> listed_observers(const sdk::option_values& options) {
  if (!options.has("observers")) return {};
  return {options.ids("observers").begin(), options.ids("observers").end()};
}

bool lists_live_members(const sdk::option_values& running, const sdk::option_values& edited,
                        const member_report::values& status) {
  const auto& members = edited.addresses("members");
  std::set<std::int64_t> observers;
  for (const auto& [id, address] : members) {
    const auto number = std::to_string(id);
    if (health::text_in(status, "member_address:" + number) != sdk::to_string(address))
      return false;
    if (health::text_in(status, "member_weight:" + number) == "0") observers.insert(id);
  }
  const auto count = std::ranges::count_if(
      status, [](const auto& fact) { return fact.first.starts_with("member_address:"); });
  // A new voter is an observer until its promotion, which the file need not show.
  const auto listed = listed_observers(edited);
  return count == std::ssize(members) &&
         (listed == observers || listed == listed_observers(running));
}

}  // namespace

bool edits_members(const plan& running, const plan& edited) {
  const auto* const from = running.find_type(tcp_peer_type);
  const auto* const to = edited.find_type(tcp_peer_type);
  return from != nullptr && to != nullptr &&
         (from->options.addresses("members") != to->options.addresses("members") ||
          listed_observers(from->options) != listed_observers(to->options));
}

plan with_live_members(plan running, const plan& edited, const member_report::values& status) {
  const auto* const to = edited.find_type(tcp_peer_type);
  for (auto& from : running.components) {
    if (to == nullptr || from.type->name != tcp_peer_type ||
        !lists_live_members(from.options, to->options, status))
      continue;
    for (const auto* const option : {"members", "observers"}) {
      from.options.set(option, to->options.has(option) ? to->options.all().at(option)
                                                       : sdk::option_value{});
    }
  }
  return running;
}

std::string unlisted_voters(const plan& running, const member_report::values& status) {
  const auto* const peers = running.find_type(tcp_peer_type);
  // The list of a member that does not serve may be the outdated one.
  if (peers == nullptr || health::text_in(status, "serving") != "true") return {};
  const auto quorum = health::voters_in(status);
  std::vector<std::uint32_t> ids;
  for (const auto voter : quorum.voters()) {
    if (!peers->options.addresses("members").contains(voter.value)) ids.push_back(voter.value);
  }
  return joined(ids, ", ");
}

}  // namespace troupe::compose
