/// A rule reads and acts with the identities of the caller that has defined it.
#pragma once

#include <string>
#include <string_view>
#include <vector>

#include "rule.hpp"

namespace triggers {

[[nodiscard]] std::vector<troupe::identity> caller_of(const sdk::txn& txn);
/// Sets `owner` and `acting`. The token's user replaces a token that has expired or was handed
/// over.
void set_owner(sdk::txn& txn, rule& of, std::vector<troupe::identity> owner);
/// Notes when this release has first seen a rule with a token that expires. Tokens that had expired
/// by then stay ended, so that an upgrade resumes no rule.
void begin_delegation(sdk::txn& txn, const rule& of);

/// Returns the znode whose grants and ACL apply to the rule: its own, or that of its job.
[[nodiscard]] sdk::znode governing_znode(const sdk::txn& txn, const rule& of);
/// Whether the caller is the rule's owner or an administrator.
[[nodiscard]] bool is_owner(sdk::txn& txn, const rule& of);
/// Whether the caller and the owner are the same user, with whatever credentials.
[[nodiscard]] bool is_same_user(const sdk::txn& txn, const rule& of);
/// Returns a text such as "user:ann" or "digest:ann", without a hash.
[[nodiscard]] std::string owner_name(const rule& of);

/// Returns why the owner may no longer run the rule, or an empty text.
[[nodiscard]] std::string owner_objection(const sdk::txn& txn, const settings& options,
                                          const rule& of);
/// Returns why the owner may not use the rule's receiver, or an empty text.
[[nodiscard]] std::string receiver_objection(const sdk::txn& txn, const settings& options,
                                             const rule& of);
/// Returns why the owner may no longer see a stored event, or an empty text.
[[nodiscard]] std::string event_objection(const sdk::txn& txn, const rule& of,
                                          std::string_view event);

}  // namespace triggers
