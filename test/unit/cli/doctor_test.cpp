// The findings of `troupe doctor` and the rows of `troupe recipe list`, from a table of states.
#include <algorithm>
#include <string>
#include <vector>

#include <catch2/catch.hpp>

#include "runtime/program/cli/doctor/core/diagnosis.hpp"
#include "runtime/program/cli/doctor/core/recipe_table.hpp"
#include "runtime/program/cli/doctor/documents.hpp"

namespace troupe::cli::doctor {
namespace {

using Catch::Matchers::Contains;
using Catch::Matchers::StartsWith;

void put_value(member_report::values& values, const std::string& name, const std::string& value) {
  std::erase_if(values, [&](const auto& entry) { return entry.first == name; });
  if (!value.empty()) values.emplace_back(name, value);
}

/// A healthy ensemble, in which member 1 leads and is asked.
struct patient : ensemble_state {
  explicit patient(std::uint32_t size = 3) {
    asked = {{1}, "leader"};
    for (std::uint32_t id = 1; id <= size; ++id) {
      member_report report{
          .version = "0.3.0",
          .plugins = {{"lock", "0.3.0"}},
          .status = {{"memory_resident_bytes", "100"}, {"memory_limit_bytes", "1000"}}};
      const auto add = [&](const char* role, const char* type, member_report::values status) {
        report.components.push_back({.name = role,
                                     .type = type,
                                     .role = role,
                                     .ready = true,
                                     .answered = true,
                                     .status = std::move(status)});
      };
      add("peer", "peer.tcp", {});
      add("broadcast", "broadcast.zab",
          {{"mode", id == 1 ? "leader" : "follower"}, {"serving", "true"}, {"logging", "true"}});
      add("storage", "storage.wal",
          {{"free_bytes", "9000000000"},
           {"free_bytes_age_ms", "5"},
           {"log_reserve_bytes", "5000"}});
      add("tree", "tree.znode",
          {{"size_bytes", "100"}, {"max_bytes", "1000"}, {"mount_bytes:/locks", "50"}});
      add("recipe", "recipe.lock", {});
      report.components.back().mount = "/locks";
      report.components.back().plugin = "lock";
      members.push_back({.id = {id}, .version = "0.3.0", .report = std::move(report)});
    }
    for (std::uint32_t id = 1; id <= size; ++id) {
      set(1, "broadcast", "member_weight:" + std::to_string(id), "1");
      set(1, "broadcast", "member_address:" + std::to_string(id), "host-" + std::to_string(id));
      set(1, "broadcast", "learner_synced:" + std::to_string(id), "true");
    }
  }

  member_report::component& part(std::uint32_t id, const std::string& role) {
    return *std::ranges::find(members.at(id - 1).report->components, role,
                              &member_report::component::role);
  }
  /// An empty value removes the status value.
  void set(std::uint32_t id, const std::string& role, const std::string& name,
           const std::string& value) {
    put_value(part(id, role).status, name, value);
  }
  void cut_link(std::uint32_t id) { members.at(id - 1) = {.id = {id}, .connected = false}; }
  void stop(std::uint32_t id) {
    cut_link(id);
    set(1, "broadcast", "learner_synced:" + std::to_string(id), "");
  }
  void lose_leader() {
    asked = {{1}, "starting", false, "an election"};
    set(1, "broadcast", "mode", "starting");
    set(1, "broadcast", "waiting_for", "an election");
    session_gap = gap{};
    quarantines_gap = {gap::cause::no_session};
  }
  void withhold(gap::cause why) {
    members.clear();
    members_gap = quarantines_gap = gap{why, "the reason"};
  }
};

/// For example `warning quorum; warning member 3`.
std::string outline(const diagnosis& result) {
  std::string text;
  for (const auto& problem : result.findings) {
    text += text.empty() ? "" : "; ";
    text += std::string{name_of(problem.level)} + " " + std::string{name_of(problem.source)};
    for (const auto member : problem.members)
      text += " " + std::to_string(member.value);
  }
  return text;
}

struct doctor_case {
  const char* name;
  std::uint32_t size;
  void (*change)(patient&);
  const char* findings;
  const char* in_summary = "";
};

void expect_findings(const std::vector<doctor_case>& cases) {
  for (const auto& row : cases) {
    INFO(row.name);
    patient state{row.size};
    row.change(state);
    const auto result = diagnose(state);
    CHECK(outline(result) == row.findings);
    CHECK((result.level == severity::ok) == result.findings.empty());
    CHECK_THAT(result.summary, Contains(row.in_summary));
  }
}

TEST_CASE("doctor judges the quorum", "[doctor]") {
  expect_findings({
      {"healthy", 3, [](patient&) {}, "", "no findings on 3 members; member 1 leads"},
      {"one voter", 1, [](patient&) {}, ""},
      {"two voters", 2, [](patient&) {}, "warning voters 1 2"},
      {"four voters", 4, [](patient&) {}, "warning voters", "no more failures than 3"},
      {"an observer is no voter", 4,
       [](patient& p) { p.set(1, "broadcast", "member_weight:4", "0"); }, ""},
      {"a heavy voter", 3, [](patient& p) { p.set(1, "broadcast", "member_weight:2", "2"); },
       "warning voters 2"},
      {"one of three is down", 3, [](patient& p) { p.stop(3); }, "warning quorum; warning member 3",
       "only 2 of 3 voters"},
      {"one of five is down", 5, [](patient& p) { p.stop(3); }, "warning member 3",
       "has no link to it at host-3"},
      {"a slow leader was replaced", 5,
       [](patient& p) {
         p.set(1, "broadcast", "slow_leader", "3");
         p.stop(3);
       },
       "warning member 3", "because it was slow"},
      {"an observer is down", 4,
       [](patient& p) {
         p.set(1, "broadcast", "member_weight:4", "0");
         p.stop(4);
       },
       "warning member 4"},
      {"six of nine voters in three groups can be at the edge", 9,
       [](patient& p) {
         for (int id = 1; id <= 9; ++id)
           p.set(1, "broadcast", "member_group:" + std::to_string(id),
                 std::to_string((id + 2) / 3));
         p.stop(5);
         p.stop(8);
         p.stop(9);
       },
       "warning quorum; warning member 5; warning member 8; warning member 9"},
      {"only one link is down", 3, [](patient& p) { p.cut_link(3); },
       "warning member 3; unknown report 3", "follows the leader"},
      {"no quorum", 3,
       [](patient& p) {
         p.stop(2);
         p.stop(3);
         p.lose_leader();
         p.part(1, "recipe").ready = false;
       },
       "critical quorum 1; warning member 2; warning member 3; unknown quarantine",
       "waits for an election"},
      {"most disks are full", 3,
       [](patient& p) {
         p.set(2, "broadcast", "logging", "false");
         p.set(3, "broadcast", "logging", "false");
         p.session_gap = gap{};
       },
       "critical quorum; critical disk 2 3", "not a quorum"},
      {"most disks hang", 3,
       [](patient& p) {
         p.set(2, "storage", "sync_pending_ms", "6000");
         p.set(3, "storage", "sync_pending_ms", "7000");
       },
       "critical quorum; critical disk 2 3", "not a quorum"},
      {"a member waits for data", 5,
       [](patient& p) {
         p.stop(3);
         p.set(1, "peer", "member_waiting:3", "waits for data");
       },
       "warning member 3", "runs, but waits for data"},
      {"a member synchronises", 5, [](patient& p) { p.set(2, "broadcast", "serving", "false"); },
       "warning member 2"},
      {"the largest tolerated lag", 3,
       [](patient& p) { p.set(1, "broadcast", "learner_lag:2", "100000"); }, ""},
      {"lag", 3, [](patient& p) { p.set(1, "broadcast", "learner_lag:2", "100001"); },
       "warning lag 2"},
      {"two histories", 3, [](patient& p) { p.set(2, "peer", "alarm", "conflict"); },
       "critical history 2"},
  });
}

TEST_CASE("doctor judges each member's report", "[doctor]") {
  expect_findings({
      {"enough disk", 3, [](patient& p) { p.set(2, "storage", "free_bytes", "1000005100"); }, ""},
      {"little disk", 3, [](patient& p) { p.set(2, "storage", "free_bytes", "5100"); },
       "warning disk 2"},
      {"too little disk", 3, [](patient& p) { p.set(2, "storage", "free_bytes", "5099"); },
       "critical disk 2"},
      {"a full single server", 1, [](patient& p) { p.asked = {{1}, "standalone", false}; },
       "critical disk 1"},
      {"a full single server that also reports it", 1,
       [](patient& p) {
         p.asked = {{1}, "standalone", false};
         p.set(1, "broadcast", "space_available", "false");
       },
       "critical disk 1"},
      {"a wrong clock", 3, [](patient& p) { p.set(2, "tree", "clock_skew_ms", "31536000000"); },
       "warning clock 2", "365 days ahead of the ensemble's time, which will not follow"},
      {"a step of most clocks", 3,
       [](patient& p) {
         p.set(1, "tree", "clock_skew_ms", "-60000");
         p.set(3, "tree", "clock_skew_ms", "-60020");
       },
       "warning clock 1 3", "which will follow"},
      {"much memory", 3,
       [](patient& p) { put_value(p.members[2].report->status, "memory_resident_bytes", "800"); },
       "warning memory 3", "800B of 1000B"},
      {"nearly all memory", 3,
       [](patient& p) { put_value(p.members[2].report->status, "memory_resident_bytes", "950"); },
       "critical memory 3"},
      {"a tree below the threshold", 3, [](patient& p) { p.set(1, "tree", "size_bytes", "799"); },
       ""},
      {"a large tree", 3, [](patient& p) { p.set(1, "tree", "size_bytes", "800"); },
       "warning budget 1"},
      {"a tree without a limit", 3, [](patient& p) { p.set(1, "tree", "max_bytes", "0"); }, ""},
      {"a full mount", 3, [](patient& p) { p.set(1, "tree", "mount_max_bytes:/locks", "50"); },
       "critical budget 1", "the mount /locks"},
      {"many messages", 3,
       [](patient& p) {
         p.set(1, "tree", "bulk_bytes", "90");
         p.set(1, "tree", "bulk_max_bytes", "100");
       },
       "warning budget 1", "messages"},
      {"a week's certificate", 3,
       [](patient& p) { p.set(2, "peer", "tls_expiry_seconds", "604800"); }, ""},
      {"an old certificate", 3,
       [](patient& p) { p.set(2, "peer", "tls_expiry_seconds", "604799"); },
       "warning certificate 2", "expires in 6 days"},
      {"an expired certificate", 3,
       [](patient& p) { p.set(2, "peer", "tls_expiry_seconds", "-5"); }, "critical certificate 2",
       "has expired"},
      {"invalid TLS files", 3, [](patient& p) { p.set(2, "peer", "tls_reload_failing", "true"); },
       "warning certificate 2"},
      {"an open port on two members", 3,
       [](patient& p) {
         p.set(1, "peer", "open_port", "0.0.0.0:2888");
         p.set(3, "peer", "open_port", "0.0.0.0:2888");
       },
       "warning open_port 1 3"},
      {"access control, which closes all ports but that of the peers", 3,
       [](patient& p) {
         p.asked->has_access_control = true;
         p.set(1, "recipe", "open_port", "0.0.0.0:2190");
         p.set(3, "peer", "open_port", "0.0.0.0:2888");
       },
       "warning open_port 3"},
      {"a failed component", 3,
       [](patient& p) {
         p.part(2, "recipe").ready = p.part(2, "recipe").answered = false;
         p.set(2, "recipe", "last_failure", "the cause");
       },
       "critical component 2", "has failed: the cause"},
      {"a recovered component", 3,
       [](patient& p) { p.set(2, "recipe", "last_failure", "the cause"); }, ""},
      {"a silent component", 3, [](patient& p) { p.part(2, "tree").answered = false; },
       "warning component 2"},
      {"a component that does not start", 3, [](patient& p) { p.part(2, "recipe").ready = false; },
       "warning component 2"},
      {"a suspended method", 3,
       [](patient& p) {
         p.quarantines = {{"/locks", "lock", "1", "method", "take", "crash", "suspended", {2}}};
       },
       "warning quarantine", "the method take of /locks is suspended after a crash on member 2"},
      {"a quarantined method", 3, [](patient& p) { p.quarantines = {{.state = "quarantined"}}; },
       "critical quarantine"},
  });
}

TEST_CASE("doctor never calls ok what it could not check", "[doctor]") {
  expect_findings({
      {"no server", 3, [](patient& p) { p.asked.reset(); }, "critical connection"},
      {"a refused login", 3,
       [](patient& p) {
         p.withhold(gap::cause::not_permitted);
         p.session_gap = p.members_gap;
       },
       "unknown connection; unknown quarantine; unknown report"},
      {"no administrator", 3, [](patient& p) { p.withhold(gap::cause::not_permitted); },
       "unknown quarantine; unknown report"},
      {"a server without a leader or reports", 3,
       [](patient& p) {
         p.lose_leader();
         p.withhold(gap::cause::failed);
       },
       "critical quorum 1; unknown quarantine; unknown report"},
      {"a leader that does not report", 3,
       [](patient& p) {
         p.members[1].report.reset();
         p.asked->mode = "follower";
         p.set(1, "broadcast", "mode", "follower");
       },
       "unknown report 2"},
      {"a member that does not report", 3, [](patient& p) { p.members[1].report.reset(); },
       "unknown report 2", "no current report"},
      {"a truncated report", 3, [](patient& p) { p.members[1].report->truncated = true; },
       "unknown report 2"},
      {"a hung disk", 3, [](patient& p) { p.set(2, "storage", "free_bytes_age_ms", "10001"); },
       "unknown disk 2"},
      {"a member without memory figures", 3,
       [](patient& p) { p.members[1].report->status.clear(); }, "unknown memory 2"},
  });
}

TEST_CASE("doctor shows the feature level, and names a member that blocks it", "[doctor][level]") {
  patient state{5};
  state.set(1, "tree", "feature_level", "8");
  state.set(1, "tree", "level_obstacle", "member 2 has max_level");
  CHECK_THAT(diagnose(state).summary, Contains("; feature level 8 (member 2 has max_level)"));
  state.stop(5);
  CHECK_THAT(outline(diagnose(state)), !Contains("level"));
  state.set(1, "tree", "level_awaits", "5");
  CHECK_THAT(outline(diagnose(state)), Contains("warning level 5"));
}

TEST_CASE("doctor shows an application's trouble, and stays ok", "[doctor]") {
  patient state;
  health::add_finding(state.part(1, "recipe").status, {"lock_stuck", "stuck locks", "look"}, 2);
  const auto result = diagnose(state);
  CHECK(outline(result) == "info recipe 1");
  CHECK(result.level == severity::ok);
  CHECK(result.findings.at(0).name == "lock_stuck");
  CHECK_THAT(result.summary, StartsWith("the servers are healthy, but this needs attention: "));
}

TEST_CASE("doctor words a finding of several members in the singular", "[doctor]") {
  patient state;
  state.members[1].report.reset();
  state.members[2].report.reset();
  CHECK_THAT(diagnose(state).summary, StartsWith("members 2, 3 (each): has sent no current"));
}

TEST_CASE("doctor does not blame TLS if the server closes the connection", "[doctor]") {
  ensemble_state state;
  state.session_gap = {gap::cause::failed, "no session at db-1:2190: Peer disconnected"};
  CHECK_THAT(diagnose(state).findings.at(0).advice, Contains("open files") && !Contains("TLS"));
}

TEST_CASE("doctor advises no restart while a voter is missing", "[doctor]") {
  patient state{5};
  state.differences = {{"they differ", "restart them"}};
  CHECK(diagnose(state).findings.back().advice == "restart them");
  state.stop(5);
  CHECK_THAT(diagnose(state).findings.back().advice, StartsWith("wait until all voters work"));
}

TEST_CASE("doctor's status follows the most severe finding that is not ignored", "[doctor]") {
  patient state;
  state.members[2].report.reset();
  state.set(2, "peer", "open_port", "0.0.0.0:2888");
  state.set(2, "storage", "free_bytes", "0");
  CHECK(exit_code_of(diagnose(state).level) == 2);
  CHECK(exit_code_of(diagnose(state, {"disk"}).level) == 1);
  CHECK(exit_code_of(diagnose(state, {"disk", "open_port"}).level) == 3);
  const auto rest = diagnose(state, {"disk", "open_port", "report"});
  CHECK(exit_code_of(rest.level) == 0);
  CHECK_THAT(rest.summary, Contains("ignored: disk, open_port, report"));
}

TEST_CASE("doctor uses no outdated report and no invalid document", "[doctor]") {
  const auto read = [](const std::string& age_ms) {
    ensemble_state state;
    read_member_reports(R"({"differences": [], "members": [{"id": 1, "connected": true, "report":
        {"plugins": {}, "status": {}, "components": [], "age_ms": )" +
                            age_ms + "}}]}",
                        state);
    return state;
  };
  CHECK(read("2500").members.at(0).report.has_value());
  CHECK_FALSE(read("60000").members.at(0).report.has_value());
  auto invalid = read("[]");
  CHECK(invalid.members.empty());
  CHECK(invalid.members_gap.has_value());
}

TEST_CASE("doctor reports only the differences among connected members", "[doctor]") {
  const auto differences = [](const std::string& connected) {
    ensemble_state state;
    read_member_reports(R"({"differences": [{"message": "m", "advice": "a", "values":
        [{"members": [1]}, {"members": [2]}]}], "members": [{"id": 1, "connected": true},
        {"id": 2, "connected": )" +
                            connected + "}]}",
                        state);
    return state.differences.size();
  };
  CHECK(differences("true") == 1);
  CHECK(differences("false") == 0);
}

TEST_CASE("doctor names the handler in which an unreachable member has stalled", "[doctor]") {
  ensemble_state read;
  read_member_reports(R"({"differences": [], "members": [{"id": 1, "connected": true, "report":
      {"plugins": {"shop": "1.0"}, "status": {}, "age_ms": 0, "components": [{"name": "shop",
       "type": "recipe.shop", "role": "recipe", "plugin": "shop", "mount": "/shop", "ready": true,
       "answered": true, "status": {"quarantine:1": "{\"notice\": \"7\", \"kind\": \"timer\", )"
                      R"(\"handler\": \"tick\", \"state\": \"delayed\", \"cause\": \"stall\", )"
                      R"(\"member\": 5, \"member_back\": false, \"expires\": true}"}}]}}]})",
                      read);
  CHECK(read.quarantines.empty());
  patient state{5};
  state.stop(5);
  state.open_stalls = read.open_stalls;
  CHECK_THAT(diagnose(state).summary,
             StartsWith("member 5: has stalled in the timer tick of /shop (plugin shop 1.0)"));
}

TEST_CASE("the list of recipes counts equal quarantines", "[doctor]") {
  recipe_row row{"/shop", "shop", "recipe.shop", "shop", {{{1}, "1.0"}, {{2}, "unknown"}}};
  row.quarantines.assign(15, {.version = "1.0", .handler = "tick", .state = "parked"});
  row.quarantines[3] = {.version = "1.0", .handler = "act", .state = "quarantined"};
  CHECK(quarantines_text(row) == "tick (parked) 14 times, act (quarantined)");
  row.versions[{2}] = "1.1";
  CHECK(quarantines_text(row) == "tick (parked in 1.0) 14 times, act (quarantined in 1.0)");
}

TEST_CASE("the list of recipes names the members of each version", "[doctor]") {
  patient state{5};
  CHECK(versions_text(recipe_rows(state, {}).at(0)) == "0.3.0");
  put_value(state.members[1].report->plugins, "lock", "0.4.0");
  state.members[2].report->components.pop_back();
  state.stop(4);
  state.set(5, "tree", "mount_bytes:/locks", "40");
  state.quarantines = {{.mount = "/locks"}, {.mount = "/removed"}};
  const auto rows = recipe_rows(state, {{"/locks", "locks", "recipe.lock"}});
  REQUIRE(rows.size() == 1);
  CHECK(versions_text(rows[0]) == "0.3.0 (1, 5), 0.4.0 (2), not mounted (3), unknown (4)");
  CHECK(rows[0].bytes == 50);
  CHECK(rows[0].quarantines.size() == 1);
}

}  // namespace
}  // namespace troupe::cli::doctor
