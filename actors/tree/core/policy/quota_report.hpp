/// Reports the quotas to callers and operators (docs/operate/quotas.md).
#pragma once

#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "actors/tree/core/deciding/checks.hpp"

namespace troupe::tree {

/// Answers `list_quotas` with the quotas that concern the caller. A `path` that is not empty
/// selects those that cover it.
[[nodiscard]] write_result report_quotas(const check_context& in, std::string_view path,
                                         feature_level level);

/// Whether the ACL of the quota's limits lets every client read them.
[[nodiscard]] bool is_open_quota(const state& committed, const quota_table::entry& quota);

/// Adds the findings about quotas to the tree's status. Only the leader counts them.
void add_quota_findings(const quota_table& quotas, bool enforce_quota, bool leads,
                        std::vector<std::pair<std::string, std::string>>& facts);

/// The same for the memory of ACLs.
void add_acl_finding(const state& committed, const tree_options& options, bool leads,
                     std::vector<std::pair<std::string, std::string>>& facts);

}  // namespace troupe::tree
