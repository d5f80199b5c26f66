#include "idle_semaphores.hpp"

#include <cstdint>
#include <map>

#include <troupe/base/expired_names.hpp>
#include <troupe/base/znode_path.hpp>
#include <troupe/sdk/idle_objects.hpp>

#include "core/semaphore.hpp"

namespace locks {
namespace {

/// kazoo keeps its queue beside the semaphore, and expects both znodes to stay.
bool can_expire(troupe::sdk::txn& in, const mount_rules& rules, troupe::sdk::idle_clock& idle,
                const troupe::sdk::znode& node) {
  if (!idle.is_idle(in, node) || troupe::sdk::has_own_quota(in, node) ||
      in.find(troupe::sdk::znode{layout_of(rules.how, node.path()).queue}))
    return false;
  // Without `inherit_acl`, the recipe's znodes are open whatever the ACL of their parent is.
  const troupe::acl open{{troupe::permission_all, {"world", "anyone"}}};
  return in.acl_of(node) == open || !troupe::sdk::has_own_acl(in, node);
}

void record_sizes(troupe::sdk::txn& in, const mount_rules& rules,
                  const std::map<std::string, std::int32_t>& sizes) {
  if (sizes.empty()) return;
  const troupe::sdk::znode record{expired_sizes_path(rules)};
  const auto stored = in.find(record);
  troupe::expired_names names{stored ? stored->data.view() : ""};
  for (const auto& [path, size] : sizes)
    names.add(path, size);
  if (const auto text = names.encode(); !stored || text != stored->data.view())
    in.put(record, text);
}

sweep_position position_behind(const mount_rules& rules, const std::string& finished) {
  if (finished == rules.path) return {};
  return {std::string{troupe::parent_path(finished)}, std::string{troupe::base_name(finished)}};
}

}  // namespace

sweep_position sweep_semaphores(troupe::decision_tree& tree, const mount_rules& rules,
                                troupe::sdk::idle_clock& idle, sweep_position at) {
  constexpr int znodes_per_step = 200;
  troupe::sdk::txn in{tree, rules.path};
  if (at.parent.empty() && idle.begin_pass(in)) at.parent = rules.path;
  std::map<std::string, std::int32_t> removed;
  for (int visited = 0; visited < znodes_per_step && !at.parent.empty(); ++visited) {
    const auto names = tree.children_after(at.parent, at.after, 1);
    // A lock in use contains only claims.
    if (names.empty() || (at.parent != rules.path && parse_claim(rules.how, names.front()))) {
      at = position_behind(rules, at.parent);
      continue;
    }
    at.after = names.front();
    const auto path = below(at.parent, at.after);
    const auto node = tree.node(path).value();
    if (node.stat.num_children > 0) {
      at = {path};
    } else if (is_implicit(node) && can_expire(in, rules, idle, troupe::sdk::znode{path})) {
      if (const auto size = permits_of(tree, path); size != 0) removed.emplace(path, size);
      in.remove(troupe::sdk::znode{path});
    }
  }
  record_sizes(in, rules, removed);
  return at;
}

}  // namespace locks
