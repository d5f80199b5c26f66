/// The children of large znodes in name order.
#pragma once

#include <string_view>

#include <absl/container/btree_set.h>
#include <absl/container/node_hash_map.h>

#include "actors/tree/core/state/node_store.hpp"

namespace troupe::tree {

/// A cache that is no part of the replicated state. A znode gets an index when a decision first
/// pages through its children, and keeps it until it has no children. The names point into the
/// nodes, which do not move.
class child_order {
public:
  using names = absl::btree_set<std::string_view>;

  /// Valid until the next change of the tree. `parent` must have children.
  const names& of(const node_store& nodes, const node& parent) {
    const auto [found, is_new] = indexes_.try_emplace(&parent);
    if (!is_new) return found->second;
    for (const node* child = nodes.first_child(parent); child; child = nodes.next_sibling(*child))
      found->second.insert(child->name());
    return found->second;
  }

  void inserted(const node& parent, const node& child) {
    if (indexes_.empty()) return;
    if (const auto found = indexes_.find(&parent); found != indexes_.end())
      found->second.insert(child.name());
  }
  /// Call before the node store erases `child`.
  void erasing(const node& parent, const node& child) {
    if (indexes_.empty()) return;
    const auto found = indexes_.find(&parent);
    if (found == indexes_.end()) return;
    found->second.erase(child.name());
    if (found->second.empty()) indexes_.erase(found);
  }
  void clear() { indexes_.clear(); }

private:
  absl::node_hash_map<const node*, names> indexes_;
};

}  // namespace troupe::tree
