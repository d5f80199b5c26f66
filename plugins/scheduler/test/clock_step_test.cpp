/// Schedules follow the steps of calendar time, and durations ignore them.

#include <catch2/catch.hpp>

#include "begun.hpp"
#include "decisions/calls/explaining.hpp"
#include "decisions/work.hpp"
#include "triggered.hpp"

namespace scheduler_tests {
namespace {

constexpr duration days_30 = minute * 60 * 24 * 30;

struct stepping : triggered {
  /// Does what the actor does when it begins to lead or notices a step.
  void review() {
    const std::vector<std::string> jobs{"j"};
    for (const auto& name : decide([&](book& with) { return zones_of(with, jobs).to_fire; }))
      decide([&](book& with) { fire(with, name); });
  }
  void step(duration by) {
    tree.step_calendar(troupe::milliseconds{by});
    review();
  }
  tally fire_now() {
    return decide([](book& with) {
      fire(with, "j");
      return with.seen;
    });
  }
  std::string explain(const std::string& run) {
    return decide([&](book& with) { return find_outcome(with, "j", run); });
  }
  void pass_minute() {
    pass(minute);
    tick();
  }
  /// Moves the runs that have ended into the history.
  void archive() {
    for (int round = 0; round < 2; ++round)
      decide([](book& with) { return compact(with, "j", with.elapsed() + 1, 1'000); });
  }
  [[nodiscard]] std::string newest_fire_time() const {
    return run_of(tree.now().ms / minute * minute);
  }
};

TEST_CASE("a schedule goes on from the new time after a step", "[clock]") {
  const auto step = GENERATE(as<duration>{}, 2 * minute, days_30, 12 * days_30);
  stepping f;
  for (const auto by : {step, -2 * step}) {
    f.step(by);
    f.pass_minute();
    CHECK(f.runs().contains(f.newest_fire_time()));
    const auto newest = f.decide([](book& with) {
      std::size_t accesses = 0;
      return newest_runs(with, "j", 1, accesses);
    });
    CHECK(newest.at(0).run == f.newest_fire_time());
  }
}

TEST_CASE("after a step backwards, only a fire time with a recorded run is skipped", "[clock]") {
  stepping f;
  f.pass(10'000);
  f.step(3 * minute);
  REQUIRE(f.runs() == std::set<std::string>{run_of(1'000'003 * minute)});
  f.work();
  if (GENERATE(false, true)) f.archive();
  auto expected = f.runs();
  f.step(-3 * minute);
  for (int i = 0; i < 4; ++i)
    f.pass_minute();
  for (const instant due : {1'000'001, 1'000'002, 1'000'004})
    expected.insert(run_of(due * minute));
  CHECK(f.runs() == expected);
  CHECK(f.trigger().active.size() == 3);
  CHECK_THAT(f.explain(""),
             Catch::Contains("no run " + run_of(1'000'003 * minute) + ": the clock stepped back"));
}

TEST_CASE("the fire times that a step skips are missed, counted and explained", "[clock]") {
  stepping f;
  auto frequent = job("j", {task("a")});
  frequent.schedule = GENERATE("@every 2s", "*/2 * * * * *");
  f.define(frequent);
  f.tree.step_calendar(troupe::milliseconds{60 * minute});
  const auto seen = f.fire_now();
  CHECK(f.runs() == std::set<std::string>{run_of(1'000'060 * minute)});
  CHECK(seen.missed_fire_times == 1'799);
  REQUIRE(seen.notices.size() == 1);
  CHECK_THAT(seen.notices[0].reason, Catch::Contains("stepped forward by 3600 s"));
  CHECK_THAT(f.explain(run_of(1'000'030 * minute)), Catch::Contains("stepped forward by 3600 s"));
}

TEST_CASE("a job that is defined after a step ignores that step", "[clock]") {
  stepping f;
  f.tree.step_calendar(troupe::milliseconds{60 * minute});
  auto later = job("k", {task("a")});
  later.schedule = "* * * * *";
  f.define(later);
  CHECK_FALSE(f.decide([](book& with) { return is_off_schedule(with, "k"); }));
}

TEST_CASE("a fire time whose run was made under a wrong date is reported", "[clock]") {
  stepping f;
  f.step(3 * minute);
  f.step(-3 * minute);
  f.pass_minute();
  f.pass_minute();
  f.pass(minute);
  const auto seen = f.fire_now();
  CHECK(seen.missed == 1);
  REQUIRE(seen.notices.size() == 1);
  CHECK(seen.notices[0].event == "scheduler_instant_dropped");
  CHECK(seen.notices[0].run == run_of(1'000'003 * minute));
}

TEST_CASE("a small setback repeats no fire time", "[clock]") {
  stepping f;
  f.pass_minute();
  f.step(-1'000);
  CHECK(f.trigger().last == 1'000'001 * minute);
  f.pass(2'000);
  CHECK(f.fire_now().missed == 0);
}

TEST_CASE("a backfill that a step backwards shortens is reported", "[clock]") {
  stepping f;
  f.decide([](book& with) { backfill(with, "j", 999'900 * minute, 1'000'000 * minute, 1); });
  f.tree.step_calendar(troupe::milliseconds{-30 * minute});
  const auto seen = f.fire_now();
  REQUIRE(seen.notices.size() == 1);
  CHECK(seen.notices[0].event == "scheduler_backfill_shortened");
  CHECK(f.trigger().backfill_until <= f.tree.now().ms);
}

TEST_CASE("the SLA of a fire time that a step skipped counts from the step", "[clock]") {
  stepping f;
  auto hourly = job("j", {task("a")});
  hourly.schedule = "@every 1h";
  hourly.promise = 5 * minute;
  f.define(hourly);
  f.step(60 * minute);
  const auto run = run_of(1'000'020 * minute);
  f.pass(4 * minute);
  f.tick();
  CHECK_FALSE(f.run("j", run).overdue);
  f.pass(2 * minute);
  f.tick();
  CHECK(f.run("j", run).overdue);
}

TEST_CASE("a fire time's cost does not grow with the history's earlier days", "[clock]") {
  stepping f;
  for (int folder = 19'000'000; folder < 19'001'000; ++folder)
    f.put_node("/tasks/eu/history/j/" + std::to_string(folder), "");
  f.tree.stats.max_accesses = 0;
  f.pass_minute();
  CHECK(f.runs().size() == 1);
  CHECK(f.tree.stats.max_accesses < 500);
}

TEST_CASE("a fire time that an earlier release stored by mistake is no floor", "[clock]") {
  stepping f;
  f.pass(days_30);
  f.tick();
  f.pass(-days_30);
  f.review();
  f.pass_minute();
  CHECK(f.runs().contains(f.newest_fire_time()));
}

TEST_CASE("runs and their history are kept for elapsed time", "[clock]") {
  const auto step = GENERATE(as<duration>{}, 12 * days_30, -12 * days_30);
  stepping f;
  f.pass_minute();
  f.work();
  f.tree.step_calendar(troupe::milliseconds{step});
  f.decide([](book& with) { return compact(with, "j", with.elapsed() - minute, 1'000); });
  CHECK(f.runs().size() == 1);
  f.tree.step_calendar(troupe::milliseconds{-step});
  f.archive();
  f.tree.step_calendar(troupe::milliseconds{step});
  f.archive();
  CHECK(f.node_names("/tasks/eu/history/j").size() == 1);
  const duration days = job_definition{}.days_kept + 1;
  f.pass(days * 24 * 60 * minute);
  f.archive();
  CHECK(f.node_names("/tasks/eu/history/j").empty());
}

TEST_CASE("timeouts and SLAs count elapsed time, and attempts show dates", "[clock]") {
  const auto step = GENERATE(as<duration>{}, 7'000, -7'000, 12 * days_30, -12 * days_30);
  auto definition = job("j", {task("a")});
  definition.promise = 5'000;
  definition.tasks[0].limits.heartbeat = 5'000;
  begun f{definition};
  f.tree.step_calendar(troupe::milliseconds{step});
  f.worker("w", 1);
  f.assign();
  f.beat("a", {"w", 1, 1});
  const auto date = " started=" + std::to_string(f.tree.now().ms) + " ended=0";
  f.tree.step_calendar(troupe::milliseconds{step});
  f.pass(4'900);
  f.tick();
  CHECK(f.state("a") == task_state::running);
  CHECK_FALSE(f.run("j", "k-1").overdue);
  CHECK_THAT(f.decide([](book& with) { return current_outcome(with, "j", "k-1").text; }),
             Catch::Contains(date));
  f.pass(200);
  f.tick();
  CHECK(f.state("a") == task_state::lost);
  CHECK(f.run("j", "k-1").overdue);
}

}  // namespace
}  // namespace scheduler_tests
