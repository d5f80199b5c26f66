#include "core/listing.hpp"

#include "core/access.hpp"
#include "core/unused_containers.hpp"

namespace locks {

answer_or_refusal<std::vector<listed_claim>>
list(troupe::decision_tree& tree, const mount_rules& rules, const std::string& path) {
  if (auto wrong = check_path(rules, path)) return *std::move(wrong);
  const auto queue = read_beside_unused_containers(tree, rules.how, path);
  if (!queue) return queue.error();
  const auto holders = who_holds(tree, path, queue.value()).holders;
  auto next = holders.begin();  // they are in the same order
  std::vector<listed_claim> all;
  for (const auto& one : queue.value().all()) {
    const auto at = below(path, one.name);
    const auto node = tree.node(at);
    if (!node) continue;
    const bool holds = next != holders.end() && next->name == one.name;
    if (holds) ++next;
    all.push_back({at, one.parsed.kind, holds, node->stat.czxid, node->stat.ephemeral_owner,
                   node->data, node->stat.ctime_ms, is_native(one.parsed.id),
                   is_ghost(one.parsed.id), owner_text(one.parsed.id, node->stat.ephemeral_owner)});
  }
  return all;
}

answer_or_refusal<std::vector<listed_claim>> list_for(troupe::decision_tree& tree,
                                                      const mount_rules& rules,
                                                      const std::string& path,
                                                      const troupe::identities& rights) {
  if (is_below(rules, path)) demand(tree, path, troupe::permission_read, rights);
  auto all = list(tree, rules, path);
  if (!all) return all;
  for (auto& one : *all)
    if (!one.data.view().empty() && !tree.allows(one.node, troupe::permission_read, rights))
      one.data = troupe::blob{std::string_view{}};
  return all;
}

}  // namespace locks
