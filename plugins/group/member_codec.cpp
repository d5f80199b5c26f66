// Converts members to and from their Cap'n Proto structs.
#include "group_store.hpp"

namespace groups {
namespace {

/// Adding a settle period to a stored time cannot overflow.
constexpr std::int64_t max_departed_ms = std::int64_t{1} << 62U;

bool is_valid_member(const group_member& member) {
  return !member.name.empty() && is_usable_name(member.name) &&
         member.name.find('/') == std::string::npos && member.state != api::State::JOINING &&
         member.state <= api::State::GONE && member.departed_ms >= 0 &&
         member.departed_ms <= max_departed_ms;
}

}  // namespace

void write_member(const group_member& member, api::Member::Builder out) {
  out.setMember(member.name);
  out.setIncarnation(member.incarnation);
  out.setWeight(member.weight);
}

std::optional<std::vector<group_member>>
read_members(capnp::List<api::StoredMember>::Reader stored) {
  std::vector<group_member> members;
  for (const auto entry : stored) {
    const auto member = entry.getMember();
    members.push_back({std::string{sdk::view_of(member.getMember())}, member.getIncarnation(),
                       member.getWeight(), entry.getNative(), entry.getState(),
                       entry.getDepartedMs(), entry.getIsLeaving(),
                       std::string{sdk::view_of(entry.getTakeoverHash())}});
    if (!is_valid_member(members.back())) return std::nullopt;
  }
  return members;
}

void write_members(const std::vector<group_member>& members,
                   capnp::List<api::StoredMember>::Builder stored) {
  for (unsigned i = 0; i < stored.size(); ++i) {
    write_member(members[i], stored[i].initMember());
    stored[i].setNative(members[i].native);
    stored[i].setState(members[i].state);
    stored[i].setDepartedMs(members[i].departed_ms);
    stored[i].setIsLeaving(members[i].is_leaving);
    if (!members[i].takeover_hash.empty()) stored[i].setTakeoverHash(members[i].takeover_hash);
  }
}

}  // namespace groups
