/// The children of large znodes in name order.
#pragma once

#include <cstddef>
#include <deque>
#include <memory>
#include <string_view>

#include <absl/container/btree_set.h>
#include <absl/container/node_hash_map.h>

#include "actors/tree/core/state/node_store.hpp"
#include "runtime/base/internal/postponable_decision.hpp"

namespace troupe::tree {

/// A cache that is no part of the replicated state. A znode gets an index when a decision first
/// pages through its children, and keeps it until it has no children. The names point into the
/// nodes, which do not move.
///
/// An index has all children of its parent, unless the parent is in `builds_`. Then it has exactly
/// the siblings before the build's `next`, because a new child comes before all others.
class child_order {
public:
  using names = absl::btree_set<std::string_view>;

  /// The names that one decision may sort, and that one step sorts. Each takes up to a microsecond.
  static constexpr std::size_t names_per_decision = 2048, names_per_step = 1024;

  explicit child_order(const node_store& nodes) : nodes_(nodes) {}

  /// Valid until the next change of the tree. `parent` must have children. Completes the index at
  /// once, however long that takes.
  const names& of(const node& parent);
  /// Completes the index of `parent` if `allowance` covers its children, and subtracts them.
  /// Otherwise leaves it to `advance`. The result has expired exactly if the index is complete.
  index_wait request(const node& parent, std::size_t& allowance);

  /// While this is true, `advance` must be called, with other work in between.
  [[nodiscard]] bool is_building() const noexcept { return !builds_.empty(); }
  /// Takes one step. The builds take turns, so that a small one does not wait for a large one.
  void advance();

  void inserted(const node& parent, const node& child) {
    if (indexes_.empty()) return;
    if (const auto found = indexes_.find(&parent); found != indexes_.end())
      found->second.insert(child.name());
  }
  /// Call before the node store erases `child`.
  void erasing(const node& parent, const node& child) {
    if (!indexes_.empty()) erase_name(parent, child);
  }
  void clear();

private:
  struct build {
    const node* parent;
    const node* next;  ///< The first child that the index lacks. Never null.
    std::shared_ptr<const void> lifetime = std::make_shared<char>();  ///< For `index_wait`.
  };

  std::deque<build>::iterator find_build(const node& parent);
  /// Adds up to `limit` children from `next` on. Returns the first one that is left, or null.
  const node* add(names& index, const node* next, std::size_t limit) const;
  void erase_name(const node& parent, const node& child);

  const node_store& nodes_;
  absl::node_hash_map<const node*, names> indexes_;
  std::deque<build> builds_;  ///< Few, because a recipe waits for one at a time.
};

}  // namespace troupe::tree
