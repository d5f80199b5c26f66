#include "empty_parents.hpp"

#include <troupe/base/znode_path.hpp>
#include <troupe/sdk/idle_objects.hpp>

namespace configuration {
namespace {

/// Its key is the parent's path below the mount, a slash, and the zxid of the purge.
constexpr const char* prune_timer = "prune";

sdk::znode parent_znode(const sdk::znode& node) {
  return sdk::znode{std::string{troupe::parent_path(node.path())}};
}

bool is_empty_parent(sdk::txn& txn, const sdk::znode& node) {
  if (node.path().size() <= txn.mount().path().size()) return false;
  const auto found = txn.find(node);
  return found && found->kind == troupe::node_kind::persistent && found->stat.num_children == 0 &&
         found->data.view().empty() && !key_at(txn, node.path()) && !sdk::has_own_acl(txn, node) &&
         !sdk::has_own_quota(txn, node);
}

void prune_parents(sdk::txn& txn, const std::string& key) {
  const sdk::znode stamped{txn.mount().path() + "/" + key};
  auto node = parent_znode(stamped);
  // The parent was used again. A later purge starts its own timer.
  if (const auto found = txn.find(node);
      found && sdk::sortable_name(found->stat.pzxid.value) > stamped.name())
    return;
  for (; is_empty_parent(txn, node); node = parent_znode(node))
    txn.remove(node);
}

}  // namespace

void prune_parents_later(sdk::txn& txn, const settings& options, const sdk::znode& purged) {
  const auto parent = parent_znode(purged);
  if (options.keep_idle.count() == 0 || !txn.has_level(troupe::feature_level::v0_5) ||
      !is_empty_parent(txn, parent))
    return;
  const auto stamped = parent / sdk::sortable_name(txn.id().value);
  txn.set_timer(prune_timer, stamped.path().substr(txn.mount().path().size() + 1),
                txn.now() + options.keep_idle);
}

void define_pruning(sdk::recipe& recipe) { recipe.on_timer(prune_timer, prune_parents); }

}  // namespace configuration
