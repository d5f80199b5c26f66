#include "actors/tree/core/policy/plan_warnings.hpp"

#include <algorithm>
#include <map>
#include <set>

#include <troupe/base/text.hpp>

#include "actors/tree/core/state/state.hpp"

namespace troupe::tree {
namespace {

constexpr std::size_t max_named_leftovers = 10, max_leftover_warnings = 200;

/// Lists the first znodes that `lost` names, without those that `kept`, which may be null, owns.
std::string list_leftovers(const state& committed, const access_grant& lost,
                           const access_role* kept) {
  const auto is_kept = [kept](std::string_view path) {
    return kept != nullptr && kept->find(grant_admin, path) != nullptr;
  };
  if (is_kept(lost.path)) return {};
  if (!lost.path.ends_with('*')) return committed.find(lost.path) != nullptr ? lost.path : "";
  const node* const parent = committed.find(parent_path(lost.path));
  if (parent == nullptr || committed.nodes().num_children(*parent) == 0) return {};
  const auto directory = lost.path.substr(0, lost.path.rfind('/') + 1);
  const auto prefix = lost.stem().substr(directory.size());
  const auto& names = committed.order().of(*parent);
  std::string text;
  std::size_t count = 0;
  for (auto name = names.lower_bound(prefix); name != names.end() && name->starts_with(prefix);
       ++name) {
    const auto path = std::string{directory}.append(*name);
    if (is_kept(path)) continue;
    if (++count > max_named_leftovers) return text + " and more";
    text.append(text.empty() ? "" : ", ").append(path);
  }
  return text;
}

std::set<std::string_view> administered_paths(const access_policy& policy) {
  std::set<std::string_view> paths;
  for (const auto& [name, granted] : policy.roles())
    for (const auto& grant : granted->grants)
      if (grant.gives(grant_admin)) paths.insert(grant.path);
  return paths;
}

}  // namespace

std::vector<std::string> leftover_warnings(const document_scope& scope,
                                           const access_policy& after) {
  std::vector<std::string> warnings;
  if (scope.committed == nullptr) return warnings;
  const auto owned = administered_paths(after);
  for (const auto& [name, before] : scope.policy.roles()) {
    const auto* const kept = after.roles().contains(name) ? after.roles().at(name).get() : nullptr;
    for (const auto& grant : before->grants) {
      // No team owns all recipes, so such a role is an operator's.
      if (!grant.gives(grant_admin) || grant.covers("/troupe") || owned.contains(grant.path))
        continue;
      if (const auto left = list_leftovers(*scope.committed, grant, kept); !left.empty())
        warnings.push_back(std::string{name}.append(" leaves behind ").append(left));
    }
  }
  if (warnings.size() > max_leftover_warnings) {
    warnings.resize(max_leftover_warnings);
    warnings.emplace_back("more objects are left behind than this plan can name");
  }
  if (!warnings.empty()) {
    warnings.emplace_back("these objects keep their data, and their schedules keep running; delete "
                          "them, or give their names to another team with `owns:`");
  }
  return warnings;
}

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
  return formatted("the hard quotas allow {} bytes together, but the tree holds {}, so teams can "
                   "fill it for each other; lower them, or raise max_bytes of tree.znode",
                   sum, scope.max_tree_bytes);
}

}  // namespace troupe::tree
