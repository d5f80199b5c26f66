// The health verdict, from a table of facts.
#include <algorithm>
#include <cstdint>
#include <string>
#include <string_view>
#include <tuple>
#include <vector>

#include <catch2/catch.hpp>

#include "runtime/program/cli/doctor/core/finding.hpp"
#include "runtime/server/compose/health/judge.hpp"
#include "runtime/server/compose/health/own_verdict.hpp"

namespace troupe::health {
namespace {

/// The healthy leader of three voters.
struct judged_server {
  judged_server() {
    for (const char* const role : {"broadcast", "storage", "tree", "peer", "recipe"}) {
      all.components.push_back({.name = role,
                                .type = "toy",
                                .plugin = {},
                                .role = role,
                                .on_failure = {},
                                .ready = true,
                                .answered = true,
                                .facts = {},
                                .options = {{"mount", "/shop"}},
                                .wires = {}});
    }
    part("recipe").needed = false;
    part("broadcast").facts = {{"mode", "leader"},       {"leader", "1"},
                               {"logging", "true"},      {"space_available", "true"},
                               {"member_weight:1", "1"}, {"member_weight:2", "1"},
                               {"member_weight:3", "0"}, {"learner_synced:2", "true"},
                               {"member_weight:4", "1"}, {"learner_synced:4", "true"}};
    part("tree").facts = {
        {"max_bytes", "100"}, {"bulk_max_bytes", "100"}, {"mount_max_bytes:/shop", "100"}};
    all.status = {{"memory_limit_bytes", "100"}, {"usable_files", "100"}};
  }

  role::overview::component& part(const std::string& name) {
    return *std::ranges::find(all.components, name, &role::overview::component::name);
  }
  /// The first value of a name counts.
  void set(const std::string& owner, const std::string& name, const std::string& value) {
    auto& facts = owner == "process" ? all.status : part(owner).facts;
    facts.emplace(facts.begin(), name, value);
  }
  /// For example `degraded, not ready: disk_full`.
  [[nodiscard]] std::string outline() const {
    const auto result = compose::own_verdict(all);
    CHECK(result.reason.empty() == (result.status == "serving"));
    auto text = result.status + (result.ready ? "" : ", not ready");
    for (const auto& found : result.findings) {
      text += ": " + found.name;
      CHECK_FALSE(found.message.empty());
      CHECK_FALSE(found.advice.empty());
      CHECK(std::ranges::count(cli::doctor::check_names, std::string_view{found.check}) == 1);
    }
    return text;
  }

  role::overview::report all;
};

struct verdict_case {
  std::vector<std::tuple<const char*, const char*, const char*>> facts;
  const char* outline;
};

TEST_CASE("health: every kind of finding has a cause and advice", "[health]") {
  const std::vector<verdict_case> cases{
      {{}, "serving"},
      {{{"broadcast", "mode", "starting"}}, "starting, not ready: not_serving"},
      {{{"broadcast", "waiting_for", "a timely answer"}}, "degraded, not ready: quorum_unproven"},
      {{{"broadcast", "waiting_for", "a timely answer"}, {"tree", "clock_skew_ms", "9000"}},
       "degraded, not ready: quorum_unproven"},
      {{{"broadcast", "commit_pending_ms", "4999"}}, "serving"},
      {{{"broadcast", "commit_pending_ms", "5000"}}, "degraded: writes_stalled"},
      {{{"broadcast", "learner_synced:2", "false"}}, "serving: voter_missing"},
      {{{"broadcast", "member_weight:2", "2"}}, "serving: voters"},
      {{{"broadcast", "member_weight:2", "2"}, {"broadcast", "mode", "follower"}}, "serving"},
      {{{"broadcast", "learner_lag:2", "100001"}}, "serving: member_lagging"},
      {{{"broadcast", "last_current", "noon"}, {"broadcast", "staleness_ms", "30000"}}, "serving"},
      {{{"broadcast", "last_current", "noon"}, {"broadcast", "staleness_ms", "30001"}},
       "serving: observer_stale"},
      {{{"broadcast", "last_current", "unknown"}}, "serving: observer_stale"},
      {{{"process", "member_unlinked:2", "true"}}, "serving: link_down"},
      {{{"process", "member_differences", "2"}}, "serving: members_differ"},
      {{{"process", "unlisted_voters", "4, 5"}}, "serving: members_outdated"},
      {{{"peer", "duplicate_id:2", "db-9"}}, "serving: duplicate_id"},
      {{{"tree", "level_awaits", "2"}}, "serving: level_blocked"},
      {{{"recipe", "data_upgrade", "failed"}}, "serving: recipe_upgrade_failed"},
      {{{"recipe", "outdated_members", "2"}}, "serving: recipe_outdated"},
      {{{"recipe", "timers_failing", "3"}}, "serving: timers_failing"},
      {{{"tree", "leading", "true"}, {"tree", "unmounted:1", "/old"}}, "serving: unserved_mount"},
      {{{"tree", "leading", "true"}, {"tree", "unmounted:1", "/shop"}}, "serving"},
      {{{"tree", "leading", "true"},
        {"tree", "unmounted:1", "/old"},
        {"broadcast", "lacks_mount:/old", "2"}},
       "serving: leader_lacks_recipe"},
      {{{"broadcast", "follows", "zookeeper"}, {"broadcast", "lag_ms", "4999"}}, "serving"},
      {{{"broadcast", "follows", "zookeeper"}, {"broadcast", "lag_ms", "5000"}},
       "serving: trial_lagging"},
      {{{"broadcast", "follows", "zookeeper"},
        {"broadcast", "mode", "starting"},
        {"broadcast", "digest_mismatches", "1"}},
       "starting, not ready: not_serving: trial_mismatch"},
      {{{"peer", "alarm", "two histories"}}, "degraded: history_conflict"},
      {{{"broadcast", "space_available", "false"}, {"broadcast", "commit_pending_ms", "9000"}},
       "degraded, not ready: disk_full"},
      {{{"broadcast", "space_available", "false"}, {"broadcast", "mode", "standalone"}},
       "read_only, not ready: disk_full"},
      {{{"broadcast", "space_available", "false"}, {"broadcast", "mode", "observer"}},
       "degraded: disk_full"},
      {{{"broadcast", "space_available", ""}, {"broadcast", "logging", "false"}},
       "degraded, not ready: disk_full"},
      {{{"broadcast", "logging", "false"}}, "degraded, not ready: disk_stalled"},
      {{{"storage", "sync_pending_ms", "4999"}}, "serving"},
      {{{"storage", "sync_pending_ms", "5000"}, {"storage", "last_slow_sync_ms", "1200"}},
       "degraded, not ready: disk_stalled"},
      {{{"storage", "last_slow_sync_ms", "1200"}}, "serving: disk_slow"},
      {{{"storage", "free_bytes", "1000"}}, "serving: disk_low"},
      {{{"storage", "free_bytes", "1000"}, {"process", "volume_bytes", "9000"}}, "serving"},
      {{{"storage", "free_bytes", "899"}, {"process", "volume_bytes", "9000"}},
       "serving: disk_low"},
      {{{"storage", "free_bytes", "1000000000"}, {"process", "volume_bytes", "99000000000"}},
       "serving"},
      {{{"process", "memory_resident_bytes", "80"}}, "serving: memory_low"},
      {{{"process", "open_files", "79"}}, "serving"},
      {{{"process", "open_files", "80"}}, "serving: files_low"},
      {{{"tree", "clock_skew_ms", "-5000"}}, "serving"},
      {{{"tree", "clock_skew_ms", "-5001"}}, "serving: clock_skew"},
      {{{"tree", "clock_skew_ms", "31536000000"}}, "serving: clock_skew"},
      {{{"tree", "clock_step_ms", "-60000"}}, "serving: clock_stepped"},
      {{{"storage", "replaced_directories", "1"}}, "serving: replaced_data"},
      {{{"peer", "tls_expiry_seconds", "100"}}, "serving: certificate_expiring"},
      {{{"peer", "tls_expired", "the CRL has expired"}}, "degraded: certificate_expiring"},
      {{{"peer", "tls_reload_failing", "true"}}, "serving: tls_reload_failing"},
      {{{"peer", "warning", "a misnamed certificate"}}, "serving: component_warning"},
      {{{"recipe", "warning", "run is suspended"}, {"recipe", "quarantine:1", "{}"}},
       "serving: quarantine"},
      {{{"tree", "size_bytes", "80"}, {"tree", "warning", "large"}}, "serving: tree_nearly_full"},
      {{{"tree", "bulk_bytes", "80"}}, "serving: bulk_nearly_full"},
      {{{"tree", "mount_bytes:/shop", "80"}}, "serving: mount_nearly_full"},
      {{{"tree", "watch_refusals_recent", "1"}}, "serving: watches_refused"},
      {{{"peer", "waiting_refusals_recent", "1"}}, "serving: waiting_refused"},
      {{{"process", "log_lines_dropped_recent", "1"}}, "serving: log_stalled"},
      {{{"tree", "backup_age_ms", "1001"}, {"tree", "backup_max_age_ms", "1000"}},
       "serving: backup_overdue"},
      {{{"tree", "backup_copy_failed", "1"}}, "serving: backup_copy_failed"},
      {{{"process", "log_stalled_ms", "5000"}}, "serving: log_stalled"},
      {{{"process", "spare_processors", "2"}}, "serving: thread_saturated"},
      {{{"process", "deployment_errors", "a typo"}}, "serving: deployment_invalid"},
      {{{"recipe", "open_port", "0.0.0.0:1"}}, "serving: open_port"},
      {{{"recipe", "open_port", "0.0.0.0:1"}, {"tree", "access_control", "on"}}, "serving"},
      {{{"recipe", "open_znode", "/shop/a"}}, "serving: open_acl"},
      {{{"process", "zookeeper_package:a", "m"}, {"process", "zookeeper_package_advice:a", "a"}},
       "serving: zookeeper_package"},
  };
  std::string seen;
  const auto expect = [&](const judged_server& server, const std::string& outline) {
    CHECK(server.outline() == outline);
    seen += outline + "\n";
  };
  for (const auto& row : cases) {
    judged_server server;
    for (const auto& [owner, name, value] : row.facts)
      server.set(owner, name, value);
    expect(server, row.outline);
  }

  judged_server server;
  server.part("recipe").answered = false;
  expect(server, "serving: component_stalled");
  server.part("recipe").ready = false;
  server.set("recipe", "last_failure", "no key");
  expect(server, "degraded: component_down");
  server = {};
  server.part("tree").answered = false;
  expect(server, "unresponsive, not ready: component_stalled");
  server = {};
  server.part("tree").ready = false;
  expect(server, "starting, not ready: component_down");
  server.part("tree").restarts = 1;
  expect(server, "degraded, not ready: component_down");
  server = {};
  server.all.stopping = true;
  expect(server, "stopping, not ready");

  for (const auto& kind : finding_kinds)
    CHECK_THAT(seen, Catch::Matchers::Contains(": " + std::string{kind.name} + "\n"));
}

TEST_CASE("health: the public verdict names no open port and no file of a package", "[health]") {
  judged_server server;
  server.set("peer", "open_port", "secret:1");
  server.set("recipe", "open_port", "secret:2");
  server.set("process", "zookeeper_package:data", "/secret is the package's");
  server.set("process", "zookeeper_package_advice:data", "move /secret");
  CHECK(server.outline() == "serving: zookeeper_package: open_port");
  for (const auto& found : compose::own_verdict(server.all).findings)
    CHECK_THAT(found.message + found.advice, !Catch::Matchers::Contains("secret"));
}

TEST_CASE("health: a recipe's finding has a gauge, and changes no status", "[health]") {
  observe::metric_registry metrics;
  for (const std::uint64_t count : {0, 3, 0}) {
    judged_server server;
    add_finding(server.part("recipe").facts, {"shop_late", "late orders", "ship them"}, count);
    server.set("tree", "clock_skew_ms", count > 0 ? "60000" : "0");
    CHECK(server.outline() == (count > 0 ? "serving: clock_skew: shop_late" : "serving"));
    server.all.verdict = compose::own_verdict(server.all);
    compose::publish_findings(server.all, metrics);
    const auto gauges = metrics.gauges("troupe_health_finding", "finding");
    CHECK(gauges.size() == finding_kinds.size() + 1);
    CHECK((gauges.at("shop_late") > 0) == (count > 0));
    CHECK((gauges.at("clock_skew") > 0) == (count > 0));
    if (count > 0)
      CHECK(server.all.verdict.findings.back().message == "the mount /shop has late orders: 3");
  }
}

}  // namespace
}  // namespace troupe::health
