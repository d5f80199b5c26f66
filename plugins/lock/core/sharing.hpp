/// Marks the claims that a second call of their party uses, if that call gets no lease.
///
/// A new leader knows no earlier grants. Without the mark, a call for several locks that times out
/// there would remove a claim which the second call was granted. The mark is a write of the claim's
/// own data, so it lasts as long as the znode, and other clients read the same data.
#pragma once

#include <string>

#include <troupe/base/decision.hpp>

namespace locks {

[[nodiscard]] bool is_shared(const troupe::tree_view::node_facts& claim);
void mark_shared(troupe::decision_tree& tree, const std::string& node);
/// Creates a claim at `node` with the session, the data and the mark of the claim that it replaces.
void recreate_claim(troupe::decision_tree& tree, const std::string& node,
                    const troupe::tree_view::node_facts& former);

}  // namespace locks
