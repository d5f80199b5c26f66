#include "actors/tree/core/state/child_order.hpp"

#include <algorithm>
#include <cstdint>
#include <utility>

namespace troupe::tree {

const child_order::names& child_order::of(const node& parent) {
  const auto [found, is_new] = indexes_.try_emplace(&parent);
  if (is_new) {
    add(found->second, nodes_.first_child(parent), SIZE_MAX);
  } else if (const auto begun = find_build(parent); begun != builds_.end()) {
    add(found->second, begun->next, SIZE_MAX);
    builds_.erase(begun);
  }
  return found->second;
}

index_wait child_order::request(const node& parent, std::size_t& allowance) {
  const auto count = static_cast<std::size_t>(nodes_.num_children(parent));
  if (count == 0) return {};
  const auto [found, is_new] = indexes_.try_emplace(&parent);
  if (!is_new) {
    const auto begun = find_build(parent);
    return begun == builds_.end() ? index_wait{} : begun->lifetime;
  }
  if (count > allowance) {
    builds_.push_back({&parent, nodes_.first_child(parent)});
    return builds_.back().lifetime;
  }
  allowance -= count;
  add(found->second, nodes_.first_child(parent), count);
  return {};
}

void child_order::advance() {
  if (builds_.empty()) return;
  auto first = std::move(builds_.front());
  builds_.pop_front();
  first.next = add(indexes_.at(first.parent), first.next, names_per_step);
  if (first.next != nullptr) builds_.push_back(std::move(first));
}

void child_order::clear() {
  builds_.clear();
  indexes_.clear();
}

std::deque<child_order::build>::iterator child_order::find_build(const node& parent) {
  return std::ranges::find(builds_, &parent, &build::parent);
}

const node* child_order::add(names& index, const node* next, std::size_t limit) const {
  for (; next != nullptr && limit > 0; next = nodes_.next_sibling(*next), --limit)
    index.insert(next->name());
  return next;
}

void child_order::erase_name(const node& parent, const node& child) {
  const auto found = indexes_.find(&parent);
  if (found == indexes_.end()) return;
  if (const auto begun = find_build(parent); begun != builds_.end() && begun->next == &child) {
    begun->next = nodes_.next_sibling(child);
    if (begun->next == nullptr) builds_.erase(begun);
  }
  found->second.erase(child.name());
  if (nodes_.num_children(parent) == 1) indexes_.erase(found);
}

}  // namespace troupe::tree
