/// The containers that released locks leave behind until the server's next sweep. They must not
/// keep a caller from using their parent as a lock.
#pragma once

#include <string>

#include "core/claims.hpp"

namespace locks {

/// Deletes such containers below `path`. Returns whether there were any.
bool remove_unused_containers(troupe::decision_tree& tree, dialect how, const std::string& path);

/// Like `claims::read`, but ignores such containers. For calls that only read.
answer_or_refusal<claims> read_beside_unused_containers(troupe::tree_view& tree, dialect how,
                                                        const std::string& path);

}  // namespace locks
