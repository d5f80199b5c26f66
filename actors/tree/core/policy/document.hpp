/// The users, roles and quotas as a document of statements (actors/gateway/rpc/README.md),
/// which `troupe auth export` reads and `troupe auth apply` writes.
#pragma once

#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "actors/tree/core/policy/changes.hpp"
#include "actors/tree/core/state/mount_table.hpp"
#include "actors/tree/core/state/quota.hpp"

namespace troupe::tree {

class state;

/// The state that a document describes.
struct document_scope {
  const access_policy& policy;
  const quota_table& quotas;
  const mount_table& mounts;
  bool enforces_quotas = false;
  std::uint64_t max_tree_bytes = 0;  ///< Zero: no limit.
  const state* committed = nullptr;  ///< For the warnings that name znodes. May be null.
};

/// The changes that make the state equal to a document.
struct document_plan {
  std::string answer;  ///< The JSON that the action `plan` answers.
  std::string id;      ///< Depends on all changes. Empty if the document has a problem.
  std::vector<record_change> records;  ///< In the order in which to write them.
  std::vector<std::pair<std::string, std::optional<quota_limits>>> quotas;
};

/// Returns the JSON that the action `export_document` answers.
std::string export_document(const document_scope& scope);

/// A plan that would take the administrator's rights from `caller` is a problem.
document_plan plan_document(const document_scope& scope, std::string_view document,
                            const identities& caller);

}  // namespace troupe::tree
