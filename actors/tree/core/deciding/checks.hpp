/// The checks and speculative effects of single operations.
#pragma once

#include <troupe/base/txn.hpp>

#include "actors/tree/core/deciding/overlay.hpp"
#include "actors/tree/core/options.hpp"

namespace troupe::tree {

class write_guards;

/// On whose behalf, and against what, an operation is checked.
struct check_context {
  const state& committed;
  const tree_options& options;
  overlay& pending;
  session_id session;  ///< zero: a component of the server; no session is checked
  const identities& who;
  write_guards* guards = nullptr;                 ///< asked last; null: nobody is
  const std::vector<guard_op>* passed = nullptr;  ///< as in `mount_guard::write`
  bool is_decision = false;  ///< Quotas judge it at its end, and not write by write.
  bool ignores_quotas = false;
};

/// Asks the guards of mounts.
class write_guards {
public:
  virtual ~write_guards() = default;
  /// About what nothing else speaks against.
  virtual error_code ask(const mount_guard::write& what) = 0;
  /// Whether the token is that of a holder; nothing if no recipe knows.
  virtual std::optional<bool> is_holder(tree_view& tree, const guard_op& what) = 0;
};

/// Authorises a request with the ACL of `at`, which need not exist: without a grant, a caller must
/// not learn whether a znode does. A refusal sets `overlay::denial`.
[[nodiscard]] bool may(const check_context& in, const access_request& request, const node_view& at);

/// Each checks `op` in ZooKeeper's order; if it passes, puts its effects into the draft and appends
/// the change to `into`, moving data out of `op`. Returns the first error; `limit_exceeded` if the
/// transaction, or the one that ends the session, would be too long to be sent to other servers.
error_code check_and_draft(const check_context& in, create_op& op, std::vector<txn_change>& into);
error_code check_and_draft(const check_context& in, delete_op& op, std::vector<txn_change>& into);
error_code check_and_draft(const check_context& in, set_data_op& op, std::vector<txn_change>& into);
error_code check_and_draft(const check_context& in, set_acl_op& op, std::vector<txn_change>& into);
error_code check_and_draft(const check_context& in, check_op& op, std::vector<txn_change>& into);

/// The node at `path` goes: puts that into the draft.
void draft_deletion(overlay& pending, std::string_view path, node_view&& node);
void draft_deletion(overlay& pending, std::string_view path, node_view&& node, node_view&& parent);

/// Nodes that nobody may delete.
bool is_special(std::string_view path) noexcept;

}  // namespace troupe::tree
