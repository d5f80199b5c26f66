/// Removes the semaphores that `acquire_permits` has created, with their parents.
#pragma once

#include <string>

#include "core/acquire.hpp"

namespace troupe::sdk {
class idle_clock;
}

namespace locks {

/// The sweep continues among the children of `parent`. That is empty before and after a pass.
struct sweep_position {
  std::string parent = {}, after = {};
};
/// Does one step of a pass through the mount, and returns the position of the next.
sweep_position sweep_semaphores(troupe::decision_tree& tree, const mount_rules& rules,
                                troupe::sdk::idle_clock& idle, sweep_position at);

}  // namespace locks
