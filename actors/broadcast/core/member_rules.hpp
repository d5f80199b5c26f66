/// How a leader answers requests about the members.
#pragma once

#include <troupe/base/membership.hpp>

#include "actors/broadcast/core/zab/overview.hpp"
#include "actors/broadcast/core/zab/roster.hpp"

namespace troupe::broadcast {

/// The state of an established leader when a request arrives.
struct leader_view {
  server_id self;
  const zab::roster& members;
  const zab::overview& ensemble;
  bool reconfig_enabled = false;
  bool busy = false;  ///< An earlier change or a handover is not finished.
};

struct member_decision {
  member_ruling ruling;
  server_id heir = {};  ///< If not 0, the leader hands over to it once the tree accepts the ruling.
};

[[nodiscard]] member_decision decide_member_request(const member_request& request,
                                                    const leader_view& view);

}  // namespace troupe::broadcast
