#include "empty_parents.hpp"

#include <algorithm>

#include <troupe/base/znode_path.hpp>
#include <troupe/sdk/idle_objects.hpp>

namespace configuration {
namespace {

/// Release 0.5.0 stored this timer in place of a mark. Its key is the parent's path below the
/// mount, a slash, and the zxid of the purge.
constexpr const char* prune_timer = "prune";
/// The data of a mark whose parent a call has created.
constexpr std::string_view implicit_mark = "implicit";

sdk::znode parent_znode(const sdk::znode& node) {
  return sdk::znode{std::string{troupe::parent_path(node.path())}};
}

sdk::znode parent_marks(sdk::txn& txn) { return txn.private_data() / "parents"; }

/// A purge below the parent writes this znode.
sdk::znode mark_of(sdk::txn& txn, const sdk::znode& parent) {
  auto name = parent.path().substr(txn.mount().path().size() + 1);
  std::ranges::replace(name, '/', '|');
  return sdk::znode{parent_marks(txn).path() + "/" + name};
}

/// Removes the mark of a parent that was deleted since.
std::optional<troupe::tree_view::node_facts> find_mark(sdk::txn& txn, const sdk::znode& parent) {
  auto mark = txn.find(mark_of(txn, parent));
  const auto found = txn.find(parent);
  if (!mark || (found && found->stat.czxid <= mark->stat.czxid)) return mark;
  txn.remove_some(mark_of(txn, parent));
  return std::nullopt;
}

void mark_parent(sdk::txn& txn, const sdk::znode& parent, bool is_implicit = false) {
  const auto earlier = find_mark(txn, parent);
  is_implicit = is_implicit || (earlier && earlier->data.view() == implicit_mark);
  txn.put(mark_of(txn, parent), is_implicit ? implicit_mark : "");
}

/// Whether the znode holds nothing except so many children.
bool is_bare_parent(sdk::txn& txn, const sdk::znode& node, std::int32_t children = 0) {
  if (node.path().size() <= txn.mount().path().size()) return false;
  const auto found = txn.find(node);
  return found && found->kind == troupe::node_kind::persistent &&
         found->stat.num_children == children && found->data.view().empty() &&
         !key_at(txn, node.path()) && !sdk::has_own_acl(txn, node) &&
         !sdk::has_own_quota(txn, node);
}

/// Returns the highest ancestor that goes together with the empty parent. Unless the policy is
/// timed, an older ancestor waits for its own turn, because a ZooKeeper client may have created it.
sdk::znode highest_pruned(sdk::txn& txn, const sdk::idle_policy& policy, sdk::znode node) {
  const auto created = txn.find(node).value().stat.czxid;
  while (is_bare_parent(txn, parent_znode(node), 1) &&
         (policy.is_timed || txn.find(parent_znode(node)).value().stat.czxid == created))
    node = parent_znode(node);
  return node;
}

std::vector<sdk::znode> list_marked_parents(sdk::txn& txn, std::string& position) {
  constexpr std::size_t page = 8;  // A key can have over a hundred ancestors.
  std::vector<sdk::znode> parents;
  for (const auto& mark : sdk::list_children(parent_marks, page)(txn, position)) {
    auto key = mark.name();
    std::ranges::replace(key, '|', '/');
    if (troupe::is_valid_path("/" + key)) parents.emplace_back(txn.mount().path() + "/" + key);
  }
  return parents;
}

std::optional<troupe::reclaimable> inspect_parent(sdk::txn& txn, const sdk::idle_policy& policy,
                                                  const sdk::znode& parent, sdk::idle_clock& idle) {
  const auto mark = find_mark(txn, parent);
  // If the parent was used again, a later purge renews its mark.
  if (!mark || !is_bare_parent(txn, parent) ||
      txn.find(parent).value().stat.pzxid > mark->stat.mzxid ||
      !idle.is_idle(txn, mark_of(txn, parent)))
    return std::nullopt;
  auto data = sdk::measure_object(txn, {highest_pruned(txn, policy, parent), mark_of(txn, parent)});
  data.is_foreign = mark->data.view() != implicit_mark;
  return data;
}

void prune_parent(sdk::txn& txn, const sdk::idle_policy& policy, const sdk::znode& parent) {
  const auto top = highest_pruned(txn, policy, parent);
  txn.remove_some(top);
  txn.remove_some(mark_of(txn, parent));
  if (is_bare_parent(txn, parent_znode(top))) mark_parent(txn, parent_znode(top));
}

void replace_prune_timer(sdk::txn& txn, const std::string& key) {
  const sdk::znode stamped{txn.mount().path() + "/" + key};
  const auto parent = parent_znode(stamped);
  if (is_bare_parent(txn, parent) &&
      sdk::sortable_name(txn.find(parent).value().stat.pzxid.value) <= stamped.name())
    mark_parent(txn, parent);
}

}  // namespace

void note_purge(sdk::txn& txn, const settings& options, const sdk::znode& purged,
                troupe::zxid created) {
  const auto parent = parent_znode(purged);
  const auto found = txn.find(parent);
  if (options.idle.period.count() == 0 || !found ||
      !is_bare_parent(txn, parent, found->stat.num_children))
    return;
  // Only the key that has created the parent shows its origin, and it need not be the last to go.
  const bool is_implicit = found->stat.czxid == created;
  if (is_implicit || found->stat.num_children == 0) mark_parent(txn, parent, is_implicit);
}

void define_pruning(sdk::recipe& recipe, const shared_settings& options) {
  recipe.on_timer(prune_timer, replace_prune_timer);
  const auto policy = options->idle;
  const auto inspect = [policy](sdk::txn& txn, const sdk::znode& parent, sdk::idle_clock& idle) {
    return inspect_parent(txn, policy, parent, idle);
  };
  const auto remove = [policy](sdk::txn& txn, const sdk::znode& parent, sdk::idle_clock&) {
    prune_parent(txn, policy, parent);
    return 0;
  };
  sdk::remove_idle_objects(
      recipe, policy,
      {.inspect = inspect, .remove = remove, .list = list_marked_parents, .record = {}});
}

}  // namespace configuration
