/// Audits of the rules by which claims hold a lock. They read no znode, and so cost no budget.
///
/// ZooKeeper clients can create any claims, with equal or negative sequence numbers too. The audits
/// therefore state only what the recipe guarantees for every content of the tree.
#pragma once

#include <vector>

#include "core/claims.hpp"

namespace locks {

/// Audits the order of a queue, and which of its claims are marked as holders.
void audit_queue(const std::vector<claim>& queue);

/// Audits that these claims can hold one lock together.
void audit_holders(dialect how, const std::vector<holder>& holders);

}  // namespace locks
