#include "core/blocking.hpp"

#include <algorithm>

#include <troupe/base/text.hpp>

#include "core/semaphore.hpp"

namespace locks {

namespace {

bool lock_is_so(troupe::decision_tree& tree, const mount_rules& rules, const blocking& what) {
  const auto queue = claims::read(tree, rules.how, what.path);
  if (!queue) return false;
  bool waits = false, holds = false;
  for (const auto& one : queue.value().all()) {
    waits = waits || (one.name == what.waiter && !one.holds);
    holds = holds || (one.name == what.holder && one.holds);
  }
  return waits && holds;
}

bool permits_are_so(troupe::decision_tree& tree, const mount_rules& rules, const blocking& what) {
  const auto where = layout_of(rules.how, what.path);
  if (!tree.node(below(where.queue, what.waiter))) return false;
  if (!what.holder.empty()) return tree.node(below(where.queue, what.holder)).has_value();
  const auto there = std::count_if(what.leases.begin(), what.leases.end(), [&](const auto& name) {
    return tree.node(below(where.leases, name)).has_value();
  });
  return permits_of(tree, what.path) - there < what.count;
}

}  // namespace

std::string to_text(const blocking& what) {
  if (what.count == 0)
    return troupe::formatted("{} waits for {} ({})", what.waiter, what.holder, what.path);
  if (!what.holder.empty())
    return troupe::formatted("{} waits behind {} ({})", what.waiter, what.holder, what.path);
  auto text = troupe::formatted("{} waits for {}{}{}), but permits are held by {}", what.waiter,
                                what.count, what.count == 1 ? " permit (" : " permits (", what.path,
                                what.leases.front());
  if (what.leases.size() > 1)
    text += troupe::formatted(" and {}{}", what.leases.size() - 1,
                              what.leases.size() == 2 ? " other lease" : " other leases");
  return text;
}

bool all_so(troupe::decision_tree& tree, const mount_rules& rules,
            const std::vector<blocking>& what) {
  return std::all_of(what.begin(), what.end(), [&](const blocking& one) {
    return one.count == 0 ? lock_is_so(tree, rules, one) : permits_are_so(tree, rules, one);
  });
}

}  // namespace locks
