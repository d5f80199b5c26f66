/// The servers that a member keeps links to.
#pragma once

#include <cstdint>
#include <optional>

#include <troupe/roles/peer.hpp>

#include "actors/broadcast/core/zab/member.hpp"

namespace troupe::broadcast {

/// A member links to the committed and the pending members, and to its leader. While it does not
/// serve, it also links to the servers in its deployment file, which may know newer members.
class member_links {
public:
  explicit member_links(server_id self) : self_(self) {}

  /// Returns what the peer component and the election must use, if that may have changed.
  [[nodiscard]] std::optional<role::peer::membership> take_update(const zab::member& core);

private:
  const server_id self_;
  std::uint64_t revision_ = 0;
  bool served_ = false;
  bool was_dynamic_ = false;
  member_list linked_;
};

/// Describes `members` to the users of the peer links.
[[nodiscard]] role::peer::membership to_membership(server_id self, member_list members,
                                                   quorum_system voters);

}  // namespace troupe::broadcast
