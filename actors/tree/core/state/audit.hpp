/// Recounts everything that the state keeps up to date change by change.
#pragma once

#include "actors/tree/core/state/state.hpp"

namespace troupe::tree {

/// Walks the whole tree, and ends the process if a count, an index or the digest differs from its
/// recount. Does nothing unless audits are enabled.
void audit_state(const state& tree);

/// Audits after the first transaction of an epoch, and then at intervals that grow with the tree,
/// so that the cost per transaction is constant. A wrong count stays wrong until it is found.
void audit_state_if_due(const state& tree);

}  // namespace troupe::tree
