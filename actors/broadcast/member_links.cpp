#include "actors/broadcast/member_links.hpp"

#include <utility>

namespace troupe::broadcast {

role::peer::membership to_membership(server_id self, member_list members, quorum_system voters) {
  role::peer::membership made{self, std::move(voters), {}};
  for (const auto& [id, entry] : members.members) {
    made.addresses.emplace_back(id, entry.address());
    if (!made.voters.is_voter(id)) made.observers.push_back(id);
  }
  made.list = std::move(members);
  return made;
}

std::optional<role::peer::membership> member_links::take_update(const zab::member& core) {
  const auto& members = core.members();
  if (!members.is_dynamic() && !was_dynamic_) return std::nullopt;
  if (members.revision() == revision_ && core.serves() == served_) return std::nullopt;
  revision_ = members.revision();
  served_ = core.serves();
  was_dynamic_ = members.is_dynamic();
  auto next = members.everyone();
  // A removed leader still has to name its successor.
  if (served_ && core.leader_id() && !next.members.contains(*core.leader_id())) {
    const auto leader = linked_.members.find(core.leader_id().value_or(server_id{}));
    if (leader != linked_.members.end()) next.members.insert(*leader);
  }
  if (!served_) next.members.insert(members.file().members.begin(), members.file().members.end());
  linked_ = next;
  auto update = to_membership(self_, std::move(next), members.current_voters());
  // The deployment file of a removed server still lists it, but it neither votes nor observes.
  if (!members.admits(self_)) std::erase(update.observers, self_);
  return update;
}

}  // namespace troupe::broadcast
