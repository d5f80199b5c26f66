#include "actors/tree/quota_monitor.hpp"

#include <utility>

#include <troupe/base/text.hpp>
#include <troupe/sdk/removable_metrics.hpp>

#include "actors/tree/core/policy/quota_report.hpp"

namespace troupe::tree {

void quota_monitor::report(const state& committed, bool leads) {
  constexpr std::size_t max_quotas = 500;
  const auto before = std::exchange(shown_, {});
  std::set<std::string> names;
  for (const auto& [subject, quota] : committed.quotas().all()) {
    if (!leads || names.size() == max_quotas) break;
    // Prometheus would reject the whole page for a label that is not UTF-8.
    const auto& group = quota.limits.group;
    const auto& name = group.empty() || !is_utf8(group) ? subject : group;
    if (quota.limits.is_hard() && names.insert(name).second)
      show(quota, name, is_open_quota(committed, quota));
  }
  for (const auto& labels : before) {
    if (shown_.contains(labels)) continue;
    sdk::remove_series(metrics_, "troupe_quota_used", labels);
    sdk::remove_series(metrics_, "troupe_quota_limit", labels);
  }
}

void quota_monitor::show(const quota_table::entry& quota, const std::string& name, bool is_open) {
  const auto readers =
      is_open ? std::string{quota_root}.append(quota.subject) : std::string{sdk::admin_readers};
  const auto set = [&](const char* resource, std::int64_t used, std::int64_t limit) {
    if (limit < 0) return;
    sdk::metric_labels labels{
        {"quota", name}, {"resource", resource}, {sdk::readers_label, readers}};
    metrics_
        .gauge("troupe_quota_used", "Usage of a hard quota. Only the leader reports it.", labels)
        .set(static_cast<double>(used));
    metrics_
        .gauge("troupe_quota_limit", "Hard limit of a quota. Only the leader reports it.", labels)
        .set(static_cast<double>(limit));
    shown_.insert(std::move(labels));
  };
  set("bytes", quota.shared->usage.bytes, quota.limits.bytes_hard);
  set("znodes", quota.shared->usage.count, quota.limits.count_hard);
}

}  // namespace troupe::tree
