/// The one function that turns a member's facts into findings. Pure. A server applies it to its own
/// facts, and `troupe doctor` to the report of every member, also of release 0.3.0.
#pragma once

#include <array>
#include <set>
#include <string>
#include <string_view>

#include <troupe/base/health.hpp>
#include <troupe/base/member_report.hpp>

namespace troupe::health {

struct finding_kind {
  std::string_view name;
  std::string_view check;
};

/// All findings but those of recipes. Each needs a rule in configs/monitoring/alerts.yaml, and a
/// row in docs/operate/health.md.
inline constexpr auto finding_kinds = std::to_array<finding_kind>({
    {"not_serving", "member"},
    {"writes_stalled", "quorum"},
    {"voter_missing", "quorum"},
    {"link_down", "member"},
    {"member_lagging", "lag"},
    {"members_differ", "difference"},
    {"level_blocked", "level"},
    {"history_conflict", "history"},
    {"disk_full", "disk"},
    {"disk_stalled", "disk"},
    {"disk_low", "disk"},
    {"disk_slow", "disk"},
    {"memory_low", "memory"},
    {"files_low", "files"},
    {"clock_skew", "clock"},
    {"clock_stepped", "clock"},
    {"certificate_expiring", "certificate"},
    {"tls_reload_failing", "certificate"},
    {"component_down", "component"},
    {"component_stalled", "component"},
    {"component_warning", "component"},
    {"quarantine", "quarantine"},
    {"tree_nearly_full", "budget"},
    {"bulk_nearly_full", "budget"},
    {"mount_nearly_full", "budget"},
    {"watches_refused", "budget"},
    {"waiting_refused", "budget"},
    {"log_stalled", "log"},
    {"deployment_invalid", "deployment"},
    {"open_port", "open_port"},
    {"open_acl", "open_acl"},
    {"zookeeper_package", "zookeeper_package"},
});

/// The beginning of the fact that `add_finding` always writes.
inline constexpr std::string_view recipe_finding_prefix = "finding:";

/// What a report does not say. Only `has_access_control` changes which findings there are.
struct circumstances {
  bool has_access_control = false;  ///< The mode is `on`.
  bool stopping = false;
  std::string data_dir = {};
  std::set<std::string> dispensable = {};  ///< The components without which the server is ready.
};

/// A missing fact means no trouble.
verdict judge(const member_report& report, const circumstances& known = {});

/// Returns false if the member's disk is full or hangs.
bool can_store(const member_report& report);

/// The finding about a server that has no space for its log.
finding full_disk(const std::string& data_dir = {});

}  // namespace troupe::health
