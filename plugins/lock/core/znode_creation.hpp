/// Creates the znodes of locks, semaphores and their claims. If the tree refuses one, a function
/// throws `decision_refused`, which undoes the whole decision.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>

#include <troupe/base/decision.hpp>

namespace locks {

/// Creates the znode and its parents as `kind`, if they are missing. Returns its child count.
std::int32_t ensure_path(troupe::decision_tree& tree, std::string_view path,
                         troupe::node_kind kind);

/// Creates an ephemeral znode of the session `owner`, and returns its final path.
std::string make_claim(troupe::decision_tree& tree, const std::string& path, bool sequential,
                       troupe::session_id owner, std::string_view data);

}  // namespace locks
