#include "core/unused_containers.hpp"

#include <algorithm>
#include <vector>

#include "core/folders.hpp"

namespace locks {
namespace {

/// Finding and deleting so many fits into the default budget of a decision.
constexpr std::size_t max_unused_containers = 3000;

/// Returns all znodes below `path` except for its claims, children before their parents. Returns
/// none if there are too many, or if the server's sweeps would leave one of them.
std::vector<std::string> unused_containers(troupe::tree_view& tree, dialect how,
                                           const std::string& path) {
  std::vector<std::string> found;
  const auto fits = [&](const troupe::stat& parent) {
    return found.size() + static_cast<std::size_t>(parent.num_children) <= max_unused_containers;
  };
  if (const auto lock = tree.node(path); !lock || !fits(lock->stat)) return {};
  for (const auto& name : tree.children(path))
    if (!parse_claim(how, name)) found.push_back(below(path, name));
  for (std::size_t next = 0; next < found.size(); ++next) {
    const auto node = tree.node(found[next]);
    // A container that has never had a child is about to get its first claim.
    if (!node || node->kind != troupe::node_kind::container || node->stat.cversion == 0 ||
        !fits(node->stat))
      return {};
    if (node->stat.num_children == 0) continue;
    for (const auto& name : tree.children(found[next]))
      found.push_back(below(found[next], name));
  }
  std::ranges::reverse(found);
  return found;
}

}  // namespace

bool remove_unused_containers(troupe::decision_tree& tree, dialect how, const std::string& path) {
  const auto unused = unused_containers(tree, how, path);
  for (const auto& container : unused)
    remove(tree, container);
  return !unused.empty();
}

answer_or_refusal<claims> read_beside_unused_containers(troupe::tree_view& tree, dialect how,
                                                        const std::string& path) {
  auto queue = claims::read(tree, how, path);
  if (queue || unused_containers(tree, how, path).empty()) return queue;
  return claims::among_others(tree, how, path);
}

}  // namespace locks
