#include "idle_semaphores.hpp"

#include <string>
#include <vector>

#include <troupe/base/znode_path.hpp>

#include "core/semaphore.hpp"

namespace locks {
namespace {

/// kazoo keeps its queue beside the semaphore, and expects both znodes to stay.
bool can_expire(troupe::sdk::txn& in, const mount_rules& rules, troupe::sdk::idle_clock& idle,
                const troupe::sdk::znode& node, std::int32_t children) {
  const auto found = in.find(node);
  if (!found || found->stat.num_children != children || !is_implicit(*found) ||
      !idle.is_idle(in, node) || troupe::sdk::has_own_quota(in, node) ||
      in.find(troupe::sdk::znode{layout_of(rules.how, node.path()).queue}))
    return false;
  // Releases before 0.9.0 could create a semaphore with the open ACL below a closed parent.
  const troupe::acl open{{troupe::permission_all, {"world", "anyone"}}};
  return in.acl_of(node) == open || !troupe::sdk::has_own_acl(in, node);
}

/// Returns the highest parent that was created for the semaphore and holds nothing else. Such
/// parents go with it, because their room would otherwise stay taken for another idle period.
troupe::sdk::znode highest_expiring(troupe::sdk::txn& in, const mount_rules& rules,
                                    troupe::sdk::idle_clock& idle, troupe::sdk::znode node) {
  for (;;) {
    const troupe::sdk::znode parent{std::string{troupe::parent_path(node.path())}};
    if (!is_below(rules, parent.path()) || !can_expire(in, rules, idle, parent, 1) ||
        !in.find(parent).value().data.view().empty())
      return node;
    node = parent;
  }
}

/// Walks the mount depth first. The position is a parent, a slash, and the last visited child.
std::vector<troupe::sdk::znode> list_implicit_leaves(troupe::sdk::txn& in, const mount_rules& rules,
                                                     std::string& position) {
  constexpr int znodes_per_step = 200;
  if (position.empty()) position = rules.path + "/";
  std::vector<troupe::sdk::znode> leaves;
  for (int visited = 0; visited < znodes_per_step && !position.empty(); ++visited) {
    const auto parent = position.substr(0, position.rfind('/'));
    const auto names =
        in.children(troupe::sdk::znode{parent}, 1, position.substr(parent.size() + 1));
    // A lock in use contains only claims.
    if (names.empty() || (parent != rules.path && parse_claim(rules.how, names.front()))) {
      position = parent == rules.path ? "" : parent;
      continue;
    }
    position = below(parent, names.front());
    const auto node = in.find(troupe::sdk::znode{position}).value();
    if (node.stat.num_children > 0)
      position += '/';
    else if (is_implicit(node))
      leaves.emplace_back(position);
  }
  return leaves;
}

}  // namespace

std::shared_ptr<troupe::sdk::idle_sweeper>
make_semaphore_sweeper(const troupe::sdk::option_values& options, const mount_rules& rules) {
  using troupe::sdk::idle_clock, troupe::sdk::txn, troupe::sdk::znode;
  const auto policy = troupe::sdk::idle_policy_of(options, min_idle).when_full_after();
  if (policy.period.count() == 0) return nullptr;
  const auto top = [rules, policy](txn& in, const znode& leaf, idle_clock& idle) {
    return policy.is_timed ? leaf : highest_expiring(in, rules, idle, leaf);
  };
  troupe::sdk::idle_kind kind;
  kind.inspect = [rules, top](txn& in, const znode& leaf, idle_clock& idle) {
    if (!can_expire(in, rules, idle, leaf, 0)) return std::optional<troupe::reclaimable>{};
    return std::optional{troupe::sdk::measure_object(in, {top(in, leaf, idle)})};
  };
  kind.remove = [top](txn& in, const znode& leaf, idle_clock& idle) {
    const auto size = parse_permits(in.find(leaf).value().data.view());
    in.remove_some(top(in, leaf, idle));
    return size;
  };
  kind.list = [rules](txn& in, std::string& position) {
    return list_implicit_leaves(in, rules, position);
  };
  kind.record = troupe::base_name(expired_sizes_path(rules));
  return std::make_shared<troupe::sdk::idle_sweeper>(policy, std::move(kind));
}

}  // namespace locks
