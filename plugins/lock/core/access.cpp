#include "core/access.hpp"

namespace locks {

void demand(troupe::tree_view& tree, std::string_view path, troupe::permission wanted,
            const troupe::identities& rights) {
  if (!tree.allows(path, wanted, rights))
    tree.require(path, tree.node(path) ? path : std::string_view{}, wanted, rights);
}

void require_admin(troupe::tree_view& tree, std::string_view path,
                   const troupe::identities& caller) {
  tree.require(path, {}, troupe::grant_admin, caller);
}

void require_list(troupe::tree_view& tree, std::string_view path,
                  const troupe::identities& caller) {
  const bool has_part =
      tree.policy().has_grant_below(caller, troupe::grant_read, path) &&
      (tree.allows_object({}, path, troupe::permission_read, caller) || !tree.node(path));
  if (!has_part) demand(tree, path, troupe::permission_read, caller);
}

bool is_public(troupe::tree_view& tree, std::string_view path) {
  return tree.allows_object({}, path, troupe::permission_read, nullptr) || !tree.node(path);
}

}  // namespace locks
