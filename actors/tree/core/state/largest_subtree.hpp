/// Finds the place that fills the tree.
#pragma once

#include <string>

#include "actors/tree/core/state/node_store.hpp"

namespace troupe::tree {

/// Returns the deepest subtree that takes over half of the tree's memory, or else the largest one.
/// A large tree is estimated from a sample, so the work is bounded. Empty if there is only the
/// root.
std::string largest_subtree(const node_store& nodes);

}  // namespace troupe::tree
