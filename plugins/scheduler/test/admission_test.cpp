/// Runs from all sources under the policies of `overlap`.

#include <catch2/catch.hpp>

#include <set>
#include <string>

#include "decisions/archive/archive.hpp"
#include "decisions/calls/explaining.hpp"
#include "decisions/nodes/active_runs.hpp"
#include "decisions/runs/admitting.hpp"
#include "decisions/surveys.hpp"
#include "triggered.hpp"

namespace scheduler_tests {
namespace {

using run_names = std::set<std::string>;

struct turn_bench : triggered {
  explicit turn_bench(overlap_policy policy, std::uint32_t max_active = 100)
      : triggered({policy, max_active, 1}) {
    worker("w", 1, "slots: 100");
  }

  void request(const std::string& key, bool now = false) {
    decide([&](book& with) { request_run(with, {"j", {.key = key, .user = "ops"}, now}); });
  }
  void send_failure(const std::string& key) {
    put_node("/tasks/eu/events/j/" + key,
             R"({"id":"1","event":"run_failed","job":"x","run":"k-1"})");
    decide([](book& with) { fire(with, "j"); });
  }
  /// Returns the runs whose task the worker has after `time`.
  run_names executing(duration time = 100) {
    pass(time);
    tick();
    assign();
    run_names names;
    for (const auto& entry : node_names("/tasks/eu/inbox/w"))
      names.insert(task_of(entry)->run);
    return names;
  }
  void fail_run(const std::string& name) {
    const auto held = record({"j", name, "a"});
    decide([&](book& with) {
      return fail(with, {"j", name, "a"}, {"w", held.attempt, held.fence}, "", "no", true);
    });
  }
  std::string explained(const std::string& name = {}) {
    return decide([&](book& with) { return find_outcome(with, "j", name); });
  }
  static std::string fire_time(instant minutes) { return run_of((1'000'000 + minutes) * minute); }
};

TEST_CASE("manual runs, repairs and failure events wait their turn", "[admission]") {
  turn_bench f{GENERATE(overlap_policy::forbid, overlap_policy::replace, overlap_policy::queue)};
  f.request("1");
  f.request("2");
  REQUIRE(f.executing() == run_names{"k-1"});
  f.fail_run("k-1");
  f.decide([](book& with) { rerun(with, "j", "k-1", {.user = "admin"}); });
  f.send_failure("3");
  f.send_failure("4");
  CHECK_THAT(f.decide([](book& with) { return waiting_reason(with, "j", "k-1"); }),
             Catch::Contains("run k-2 is active"));
  for (const auto* next : {"k-2", "k-1", "k-3", "k-4"}) {
    REQUIRE(f.executing() == run_names{next});
    f.work();
  }
  CHECK(f.trigger().active.empty());
  const auto archived = f.decide([](book& with) {
    archive_run(with, "j", "k-1");
    return find_archived(with, "j", "k-1").value().summary;
  });
  CHECK(archived.started_by == "ops");
  CHECK(archived.repaired_by == "admin");
}

TEST_CASE("`now` starts a new or a waiting run, within max_active", "[admission]") {
  turn_bench f{overlap_policy::forbid, 3};
  f.request("1");
  f.request("2");
  f.request("3", true);
  CHECK(f.executing() == run_names{"k-1", "k-3"});
  CHECK_THROWS_WITH(f.request("4", true), Catch::Contains("max_active"));
  f.send_failure("5");
  f.request("2", true);
  CHECK(f.executing() == run_names{"k-1", "k-2", "k-3"});
  CHECK(f.has_node("/tasks/eu/events/j/5"));
  f.work();
  CHECK(f.executing() == run_names{"k-5"});
}

TEST_CASE("a replacing run waits until the replaced task has stopped", "[admission]") {
  turn_bench f{overlap_policy::replace};
  REQUIRE(f.executing(minute) == run_names{f.fire_time(1)});
  CHECK(f.executing(minute) == run_names{f.fire_time(1)});
  f.fail_run(f.fire_time(1));
  CHECK(f.run("j", f.fire_time(1)).state == run_state::cancelled);
  CHECK(f.executing() == run_names{f.fire_time(2)});
}

TEST_CASE("the next run waits while a worker stops a deleted run", "[admission]") {
  turn_bench f{overlap_policy::forbid};
  f.request("1");
  f.request("2");
  REQUIRE(f.executing() == run_names{"k-1"});
  f.decide([](book& with) { delete_run(with, "j", "k-1"); });
  CHECK(f.executing(29'000).empty());
  CHECK(f.executing(1'100) == run_names{"k-2"});
}

TEST_CASE("a job that forbids overlaps follows every run of a backfill", "[admission]") {
  turn_bench f{overlap_policy::allow};
  auto follower = job("after", {task("a")});
  follower.follows = {"j"};
  follower.overlap.policy = overlap_policy::forbid;
  f.define(follower);
  f.decide([](book& with) { backfill(with, "j", 999'998 * minute, 1'000'000 * minute, 3); });
  for (int step = 0; step < 6; ++step)
    f.work();
  CHECK(f.node_names("/tasks/eu/runs/after").size() == 3);
}

TEST_CASE("a backfill takes turns with the schedule, and costs it no fire time", "[admission]") {
  turn_bench f{GENERATE(overlap_policy::forbid, overlap_policy::replace, overlap_policy::queue)};
  f.decide([](book& with) { backfill(with, "j", 999'998 * minute, 1'000'000 * minute, 1); });
  // Each run takes 40 s, so the job needs several periods to catch up.
  for (int step = 0, busy = 0; step < 60; ++step) {
    const auto executing = f.executing(10'000);
    REQUIRE(executing.size() <= 1);
    if (!executing.empty() && ++busy % 4 == 0) f.work();
  }
  for (instant minutes = -2; minutes <= 9; ++minutes)
    CHECK(f.run("j", f.fire_time(minutes)).state == run_state::succeeded);
  CHECK(!f.trigger().catching_up);
}

TEST_CASE("a backfill shares max_active, and costs the schedule no fire time", "[admission]") {
  using enum overlap_policy;
  const auto limit = GENERATE(1U, 2U);
  turn_bench f{GENERATE(allow, forbid, replace, queue), limit};
  const auto begin_backfill = [&](std::uint32_t runs) {
    f.decide([&](book& with) {
      backfill(with, "j", 999'997 * minute, 1'000'000 * minute, runs, {.now = true});
    });
  };
  CHECK_THROWS_WITH(begin_backfill(limit + 1), Catch::Contains("max_active"));
  begin_backfill(limit);
  REQUIRE(f.executing().size() == limit);
  CHECK_THROWS_WITH(f.request("by-hand"), Catch::Contains("max_active"));
  CHECK(f.executing(minute).size() == limit);
  CHECK(f.executing(minute).size() == limit);
  for (int step = 0; step < 12; ++step) {
    REQUIRE(f.executing().size() <= limit);
    f.work();
  }
  for (instant minutes = -3; minutes <= 2; ++minutes)
    CHECK(f.run("j", f.fire_time(minutes)).state == run_state::succeeded);
}

TEST_CASE("a backfill and a repair wait for a place below max_active", "[admission]") {
  turn_bench f{overlap_policy::allow, 1};
  f.request("1");
  REQUIRE(f.executing() == run_names{"k-1"});
  f.fail_run("k-1");
  f.request("2");
  f.decide([](book& with) { rerun(with, "j", "k-1", {}); });
  f.decide([](book& with) { backfill(with, "j", 1'000'000 * minute, 1'000'000 * minute, 1); });
  CHECK_THAT(f.decide([](book& with) { return waiting_reason(with, "j", "k-1"); }),
             Catch::Contains("max_active"));
  for (const auto& next : std::vector<std::string>{"k-2", "k-1", f.fire_time(0)}) {
    REQUIRE(f.executing() == run_names{next});
    f.work();
  }
}

TEST_CASE("a job that is slower than its schedule stops catching up", "[admission]") {
  turn_bench f{overlap_policy::forbid};
  f.decide([](book& with) { backfill(with, "j", 1'000'000 * minute, 1'000'000 * minute, 1); });
  f.executing();
  f.executing(minute);
  f.work();
  for (int periods = 0; periods < 3; ++periods)
    REQUIRE(f.executing(minute) == run_names{f.fire_time(1)});
  CHECK(f.trigger().queued.size() == 1);
  CHECK_THAT(f.explained(f.fire_time(4)), Catch::Contains("overlap: forbid"));
}

TEST_CASE("explain and the job's health name each dropped event", "[admission]") {
  turn_bench f{overlap_policy::forbid};
  for (const std::string key : {"1", "2", "3"})
    f.put_node("/tasks/eu/events/j/" + key, "");
  f.decide([](book& with) { fire(with, "j"); });
  CHECK_THAT(f.explained(), Catch::Contains("no run k-2: ") && Catch::Contains("no run k-3: "));
  CHECK_THAT(f.explained("k-2"), Catch::Contains("most recently k-1"));
  const std::vector<std::string> jobs{"j"};
  CHECK(f.decide([&](book& with) { return survey_jobs(with, jobs); }).jobs.at(0).last_missed != 0);
}

}  // namespace
}  // namespace scheduler_tests
