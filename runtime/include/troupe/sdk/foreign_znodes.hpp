/// Protects a recipe's public znodes from clients, and the data that clients keep below them.
#pragma once

#include <string>

#include <troupe/base/text.hpp>
#include <troupe/base/znode_path.hpp>
#include <troupe/sdk/txn.hpp>

namespace troupe::sdk {

/// Refuses the call with `not_empty` if `node` has children, and names one if the caller may list
/// them. A transaction bypasses their ACLs, so the caller must delete them with ordinary requests.
inline void require_no_children(txn& in, const znode& node) {
  const auto names = in.children(node, 1);
  if (names.empty()) return;
  const auto child = in.allows(node, permission_read, in.caller())
                         ? formatted("the znode {}/{}", node.path(), names.front())
                         : std::string{"a znode"};
  txn::refuse(
      error_code::not_empty,
      formatted(
          "{} has {} below it; if no client needs that znode, delete it with `troupe deleteall`",
          node.path(), child));
}

/// Like `txn::remove`, with the refusal of `require_no_children`.
inline bool remove_leaf(txn& in, const znode& node) {
  require_no_children(in, node);
  return in.remove(node);
}

/// For `recipe::authorize_writes`, if each child of the mount is an object: a client needs the
/// grant `admin` to delete or overwrite that znode.
inline void require_admin_for_objects(txn& in, const mount_guard::write& write) {
  if (write.what != mount_guard::write::kind::create &&
      parent_path(write.path) == in.mount().path())
    in.require_grant(znode{std::string{write.path}}, grant_admin);
}

}  // namespace troupe::sdk
