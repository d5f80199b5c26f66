/// The private znodes that several parts of the SDK use; troupe/base/znode_path.hpp has the names.
#pragma once

#include <troupe/base/znode_path.hpp>
#include <troupe/sdk/txn.hpp>

namespace troupe::sdk::typed {

/// The timer that ends the lifetime of a remembered key. Its key is the call's object, a slash and
/// the znode's name. An old timer has only the name.
inline constexpr const char* forget_key_timer = "sdk.forget_key";

inline znode remembered_keys(txn& in) { return in.private_root(false) / private_znodes::keys; }
/// Exists while the recipe follows the whole tree.
inline znode tree_cursor(txn& in) { return in.private_root(false) / private_znodes::cursor; }
/// Written whenever the subtrees that the recipe follows may have changed.
inline znode tree_subscription(txn& in) {
  return in.private_root(false) / private_znodes::subtrees;
}

}  // namespace troupe::sdk::typed
