/// A rule reads and acts with the identities of the caller that has defined it.
#pragma once

#include <string>
#include <string_view>

#include "rule.hpp"

namespace triggers {

/// Returns the znode whose grants and ACL apply to the rule: its own, or that of its job.
[[nodiscard]] sdk::znode governing_znode(const sdk::txn& txn, const rule& of);
/// Whether the caller is the rule's owner or an administrator.
[[nodiscard]] bool is_owner(sdk::txn& txn, const rule& of);
/// Whether the caller and the owner are the same user, with whatever credentials.
[[nodiscard]] bool is_same_user(const sdk::txn& txn, const rule& of);
/// Returns a text such as "user:ann" or "digest:ann", without a hash.
[[nodiscard]] std::string owner_name(const rule& of);

/// Returns why the owner may no longer run the rule, or an empty text.
[[nodiscard]] std::string owner_objection(const sdk::txn& txn, const rule& of);
/// Returns why the owner may no longer see a stored event, or an empty text.
[[nodiscard]] std::string event_objection(const sdk::txn& txn, const rule& of,
                                          std::string_view event);

}  // namespace triggers
