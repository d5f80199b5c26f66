/// The decisions that the call tracker submits, and their outcomes.
#pragma once

#include <string>
#include <variant>
#include <vector>

#include "core/acquire.hpp"
#include "core/release.hpp"
#include "core/semaphore.hpp"

namespace locks {

/// Reads the holders of a lock. It also renews a stale claim, or fills a vacant election.
struct look_request {
  std::string path;
  candidates from = {};
};
/// The arguments of `withdraw_permits`.
struct permits_withdrawal {
  permits_ask ask;
  bool even_if_held = false;
  std::vector<blocking> only_if = {};
};
/// Releases a lock or permits whose last lease was dropped.
struct lease_release {
  release_ask ask;
  bool permits = false;
};

using call_decision = std::variant<acquire_ask, permits_ask, withdraw_ask, permits_withdrawal,
                                   look_request, lease_release>;
using decision_outcome = std::variant<refusal, std::vector<taken>, permits_taken, withdraw_done,
                                      lock_state, release_done>;

decision_outcome decide(troupe::decision_tree& tree, const mount_rules& rules,
                        const call_decision& decision);

/// Returns the name under which logs and quarantines know the decision.
[[nodiscard]] const char* name_of(const call_decision& decision) noexcept;

}  // namespace locks
