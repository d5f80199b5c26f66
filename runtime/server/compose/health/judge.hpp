/// The one function that turns a member's facts into findings. Pure. A server applies it to its own
/// facts, and `troupe doctor` to the report of every member.
#pragma once

#include <array>
#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <vector>

#include <troupe/base/ensemble_finding.hpp>
#include <troupe/base/health.hpp>
#include <troupe/base/member_report.hpp>
#include <troupe/base/quorum.hpp>

namespace troupe::health {

struct finding_kind {
  std::string_view name;
  std::string_view check;
};

/// All findings but those of recipes. Each needs a rule in configs/monitoring/alerts.yaml, and a
/// row in docs/operate/health.md.
inline constexpr auto finding_kinds = std::to_array<finding_kind>({
    {"not_serving", "member"},
    {"quorum_unproven", "member"},
    {"writes_stalled", "quorum"},
    {"voter_missing", "quorum"},
    {"voters", "voters"},
    {"link_down", "member"},
    {"duplicate_id", "member"},
    {"member_lagging", "lag"},
    {"observer_stale", "lag"},
    {"members_differ", "difference"},
    {"level_blocked", "level"},
    {"history_conflict", "history"},
    {"trial_mismatch", "history"},
    {"trial_lagging", "lag"},
    {"disk_full", "disk"},
    {"disk_stalled", "disk"},
    {"disk_low", "disk"},
    {"disk_slow", "disk"},
    {"replaced_data", "disk"},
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
    {"timers_failing", "component"},
    {"leader_lacks_recipe", "component"},
    {"recipe_upgrade_failed", "component"},
    {"recipe_outdated", "component"},
    {"unserved_mount", "component"},
    {"tree_nearly_full", "budget"},
    {"bulk_nearly_full", "budget"},
    {"mount_nearly_full", "budget"},
    {"watches_refused", "budget"},
    {"waiting_refused", "budget"},
    {"backup_overdue", "backup"},
    {"backup_copy_failed", "backup"},
    {"log_stalled", "log"},
    {"deployment_invalid", "deployment"},
    {"members_outdated", "deployment"},
    {"thread_saturated", "deployment"},
    {"open_port", "open_port"},
    {"open_acl", "open_acl"},
    {"zookeeper_package", "zookeeper_package"},
});

/// Whether the broadcast's fact `waiting_for` says that the member has no proof of a quorum.
[[nodiscard]] inline bool awaits_timely_answer(std::string_view waiting_for) {
  return waiting_for.find("a timely answer") != std::string_view::npos;
}
inline constexpr const char* slow_links_advice =
    "look for a congested link between the members, or raise sync_limit. If only the leader's "
    "links are slow, stop it, so that the others elect a new one. See "
    "docs/operate/troubleshooting.md#slow-links";

/// The advice for a server that follows ZooKeeper and does not serve.
inline constexpr const char* trial_advice =
    "if it is still copying the tree, wait. ZooKeeper is not affected. See "
    "docs/start/migration.md#if-the-trial-does-not-serve";

/// The advice for a server that is not a member.
inline constexpr const char* exclusion_advice =
    "run `troupe member list` against another member. If the list lacks this server, stop it, or "
    "add it with `troupe member add`. Do not recover from its data. See "
    "docs/operate/membership.md#remove-a-member";

/// The beginning of the fact that `add_finding` always writes.
inline constexpr std::string_view recipe_finding_prefix = "finding:";

/// What a report does not say. Only `has_access_control` changes which findings there are.
struct circumstances {
  bool has_access_control = false;  ///< The mode is `on`.
  bool stopping = false;
  std::string data_dir = {};
  std::set<std::string> dispensable = {};  ///< The components without which the server is ready.
  bool is_public = false;  ///< The reader has not logged in, so no text names a port or a file.
  /// Whether a quorum has this member's `skew_direction`. Only doctor sees all clocks.
  std::optional<bool> quorum_shares_skew = {};
};

/// A missing fact means no trouble.
verdict judge(const member_report& report, const circumstances& known = {});

/// The findings that a component has added with `add_finding`. `judge` includes them.
std::vector<ensemble_finding> application_findings(const member_report::component& component);

/// Returns false if the member's disk is full or hangs.
bool can_store(const member_report& report);

/// 1 if the member's clock is too far ahead of the ensemble's time, -1 if behind it, else 0.
int skew_direction(const member_report& report);

/// Returns why the server is not a member of its ensemble, or an empty text.
std::string exclusion_of(const member_report& report);

/// The voters, from the status of a member's broadcast.
quorum_system voters_in(const member_report::values& broadcast);
/// Returns the members of `working` without which the others are no quorum.
std::vector<server_id> indispensable(const quorum_system& quorum,
                                     const std::vector<server_id>& working);
/// The finding about voters that tolerate fewer failures than their number suggests.
std::optional<finding> voters_finding(const quorum_system& quorum);

/// The finding about a server that has no space for its log.
finding full_disk(const std::string& data_dir = {});

}  // namespace troupe::health
