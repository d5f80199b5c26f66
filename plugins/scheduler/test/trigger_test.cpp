/// Triggers: what begins when.

#include <catch2/catch.hpp>
#include <rapidcheck.h>

#include "decisions/calls/explaining.hpp"
#include "triggered.hpp"

using namespace scheduler;
using scheduler_tests::job;
using scheduler_tests::minute;
using scheduler_tests::task;
using scheduler_tests::triggered;

namespace {

TEST_CASE("a job begins when it is due, once, with the instant in its name", "[trigger]") {
  triggered f;
  CHECK(f.tick() == 0);
  f.pass(minute);
  f.tick();
  CHECK(f.runs() == std::set<std::string>{run_of(1'000'001 * minute)});
  f.tick();
  CHECK(f.runs().size() == 1);
  CHECK(f.run("j", run_of(1'000'001 * minute)).due == 1'000'001 * minute);
  f.pass(minute);
  f.tick();
  CHECK(f.runs().size() == 2);
}

TEST_CASE("the clock may jump, forward and back: no instant twice, no storm", "[trigger]") {
  triggered f{{}, {misfire_policy::fire_all, 3, minute / 2, 0}};
  f.pass(1000 * minute + 31'000);
  f.tick();
  CHECK(f.runs().size() == 3);
  f.pass(-500 * minute);
  f.tick();
  f.pass(minute);
  f.tick();
  CHECK(f.runs().size() == 3);
  f.pass(500 * minute);
  f.tick();
  CHECK(f.runs().size() == 4);
}

TEST_CASE("overlap: forbid, replace, queue", "[trigger]") {
  SECTION("forbid") {
    triggered f{{overlap_policy::forbid, 100, 0}};
    for (int i = 0; i < 3; ++i) {
      f.pass(minute);
      f.tick();
    }
    CHECK(f.runs().size() == 1);
    f.work();
    f.pass(minute);
    f.tick();
    CHECK(f.runs().size() == 2);
  }
  SECTION("replace") {
    triggered f{{overlap_policy::replace, 100, 0}};
    f.pass(minute);
    f.tick();
    f.pass(minute);
    f.tick();
    CHECK(f.run("j", run_of(1'000'001 * minute)).state == run_state::cancelled);
    CHECK(f.run("j", run_of(1'000'002 * minute)).state == run_state::active);
    CHECK(f.trigger().active.size() == 1);
  }
  SECTION("replace, of two that are noticed together") {
    triggered f{{overlap_policy::replace, 100, 0}, {misfire_policy::fire_all, 9, 5 * minute, 0}};
    f.pass(3 * minute);
    f.tick();
    CHECK(f.trigger().active == std::vector<std::string>{run_of(1'000'003 * minute)});
    CHECK(f.run("j", run_of(1'000'002 * minute)).state == run_state::cancelled);
  }
  SECTION("queue") {
    triggered f{{overlap_policy::queue, 100, 2}};
    for (int i = 0; i < 5; ++i) {
      f.pass(minute);
      f.tick();
    }
    CHECK(f.runs().size() == 1);
    CHECK(f.trigger().queued.size() == 2);
    for (int i = 0; i < 3; ++i)
      f.work();
    CHECK(f.runs().size() == 3);
    CHECK(f.run("j", run_of(1'000'003 * minute)).state == run_state::succeeded);
  }
}

TEST_CASE("instants that wait begin also when their job queues no more", "[trigger]") {
  triggered f{{overlap_policy::queue, 100, 2}};
  for (int i = 0; i < 3; ++i) {
    f.pass(minute);
    f.tick();
  }
  REQUIRE(f.trigger().queued.size() == 2);
  auto what = job("j", {task("a")});
  what.schedule = "* * * * *";
  f.define(what);
  f.pass(100);
  f.tick();
  CHECK(f.runs().size() == 3);
  CHECK(f.trigger().queued.empty());
}

TEST_CASE("many that replace each other are done within the budget", "[trigger]") {
  triggered f{{overlap_policy::replace, 100, 0}};
  for (int i = 1000; i < 1200; ++i)
    f.put_node("/tasks/eu/events/j/n-" + std::to_string(i), "");
  f.tree.stats.max_accesses = 0;
  f.decide([](book& with) { fire(with, "j"); });
  for (int i = 0; i < 20; ++i) {
    f.pass(100);
    f.tick();
  }
  CHECK(f.tree.stats.max_accesses < 10'000);
  CHECK(f.node_names("/tasks/eu/events/j").empty());
  CHECK(f.runs().size() == 200);
  CHECK(f.trigger().active == std::vector<std::string>{"k-n-1199"});
}

TEST_CASE("large runs replace each other, also while workers give up slowly", "[trigger]") {
  triggered f;
  auto large = job("j", {});
  for (int i = 0; i < 900; ++i)
    large.tasks.push_back(task("t" + std::to_string(i)));
  large.schedule = "* * * * *";
  large.overlap = {overlap_policy::replace, 100, 0};
  large.cancel_grace = 60 * minute;
  f.define(large);
  f.worker("w", 1, "slots: 100");
  f.tree.stats.max_accesses = 0;
  for (int i = 0; i < 10; ++i) {
    f.pass(minute);
    f.tick();
    f.pass(100);
    f.tick();
    CHECK(f.assign(2).given_out == (i == 0 ? 2 : 0));  // The later runs wait for the first.
  }
  CHECK(f.runs().size() == 10);
  CHECK(f.trigger().active.size() == 2);
  CHECK(f.tree.stats.max_accesses < 20'000);
}

TEST_CASE("a paused job begins nothing, and makes up for it by its rule", "[trigger]") {
  triggered f{{}, {misfire_policy::skip, 0, 30'000, 0}};
  f.decide([](book& with) { pause_job(with, "j", true); });
  f.pass(10 * minute + 31'000);
  f.tick();
  CHECK(f.runs().empty());
  f.decide([](book& with) { pause_job(with, "j", false); });
  f.tick();
  CHECK(f.runs().empty());
  f.pass(29'000);
  f.tick();
  CHECK(f.runs().size() == 1);
}

TEST_CASE("jitter delays, and is not taken for being late", "[trigger]") {
  triggered f{{}, {misfire_policy::skip, 0, 500, 0}, 10 * minute};
  for (int second = 0; second < 30 * 60; ++second) {
    f.pass(1'000);
    f.tick();
  }
  // Each of the first twenty has its run, although it began up to ten minutes later.
  for (instant due = 1'000'001; due <= 1'000'019; ++due)
    CHECK(f.runs().contains(run_of(due * minute)));
}

TEST_CASE("a backfill does its range, so many at a time, beside the schedule", "[trigger]") {
  triggered f;
  f.decide([](book& with) { backfill(with, "j", 500 * minute, 509 * minute, 3); });
  f.pass(100);
  f.tick();
  CHECK(f.runs().size() == 3);
  CHECK_THROWS_AS(f.decide([](book& with) { backfill(with, "j", 1, 2, 1); }),
                  troupe::decision_refused);
  for (int i = 0; i < 4; ++i)
    f.work();
  CHECK(f.runs().size() == 10);
  CHECK(f.trigger().backfill_from == 0);
  for (instant due = 500; due <= 509; ++due)
    CHECK(f.run("j", run_of(due * minute)).cause == run_cause::backfill);
}

TEST_CASE("an instant that waits, and that a backfill begins, is one run", "[trigger]") {
  triggered f{{overlap_policy::queue, 100, 10}};
  f.worker("w", 1, "slots: 100");
  const auto finish = [&](const std::string& run) {
    f.assign();
    const task_name name{"j", run, "a"};
    const auto now = f.record(name);
    f.decide([&](book& with) {
      return complete(with, name, {"w", now.attempt, now.fence}, "", {});
    });
    f.pass(100);
    f.tick();
  };
  for (int i = 0; i < 2; ++i) {
    f.pass(minute);
    f.tick();
  }
  REQUIRE(f.trigger().queued.size() == 1);
  const auto due = 1'000'002 * minute;
  f.decide([&](book& with) { backfill(with, "j", due, due, 1, {.now = true}); });
  f.pass(100);
  f.tick();
  finish(run_of(1'000'002 * minute));
  f.decide([](book& with) { return compact(with, "j", with.now() + 1, 1'000); });
  finish(run_of(1'000'001 * minute));
  CHECK(f.runs() == std::set<std::string>{run_of(1'000'001 * minute)});
}

TEST_CASE("a backfill can be stopped, and then another one begun", "[trigger]") {
  triggered f;
  const auto stop = [&] { f.decide([](book& with) { stop_backfill(with, "j"); }); };
  CHECK_THROWS_AS(stop(), troupe::decision_refused);
  f.decide([](book& with) { backfill(with, "j", 1 * minute, 900'000 * minute, 2); });
  f.pass(100);
  f.tick();
  CHECK(f.decide([](book& with) {
           return find_outcome(with, "j", "");
         }).find(" backfill=" + run_of(2 * minute + 1)) != std::string::npos);
  stop();
  f.work();
  f.work();
  CHECK(f.runs() == std::set<std::string>{run_of(1 * minute), run_of(2 * minute)});
  f.decide([](book& with) { backfill(with, "j", 5 * minute, 5 * minute, 1); });
}

TEST_CASE("a backfill repeats nothing, and begins nothing that is not due", "[trigger]") {
  triggered f;
  f.pass(minute);
  f.tick();
  f.work();
  f.decide([](book& with) { return compact(with, "j", with.now(), 1000); });
  REQUIRE(f.runs().empty());
  f.decide([](book& with) { backfill(with, "j", 999'999 * minute, 1'000'009 * minute, 9); });
  f.pass(100);
  f.tick();
  CHECK(f.runs() == std::set<std::string>{run_of(999'999 * minute), run_of(1'000'000 * minute)});
  CHECK(f.trigger().backfill_from == 0);
  CHECK_THROWS_AS(
      f.decide([](book& with) { backfill(with, "j", 1'000'005 * minute, 1'000'009 * minute, 9); }),
      troupe::decision_refused);
}

TEST_CASE("asking for a run with the same key is one run", "[trigger]") {
  triggered f;
  const auto ask = [&] {
    return f.decide([](book& with) { return request_run(with, {"j", {"slot-7", "all of it"}}); });
  };
  CHECK(ask().begun);
  CHECK_FALSE(ask().begun);
  CHECK(f.parameters_of("j", "k-slot-7") == "all of it");
}

TEST_CASE("a new definition counts from the next run on", "[trigger]") {
  triggered f;
  f.pass(minute);
  f.tick();
  auto what = job("j", {task("x"), task("y")});
  what.schedule = "* * * * *";
  f.define(what);
  f.pass(minute);
  f.tick();
  CHECK(f.run("j", run_of(1'000'001 * minute)).revision == 1);
  CHECK(f.run("j", run_of(1'000'002 * minute)).tasks == 2);
  what.zone = "Atlantis";
  CHECK_THROWS_AS(f.define(what), troupe::decision_refused);
}

TEST_CASE("a new schedule makes up for nothing that was before it", "[trigger]") {
  triggered f;
  auto what = job("j", {task("a")});
  f.define(what);  // only when somebody starts it
  f.pass(100 * minute);
  what.schedule = "* * * * *";
  f.define(what);
  f.tick();
  CHECK(f.runs().empty());
  f.pass(minute);
  f.tick();
  CHECK(f.runs() == std::set<std::string>{run_of(1'000'101 * minute)});
  // What is due stays so when anything else of the definition changes.
  f.pass(minute);
  what.days_kept = 7;
  f.define(what);
  f.tick();
  CHECK(f.runs().size() == 2);
}

TEST_CASE("runs that are over become history, which is kept for some days", "[trigger]") {
  triggered f;
  for (int i = 0; i < 5; ++i) {
    f.pass(minute);
    f.tick();
    f.work();
  }
  f.pass(minute);
  f.tick();
  const auto compacted = [&] {
    return f.decide([&](book& with) { return compact(with, "j", with.now(), 1000); });
  };
  CHECK(compacted().compacted == 5);
  CHECK(f.runs().size() == 1);
  const auto day = day_of(f.tree.now().ms);
  const auto kept = f.node_names("/tasks/eu/history/j/" + day);
  CHECK(kept.size() == 5);
  const auto text = f.decide([&](book& with) { return find_outcome(with, "j", *kept.begin()); });
  CHECK(text.find(" SUCCEEDED ") != std::string::npos);
  CHECK(text.find("worker=w") != std::string::npos);
  f.pass(40LL * 24 * 60 * minute);
  CHECK(compacted().forgotten == 5);
  CHECK(f.node_names("/tasks/eu/history/j").empty());
}

/// Adds 8,000 finished runs, one every four seconds. As below level 7, no index has them.
void fill(triggered& f) {
  run_record one{1, 0, 0, 0, run_state::succeeded, run_cause::trigger, 1, 1, 0, 0};
  task_record done;
  done.state = task_state::succeeded;
  for (instant i = 0; i < static_cast<instant>(full_walk_runs); ++i) {
    one.due = one.begun = one.ended = 990'000 * minute + i * 4'000;
    const auto path = "/tasks/eu/runs/j/" + run_of(one.due);
    f.put_node(path, std::string{encode(one).view()});
    f.put_node(path + "/a", std::string{encode(done).view()});
  }
}

/// All that there is to compact; returns how many decisions that took.
int compact_all(triggered& f, instant before) {
  compact_place next;
  for (int decisions = 1;; ++decisions) {
    const auto reply =
        f.decide([&](book& with) { return compact(with, "j", before, 4'000, next); });
    if (!reply.more) return decisions;
    next = reply.next;
    REQUIRE(decisions < 1'000);
  }
}

TEST_CASE("thousands of runs are indexed, become history, and are forgotten", "[trigger]") {
  triggered f;
  fill(f);
  f.tree.stats.max_accesses = 0;
  CHECK(compact_all(f, 0) > 1);
  CHECK(f.runs().size() == full_walk_runs);
  CHECK(f.decide([](book& with) { return with.order_of("j").size(run_list::started); }) ==
        full_walk_runs);
  compact_all(f, f.tree.now().ms);
  CHECK(f.runs().empty());
  std::size_t in_history = 0;
  for (const auto& folder : f.node_names("/tasks/eu/history/j")) {
    const auto size = f.node_names("/tasks/eu/history/j/" + folder).size();
    CHECK(size <= 1'000);
    in_history += size;
  }
  CHECK(in_history == full_walk_runs);
  CHECK(f.decide([](book& with) {
           return find_outcome(with, "j", run_of(990'000 * minute + 7'000 * 4'000));
         }).find(" SUCCEEDED ") != std::string::npos);
  f.pass(200LL * 24 * 60 * minute);
  compact_all(f, 0);
  CHECK(f.node_names("/tasks/eu/history/j").empty());
  CHECK(f.tree.stats.max_accesses < 16'000);
}

TEST_CASE("a job with thousands of runs is listed and deleted", "[trigger]") {
  triggered f;
  fill(f);
  f.tree.stats.max_accesses = 0;
  run_query pages;
  pages.job = "j";
  pages.limit = 1'000;
  std::set<std::string> seen;
  do {
    const auto page = f.decide([&](book& with) { return list_runs(with, pages); });
    for (const auto& one : page.runs)
      CHECK(seen.insert(one.run).second);
    pages.after = page.next;
  } while (!pages.after.empty());
  CHECK(seen.size() == full_walk_runs);
  f.decide([](book& with) { delete_job(with, "j"); });
  compact_all(f, 0);
  CHECK_FALSE(f.has_node("/tasks/eu/jobs/j"));
  CHECK(f.tree.stats.max_accesses < 16'000);
}

TEST_CASE("more runs than one decision may begin are begun by the next ones", "[trigger]") {
  triggered f{{}, {misfire_policy::fire_all, 100, minute, 0}};
  auto large = job("j", {});
  for (int i = 0; i < 900; ++i)
    large.tasks.push_back(task("t" + std::to_string(i)));
  large.schedule = "* * * * *";
  large.misfire = {misfire_policy::fire_all, 100, minute, 0};
  f.define(large);
  f.pass(5 * minute);
  f.tree.stats.max_accesses = 0;
  int decisions = 0;
  while (f.runs().size() < 5) {
    f.tick();
    f.pass(100);
    REQUIRE(++decisions < 10);
  }
  CHECK(decisions == 5);
  CHECK(f.tree.stats.max_accesses < 15'000);
  f.tick();
  CHECK(f.runs().size() == 5);
}

TEST_CASE("each instant becomes one run, however decisions are cut and repeated", "[trigger]") {
  CHECK(rc::check([] {
    triggered f{{}, {misfire_policy::fire_all, 100, minute, 0}};
    const auto steps =
        *rc::gen::container<std::vector<instant>>(rc::gen::inRange<instant>(-minute, 4 * minute));
    auto newest = f.tree.now().ms;
    for (const auto step : steps) {
      f.pass(step);
      newest = std::max(newest, f.tree.now().ms);
      if (*rc::gen::arbitrary<bool>()) {
        // One that does not come to pass, and runs again.
        try {
          f.transact([&](troupe::decision_tree& on) {
            book with{on, f.common, 99};
            scheduler::tick(with, 100);
            with.commit();
            throw std::runtime_error("lost");
          });
        } catch (const std::runtime_error& lost) {
          RC_ASSERT(std::string{lost.what()} == "lost");
        }
      }
      f.tick();
      f.work();
    }
    f.pass(newest - f.tree.now().ms + 100);
    f.tick();
    std::set<std::string> expected;
    for (instant due = 1'000'001; due * minute <= f.tree.now().ms; ++due)
      expected.insert(run_of(due * minute));
    RC_ASSERT(f.runs() == expected);
  }));
}

}  // namespace
