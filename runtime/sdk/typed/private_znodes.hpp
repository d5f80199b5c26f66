/// Names below a mount's `.sdk` that several parts of the SDK use (docs/internals/formats.md).
#pragma once

#include <troupe/sdk/txn.hpp>

namespace troupe::sdk::typed {

inline constexpr std::string_view private_name = ".sdk";

/// The timer that ends the lifetime of a remembered key. Its key is the znode's name, from feature
/// level 4 on after the call's object and a slash.
inline constexpr const char* forget_key_timer = "sdk.forget_key";

inline znode remembered_keys(txn& in) { return in.private_root(false) / "keys"; }
/// Exists while the recipe follows the whole tree.
inline znode tree_cursor(txn& in) { return in.private_root(false) / "cursor"; }
/// Written whenever the subtrees that the recipe follows may have changed.
inline znode tree_subscription(txn& in) { return in.private_root(false) / "subtrees"; }

}  // namespace troupe::sdk::typed
