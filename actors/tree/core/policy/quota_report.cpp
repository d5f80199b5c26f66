#include "actors/tree/core/policy/quota_report.hpp"

#include <algorithm>
#include <functional>
#include <map>
#include <set>
#include <tuple>

#include <nlohmann/json.hpp>

#include <troupe/base/ensemble_finding.hpp>
#include <troupe/base/text.hpp>

namespace troupe::tree {
namespace {

using quota_json = nlohmann::ordered_json;

/// A quota concerns a caller that has a grant on a path that it covers.
bool concerns_caller(const check_context& in, const caller_grants& grants,
                     const quota_table::entry& quota) {
  const auto& access = in.pending.access();
  const auto& holder = *in.committed.find(
      std::string{quota_root}.append(quota.subject).append("/").append(quota_limits_name));
  known_permissions known;
  if (!access.passes_acl(*in.committed.acl_of(holder).list, permission_read, in.who, known))
    return false;
  if (access.mode() != access_mode::on || grants.allow(permission_all, quota.stem)) return true;
  return std::ranges::any_of(grants.roles, [&](const access_role* role) {
    return std::ranges::any_of(
        role->grants, [&](const access_grant& grant) { return quota.covers(grant.stem()); });
  });
}

/// Returns the reason for which the quota does not refuse what a user would expect, or null.
const char* quota_warning(const check_context& in, const quota_table::entry& quota) {
  if (quota.limits.is_hard() && !quota.limits.is_enforced(in.options.enforce_quota))
    return "it is not enforced; set `enforce_quota: true` on tree.znode of all members, and reload";
  for (const auto* outer = quota.outer; outer != nullptr && quota.limits.is_plain();
       outer = outer->outer) {
    if (outer->limits.is_plain() && outer->limits.is_hard() && outer->covers(quota.subject))
      return "its subtree is no longer checked against the quotas above it, except for patterns";
  }
  if (!quota.limits.is_hard())
    return "it has only soft limits, which refuse nothing; set --hard-bytes or --hard-nodes";
  if (in.options.max_bytes != 0 && std::cmp_greater(quota.limits.bytes_hard, in.options.max_bytes))
    return "it allows more than the whole tree holds, so it protects no other user; lower it, or "
           "raise max_bytes of tree.znode";
  const auto* const mount = in.committed.mounts().find(quota.stem);
  if (mount != nullptr && !mount->limits.marks_new_work && !quota.covers(mount->path + "/"))
    return "it may miss data, because the recipe does not declare where it keeps them "
           "(support_quotas); also limit the whole mount, with a quota or max_mount_bytes";
  return nullptr;
}

quota_json limit_json(std::int64_t limit) { return limit < 0 ? quota_json{} : quota_json(limit); }

/// Descriptions of quotas, by the used share of their hard limit, the fullest first.
using quotas_by_share = std::multimap<double, health::named_object, std::greater<>>;

/// The usage without the data that may go.
quota_usage needed_usage(const quota_table::entry& quota) {
  auto usage = quota.shared->usage;
  usage += -quota.shared->reclaimable;
  return usage;
}

bool is_exceeded(const quota_table::entry& quota) {
  const auto usage = needed_usage(quota);
  const auto& limits = quota.limits;
  return (limits.bytes_hard > -1 && usage.bytes > limits.bytes_hard) ||
         (limits.count_hard > -1 && usage.count > limits.count_hard);
}

std::vector<health::named_object> fullest_first(quotas_by_share quotas) {
  std::vector<health::named_object> named;
  for (auto& entry : quotas)
    named.push_back(std::move(entry.second));
  return named;
}

/// Adds the quota if it has reached 80 % of a hard limit, and returns whether it has.
bool add_if_nearly_full(const quota_table::entry& quota, quotas_by_share& into) {
  quotas_by_share limits;
  const auto check = [&](std::int64_t used, std::int64_t limit, const char* unit) {
    if (limit < 0 || used < limit - limit / 5) return;
    const auto* const state = used > limit ? " is exceeded" : used == limit ? " is full" : "";
    const auto name = quota.limits.group.empty() ? std::string{quota.subject} : quota.limits.group;
    const auto usage = formatted(" ({} of {}{}", used, limit, unit);
    limits.emplace(
        static_cast<double>(used + 1) / (static_cast<double>(limit) + 1),
        health::named_object{
            std::string{quota.stem}, name + state + usage,
            formatted("The quota {}{}{}.", name, used < limit ? " is nearly full" : state, usage)});
  };
  check(needed_usage(quota).bytes, quota.limits.bytes_hard, " bytes)");
  check(needed_usage(quota).count, quota.limits.count_hard, " znodes)");
  if (!limits.empty()) into.insert(*limits.begin());
  return !limits.empty();
}

}  // namespace

write_result report_quotas(const check_context& in, std::string_view path, feature_level level) {
  const auto grants = in.pending.access().policy().grants_of(in.who);
  auto rows = quota_json::array();
  // The quotas of a group share a row, unless their limits differ.
  std::map<std::tuple<const quota_table::account*, std::int64_t, std::int64_t>, std::size_t> row_of;
  for (const auto& [subject, quota] : in.committed.quotas().all()) {
    if (!quota.has_limits || !(path.empty() || quota.covers(path)) ||
        !concerns_caller(in, grants, quota))
      continue;
    const auto& limits = quota.limits;
    const auto [row, is_new] =
        row_of.try_emplace({quota.shared.get(), limits.count_hard, limits.bytes_hard}, rows.size());
    if (is_new) {
      rows.push_back({{"name", limits.group.empty() ? subject : limits.group},
                      {"paths", quota_json::array()},
                      {"nodes", quota.shared->usage.count},
                      {"bytes", quota.shared->usage.bytes},
                      {"hard_nodes", limit_json(limits.count_hard)},
                      {"hard_bytes", limit_json(limits.bytes_hard)},
                      {"soft_nodes", limit_json(limits.count)},
                      {"soft_bytes", limit_json(limits.bytes)},
                      {"warning", nullptr}});
    }
    rows[row->second]["paths"].push_back(subject);
    if (const auto* warning = quota_warning(in, quota)) rows[row->second]["warning"] = warning;
  }
  // The gateway and the command of release 0.8.0 refuse an answer without the level in front.
  const quota_json answer{{"feature_level", static_cast<int>(level)}, {"quotas", std::move(rows)}};
  return {error_code::ok, answer.dump(-1, ' ', false, quota_json::error_handler_t::replace), {}};
}

bool is_open_quota(const state& committed, const quota_table::entry& quota) {
  const auto* const holder = committed.find(
      std::string{quota_root}.append(quota.subject).append("/").append(quota_limits_name));
  known_permissions known;
  return holder != nullptr &&
         committed.access().passes_acl(*committed.acl_of(*holder).list, permission_read, {}, known);
}

void add_quota_findings(const quota_table& quotas, bool enforce_quota, bool leads,
                        std::vector<std::pair<std::string, std::string>>& facts) {
  quotas_by_share fullest, most_exceeded;
  std::set<const quota_table::account*> not_enforced, nearly_full, exceeded;
  for (const auto& [subject, quota] : quotas.all()) {
    if (!leads || !quota.limits.is_hard()) continue;
    if (!quota.limits.is_enforced(enforce_quota)) {
      not_enforced.insert(quota.shared.get());
      continue;
    }
    if (!nearly_full.contains(quota.shared.get()) && add_if_nearly_full(quota, fullest))
      nearly_full.insert(quota.shared.get());
    if (is_exceeded(quota) && exceeded.insert(quota.shared.get()).second)
      add_if_nearly_full(quota, most_exceeded);
  }
  health::add_finding(facts,
                      {"quota_nearly_full", "quotas at 80 % of a hard limit or more",
                       "run `troupe quota`. Consume or delete data, or raise the quota"},
                      nearly_full.size());
  health::add_objects(facts, "quota_nearly_full", fullest_first(std::move(fullest)));
  health::add_finding(facts,
                      {"quota_exceeded", "quotas above a hard limit",
                       "new work is refused until the data fits. Run `troupe quota`, then consume "
                       "or delete data, or raise the quota"},
                      exceeded.size());
  health::add_objects(facts, "quota_exceeded", fullest_first(std::move(most_exceeded)));
  health::add_finding(facts,
                      {"quota_not_enforced", "hard quotas that are not enforced",
                       "set `enforce_quota: true` on tree.znode of all members, and reload"},
                      not_enforced.size());
}

void add_acl_finding(const state& committed, const tree_options& options, bool leads,
                     std::vector<std::pair<std::string, std::string>>& facts) {
  const quota_table::entry* largest = nullptr;
  if (leads && options.max_bytes != 0 && committed.acls().bytes() > options.max_bytes / 8) {
    for (const auto& [subject, quota] : committed.quotas().all())
      if (!quota.limits.is_plain() && quota.limits.is_hard() &&
          (largest == nullptr || quota.acl_bytes > largest->acl_bytes))
        largest = &quota;
  }
  health::add_finding(facts,
                      {"quota_acls_full", "so many distinct ACLs that it refuses some new ones",
                       "let znodes share their ACLs, delete znodes, or raise tree.max_bytes"},
                      largest == nullptr ? 0 : committed.acls().size());
  if (largest == nullptr || !is_open_quota(committed, *largest)) return;
  const std::string subject{largest->subject};
  health::add_objects(facts, "quota_acls_full",
                      {{std::string{largest->stem}, subject + " has the most"}});
}

}  // namespace troupe::tree
