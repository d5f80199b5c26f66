#include "core/sharing.hpp"

#include "core/acquire.hpp"
#include "core/release.hpp"
#include "core/token_floor.hpp"
#include "core/znode_creation.hpp"

namespace locks {

bool is_shared(const troupe::tree_view::node_facts& claim) {
  const bool was_revoked = claim.data.view() == revoke_request;  // That is a write too.
  return claim.stat.version > (was_revoked ? 1 : 0);
}

void mark_shared(troupe::decision_tree& tree, const std::string& node) {
  for (auto claim = tree.node(node); !is_shared(*claim); claim = tree.node(node))
    set_content(tree, node, claim->data.view());
}

void recreate_claim(troupe::decision_tree& tree, const std::string& node,
                    const troupe::tree_view::node_facts& former) {
  make_claim(tree, node, false, former.stat.ephemeral_owner, former.data.view());
  if (is_shared(former)) mark_shared(tree, node);
}

}  // namespace locks
