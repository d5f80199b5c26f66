#include "core/access.hpp"

#include <string>

namespace locks {

namespace {

const char* deed_of(troupe::permission wanted) {
  switch (wanted) {
  case troupe::permission_read:
    return "read ";
  case troupe::permission_create:
    return "create nodes below ";
  case troupe::permission_delete:
    return "delete nodes below ";
  default:
    return "write ";
  }
}

}  // namespace

void demand(troupe::tree_view& tree, std::string_view path, troupe::permission wanted,
            const troupe::identities& rights) {
  if (tree.allows(path, wanted, rights) || !tree.node(path)) return;
  throw troupe::decision_refused(troupe::error_code::no_auth,
                                 std::string{"the caller may not "} + deed_of(wanted) +
                                     std::string{path} + ": see its access control list");
}

bool is_public(troupe::tree_view& tree, std::string_view path) {
  return tree.allows(path, troupe::permission_read, nullptr) || !tree.node(path);
}

}  // namespace locks
