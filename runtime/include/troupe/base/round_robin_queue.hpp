/// A queue in which a large group of items does not delay the other groups.
/// @internal Not part of the supported interface (docs/reference/interface.md).
#pragma once

#include <map>
#include <utility>

#include <troupe/base/check.hpp>
#include <troupe/base/fifo.hpp>

namespace troupe {

/// Items with the same key leave in their order. The keys take turns, one item each.
template <class Key, class Item>
class round_robin_queue {
public:
  round_robin_queue() = default;
  round_robin_queue(const round_robin_queue&) = delete;
  round_robin_queue& operator=(const round_robin_queue&) = delete;

  [[nodiscard]] bool empty() const noexcept { return groups_.empty(); }

  void push(const Key& key, Item item) {
    const auto [group, is_new] = groups_.try_emplace(key);
    group->second.push(std::move(item));
    if (is_new) turns_.push(position{group});
  }

  Item pop() {
    TROUPE_CHECK(!empty(), "the queue has an item");
    const auto group = turns_.pop();
    auto item = group->second.pop();
    if (group->second.empty())
      groups_.erase(group);
    else
      turns_.push(position{group});
    return item;
  }

private:
  using position = typename std::map<Key, fifo<Item>>::iterator;

  std::map<Key, fifo<Item>> groups_;  ///< No group is empty.
  fifo<position> turns_;              ///< Has each group once.
};

}  // namespace troupe
