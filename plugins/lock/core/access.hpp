/// Access control lists hold for callers of the recipe as they do for plain clients.
#pragma once

#include <string_view>

#include <troupe/base/decision.hpp>

namespace locks {

/// Throws `decision_refused` with `no_auth` if the node is there, and the caller lacks the
/// permission at it.
void demand(troupe::tree_view& tree, std::string_view path, troupe::permission wanted,
            const troupe::identities& rights);

/// Whether everybody may read the node, or there is none.
bool is_public(troupe::tree_view& tree, std::string_view path);

}  // namespace locks
