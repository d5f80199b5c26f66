/// How the leader's tree asks the other members' trees about one-time watches.
/// @internal Not part of the supported interface (docs/reference/interface.md).
#pragma once

#include <cstdint>
#include <string>
#include <utility>
#include <vector>

#include <troupe/roles/handle.hpp>

namespace troupe::role::watches {

/// Asks which of these subtrees contain a znode with a one-time watch. The leader's broadcast sends
/// it to all members that serve clients.
struct query {
  std::uint64_t round = 0;  ///< No two queries of one ensemble have the same number.
  std::vector<std::string> subtrees;
  /// The bytes that may go in each mount, which a member's warnings about full limits leave out.
  std::vector<std::pair<std::string, std::int64_t>> reclaimable = {};
};
/// One member's answer. The leader's tree gets a single one, after all members have answered.
struct answer {
  std::uint64_t round = 0;
  std::vector<std::uint32_t> watched;  ///< Positions in `query::subtrees`.
};
/// A member no longer follows this leader, so its clients must set their watches again.
struct member_lost {};

using tree = handle<query, answer, member_lost>;
struct attach {
  watches::tree tree;
};
using relay = handle<attach, query, answer>;

}  // namespace troupe::role::watches

TROUPE_MESSAGE(troupe::role::watches::query)
TROUPE_MESSAGE(troupe::role::watches::answer)
TROUPE_MESSAGE(troupe::role::watches::member_lost)
TROUPE_MESSAGE(troupe::role::watches::attach)
