#include "actors/tree/core/policy/plan_warnings.hpp"

#include <algorithm>
#include <map>
#include <set>

namespace troupe::tree {

std::optional<std::string> overcommit_warning(const document_scope& scope,
                                              const document_plan& plan) {
  std::map<std::string_view, const quota_limits*> after;
  for (const auto& [path, quota] : scope.quotas.all())
    after[path] = &quota.limits;
  for (const auto& [path, limits] : plan.quotas)
    after[path] = limits ? &*limits : nullptr;
  std::set<std::string_view> groups;
  std::int64_t sum = 0;
  for (const auto& [path, limits] : after) {
    if (limits != nullptr && (limits->group.empty() || groups.insert(limits->group).second))
      sum += std::clamp<std::int64_t>(limits->bytes_hard, 0, INT64_MAX - sum);
  }
  if (scope.max_tree_bytes == 0 || std::cmp_less_equal(sum, scope.max_tree_bytes))
    return std::nullopt;
  return "the hard quotas allow " + std::to_string(sum) + " bytes together, but the tree holds " +
         std::to_string(scope.max_tree_bytes) +
         ", so teams can fill it for each other; lower them, or raise max_bytes of tree.znode";
}

}  // namespace troupe::tree
