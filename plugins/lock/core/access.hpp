/// Access control lists hold for callers of the recipe as they do for plain clients.
#pragma once

#include <string_view>

#include <troupe/base/decision.hpp>

namespace locks {

/// Throws `decision_refused` with `no_auth` if the caller lacks a grant on `path`, or if the node
/// is there and its ACL lacks the permission.
void demand(troupe::tree_view& tree, std::string_view path, troupe::permission wanted,
            const troupe::identities& rights);

/// Throws unless the caller has the grant `admin`, which resizing and revoking by force need.
void require_admin(troupe::tree_view& tree, std::string_view path,
                   const troupe::identities& caller);

/// Like `demand` for READ, but a grant below `path` suffices, because the list is filtered.
void require_list(troupe::tree_view& tree, std::string_view path, const troupe::identities& caller);

/// Whether the ACL lets everybody read the node, or there is none. A call needs its grant too.
bool is_public(troupe::tree_view& tree, std::string_view path);

}  // namespace locks
