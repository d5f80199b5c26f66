#include "actors/tree/core/deciding/reaper.hpp"

#include <algorithm>

namespace troupe::tree {
namespace {

bool may_go(const state& committed, const node& which, const tree_options& options, wall_time now) {
  const auto& nodes = committed.nodes();
  if (nodes.num_children(which) > 0) return false;
  const auto age_ms = now.ms - committed.steps().elapsed_at(which.mzxid, {which.mtime_ms}).ms;
  if (which.kind() == node_kind::ttl) return age_ms > which.ttl_ms();
  if (nodes.children_created(which) != 0) return true;
  const auto never_used_ms = options.container_never_used.count();
  return never_used_ms > 0 && age_ms > never_used_ms;
}

}  // namespace

std::vector<std::string> reapable_paths(const state& committed, const tree_options& options,
                                        wall_time now, std::size_t limit) {
  const auto& nodes = committed.nodes();
  std::vector<const node*> due;
  for (const node* which : committed.reapable())
    if (may_go(committed, *which, options, now)) due.push_back(which);
  // The oldest go first, so that a busy subtree starves no other. The order must be total.
  const auto is_older = [&](const node* left, const node* right) {
    if (left->czxid != right->czxid) return left->czxid < right->czxid;
    if (left->name() != right->name()) return left->name() < right->name();
    return nodes.path_of(*left) < nodes.path_of(*right);
  };
  std::vector<std::string> paths(std::min(limit, due.size()));
  std::partial_sort(due.begin(), due.begin() + std::ssize(paths), due.end(), is_older);
  for (std::size_t i = 0; i < paths.size(); ++i)
    paths[i] = nodes.path_of(*due[i]);
  return paths;
}

}  // namespace troupe::tree
