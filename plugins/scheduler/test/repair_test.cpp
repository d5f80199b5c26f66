/// Repairs of failed runs, their retention, and the calls that serve them.

#include <catch2/catch.hpp>

#include <set>
#include <string>
#include <vector>

#include "begun.hpp"
#include "decisions/calls/backfill_report.hpp"
#include "decisions/calls/overview.hpp"
#include "decisions/tasks/life.hpp"
#include "decisions/work.hpp"
#include "triggered.hpp"

using namespace scheduler;
using scheduler_tests::job;
using scheduler_tests::task;

namespace {

constexpr duration repair_hour = 3'600'000;
using executed = std::multiset<std::string>;

/// The run k-1, and a worker that executes tasks when the test asks.
struct repair_bench : scheduler_tests::begun {
  explicit repair_bench(std::vector<task_definition> tasks) : begun(std::move(tasks)) {
    worker("w", 1, "slots: 2000");
  }

  /// Executes all that can run, and returns it. The task `list` returns `items`.
  executed execute(const std::set<std::string>& failing = {}) {
    executed done;
    for (finish_batches(); assign(256).given_out > 0; finish_batches()) {
      for (const auto& entry : node_names("/tasks/eu/inbox/w")) {
        const auto held = *task_of(entry);
        const auto now = record(held);
        const claim by{"w", now.attempt, now.fence};
        done.insert(held.task);
        decide([&](book& with) {
          if (failing.contains(held.task)) return scheduler::fail(with, held, by, "", "no", true);
          return scheduler::complete(with, held, by, "result",
                                     held.task == "list" ? items : std::vector<std::string>{});
        });
      }
    }
    return done;
  }
  bool next_batch() {
    return decide([](book& with) { return continue_bulk(with, "j", "k-1"); });
  }
  void finish_batches() {
    for (int batches = 0; next_batch(); ++batches)
      REQUIRE(batches < 100);
    for (int ticks = 0; pass(100), tick(64) > 0; ++ticks)
      REQUIRE(ticks < 100);
  }
  std::size_t repeat(const std::string& which = {}, bool latest = false) {
    return decide([&](book& with) { return rerun(with, "j", "k-1", {which, latest}); });
  }
  void succeed(const std::string& which) {
    decide([&](book& with) { mark_success(with, name(which)); });
  }
  void define(const job_definition& what) {
    decide([&](book& with) { define_job(with, what); });
  }
  bool start(const std::string& key) {
    return decide([&](book& with) { return request_run(with, {"j", {key}}).begun; });
  }
  /// Compacts the job as the leader does, with `keep_runs: 1h`.
  void compact_after(duration time, const std::string& which = "j") {
    common.keep_runs = repair_hour;
    pass(time);
    work what;
    what.compact = which;
    what.keep = repair_hour;
    for (int decisions = 0;; ++decisions) {
      REQUIRE(decisions < 100);
      const auto done = decide([&](book& with) { return do_work(with, what); });
      if (!done.compact_again) return;
      what.compact_from = done.compact_next;
    }
  }
  std::set<std::string> whole_runs() { return node_names("/tasks/eu/runs/j"); }
  job_page jobs(bool only_failing) {
    return decide([&](book& with) { return list_jobs(with, "", {}, "", only_failing); });
  }

  std::vector<std::string> items;
};

task_definition with_rule(task_definition what, dependency_rule rule) {
  what.rule = rule;
  return what;
}

task_definition for_each_listed(const std::string& name) {
  auto each = task(name, {"list"});
  each.each_of = "list";
  each.most_items = 1'000;
  return each;
}

task_definition sharded(const std::string& name, std::vector<std::string> upstream = {}) {
  auto parts = task(name, std::move(upstream));
  parts.shards = 2;
  return parts;
}

TEST_CASE("a task below a skip that a failure caused runs after its input", "[repair]") {
  const auto rule = GENERATE(dependency_rule::none_failed, dependency_rule::all_done);
  repair_bench f{{task("extract"), task("transform", {"extract"}),
                  with_rule(task("publish", {"transform"}), rule)}};
  CHECK(f.execute({"extract"}).contains("publish") == (rule == dependency_rule::all_done));
  f.succeed("extract");
  CHECK(f.state("publish") == task_state::blocked);
  CHECK(f.execute() == executed{"transform", "publish"});
}

TEST_CASE("an attempt whose input a repair repeats does not count", "[repair]") {
  repair_bench f{{task("a"), with_rule(task("clean", {"a"}), dependency_rule::all_done)}};
  f.decide([&](book& with) { cancel_task(with, f.name("a")); });
  f.assign();
  CHECK(f.repeat() == 2);
  CHECK(f.complete("clean", {"w", 1, 1}) == hearing::accepted);
  CHECK(f.state("clean") == task_state::blocked);
  CHECK(f.execute() == executed{"a", "clean"});
}

TEST_CASE("a task that release 0.4.0 has started before its input is repeated", "[repair]") {
  repair_bench f{{task("a"), task("b", {"a"})}};
  f.decide([&](book& with) {
    move(with, f.name("b"), *with.task(f.name("b")), task_state::ready, reason::upstream_done);
  });
  f.assign();
  REQUIRE(f.complete("b", {"w", 1, 1}) == hearing::accepted);
  REQUIRE(f.complete("a", {"w", 1, 1}) == hearing::accepted);
  CHECK(f.execute() == executed{"b"});
  CHECK(f.end() == run_state::succeeded);
}

TEST_CASE("a repair runs a shard that was paused when its group was skipped", "[repair]") {
  repair_bench f{{task("a"), sharded("parts", {"a"})}};
  f.decide([&](book& with) { pause_task(with, f.name("parts~1")); });
  f.execute({"a"});
  f.succeed("a");
  CHECK(f.execute() == executed{"parts~0", "parts~1"});
}

TEST_CASE("items run although their group could end before its source", "[repair]") {
  auto each = with_rule(for_each_listed("each"), dependency_rule::one_success);
  each.upstream.emplace_back("fast");
  repair_bench f{{task("list"), task("fast"), each}};
  f.items = {"x", "y"};
  f.succeed("fast");
  REQUIRE(f.state("each") == task_state::blocked);
  if (GENERATE(false, true)) {
    f.succeed("each");
    REQUIRE(f.execute() == executed{"list"});
    f.repeat("each");
  }
  CHECK(f.execute().contains("each~1"));
}

TEST_CASE("a rerun repeats the tasks that have run on the failure", "[repair]") {
  repair_bench f{
      {task("a"), task("b"), with_rule(task("clean", {"a", "b"}), dependency_rule::all_done),
       with_rule(task("any", {"a", "b"}), dependency_rule::one_success), task("mail", {"clean"})}};
  f.execute({"b"});
  CHECK(f.repeat() == 3);
  CHECK(f.state("clean") == task_state::blocked);
  CHECK(f.execute() == executed{"b", "clean", "mail"});
  CHECK(f.end() == run_state::succeeded);
}

TEST_CASE("a rerun of one task repeats it and all below it", "[repair]") {
  repair_bench f{
      {task("c", {"parts"}), task("a"), task("b", {"a"}), sharded("parts", {"b"}), task("other")}};
  f.execute({"other"});
  CHECK(f.repeat("b") == 5);
  CHECK(f.record(f.name("b")).result.empty());
  CHECK(f.state("parts~0") == task_state::blocked);
  CHECK_THROWS_WITH(f.repeat("a"), Catch::Contains("j.k-1.b has not ended"));
  CHECK(f.execute() == executed{"b", "c", "parts~0", "parts~1"});
  CHECK(f.repeat("parts~1") == 3);
  CHECK(f.execute({"parts~1"}) == executed{"parts~1"});
  CHECK_THROWS_WITH(f.repeat("c"), Catch::Contains("\"parts\" is DEAD"));
  CHECK_THROWS_WITH(f.repeat("d"), Catch::Contains("there is no task j.k-1.d"));
  CHECK(f.state("other") == task_state::dead);
}

TEST_CASE("a repeated source replaces its items, with higher fences", "[repair]") {
  repair_bench f{{for_each_listed("each"), task("list")}};
  f.items = {"x", "y", "z"};
  f.execute();
  f.items = {"new"};
  f.repeat("list");
  CHECK(f.execute() == executed{"list", "each~0"});
  CHECK(f.record(f.name("each~0")).item == "new");
  CHECK(f.record(f.name("each~0")).attempts.back().fence == 2);
  CHECK(f.run("j", "k-1").tasks == 3);
  CHECK(f.end() == run_state::succeeded);
}

TEST_CASE("a large repair takes several decisions, and survives a cancellation", "[repair]") {
  repair_bench f{{for_each_listed("one"), for_each_listed("two"), task("list")}};
  f.items.assign(700, "old");
  f.assign();
  f.complete("list", {"w", 1, 1}, f.items);
  const auto cancel_whole_run = [&] {
    f.decide([](book& with) { cancel_all(with, "j", "k-1"); });
    f.finish_batches();
  };
  cancel_whole_run();
  f.items = {"new"};
  CHECK(f.repeat("list") == 1'403);
  REQUIRE(f.has_node("/tasks/eu/runs/j/k-1/~bulk"));
  if (GENERATE(false, true)) {
    cancel_whole_run();
    f.repeat();
  }
  CHECK(f.execute() == executed{"list", "one~0", "two~0"});
  CHECK(f.node_names("/tasks/eu/runs/j/k-1").size() == 5);
  CHECK(f.end() == run_state::succeeded);
}

TEST_CASE("a rerun takes the latest definition only if it fits", "[repair]") {
  repair_bench f{{task("a"), task("b", {"a"})}};
  f.execute({"b"});
  const auto refuses = [&](std::vector<task_definition> tasks, const char* difference) {
    f.define(job("j", std::move(tasks)));
    const auto zxid = f.tree.contents().last_zxid;
    CHECK_THROWS_WITH(f.repeat("", true), Catch::Contains(difference));
    CHECK(f.tree.contents().last_zxid == zxid);
  };
  refuses({task("a")}, "\"b\" was removed");
  refuses({task("a"), task("b", {"a"}), task("c")}, "\"c\" was added");
  refuses({task("a"), task("b")}, "\"b\" no longer depends on \"a\"");
  refuses({task("a"), sharded("b", {"a"})}, "\"b\" has 2 shards instead of 0");
  auto corrected = task("b", {"a"});
  corrected.payload = "corrected";
  f.define(job("j", {task("a"), corrected}));
  CHECK(f.repeat("b", true) == 1);
  f.assign();
  CHECK_THAT(f.node_data("/tasks/eu/inbox/w/j.k-1.b"), Catch::Contains("corrected"));
}

TEST_CASE("a run goes on when its dead task is marked or skipped", "[repair]") {
  repair_bench f{{task("a"), sharded("parts", {"a"}), task("last", {"parts"}),
                  with_rule(task("lenient", {"a"}), dependency_rule::none_failed)}};
  SECTION("a task is marked") {
    f.execute({"a"});
    f.succeed("a");
    CHECK(f.execute() == executed{"parts~0", "parts~1", "last", "lenient"});
  }
  SECTION("a task is skipped") {
    f.execute({"a"});
    f.decide([&](book& with) { skip_task(with, f.name("a")); });
    CHECK(f.execute() == executed{"lenient"});
  }
  SECTION("a group is marked") {
    f.execute({"parts~0", "parts~1"});
    f.succeed("parts");
    CHECK(f.execute() == executed{"last"});
  }
  SECTION("its shards are marked in turn") {
    f.execute({"parts~0", "parts~1"});
    f.succeed("parts~0");
    CHECK(f.end() == run_state::failed);
    f.succeed("parts~1");
    CHECK(f.execute() == executed{"last"});
  }
  CHECK(f.end() == run_state::succeeded);
}

TEST_CASE("a failed run stays for seven days, and the newest run until the next", "[repair]") {
  repair_bench f{{task("a")}};
  f.execute({"a"});
  for (const char* key : {"2", "3"}) {
    f.start(key);
    f.execute();
  }
  f.compact_after(24 * repair_hour);
  CHECK(f.whole_runs() == std::set<std::string>{"k-1", "k-3"});
  SECTION("it can be repaired") {
    CHECK(f.repeat() == 1);
    CHECK_FALSE(f.start("1"));
    CHECK(f.execute() == executed{"a"});
  }
  SECTION("it expires") {
    f.compact_after(repair_window - 25 * repair_hour);
    CHECK(f.whole_runs().size() == 2);
    f.compact_after(2 * repair_hour);
    CHECK(f.whole_runs() == std::set<std::string>{"k-3"});
    const auto runs = f.jobs(false).jobs.at(0).runs;
    CHECK_FALSE(runs.front().archived);
    CHECK(runs.back().archived);
  }
  SECTION("it holds its key") {
    CHECK_FALSE(f.start("1"));
    f.put_node("/tasks/eu/events/j/1", "");
    f.decide([](book& with) { fire(with, "j"); });
    CHECK(f.end() == run_state::failed);
    f.compact_after(repair_window);
    CHECK(f.start("1"));
  }
  SECTION("at level 8, a new run with its key replaces it") {
    f.tree.ensemble_level = {troupe::min_level};
    CHECK(f.start("1"));
    CHECK(f.record(f.name("a")).fence == 2);
    CHECK(f.node_names("/tasks/eu/history/j/" + day_of(1'700'000'000'000)).contains("k-1"));
  }
  SECTION("at level 8, an event with its key replaces it") {
    f.tree.ensemble_level = {troupe::min_level};
    f.put_node("/tasks/eu/events/j/1", "");
    f.decide([](book& with) { fire(with, "j"); });
    CHECK(f.end() == run_state::active);
  }
}

TEST_CASE("a late repair starts a follower once, or reports why not", "[repair]") {
  repair_bench f{{task("a")}};
  const auto rule = GENERATE(dependency_rule::all_success, dependency_rule::all_done);
  const std::string other = GENERATE("retained", "archived", "deleted");
  auto follower = job("c", {task("last")});
  follower.follows = {"b", "j"};
  follower.follow_rule = rule;
  f.define(job("b", {task("other")}));
  f.define(follower);
  f.decide([](book& with) { request_run(with, {"b", {"1"}}); });
  f.execute({"a"});
  const bool has_run = rule == dependency_rule::all_done;
  REQUIRE(f.has_node("/tasks/eu/runs/c/k-1") == has_run);
  if (other == "deleted") f.decide([](book& with) { delete_run(with, "b", "k-1"); });
  for (const char* name : {"j", "b", "c"}) {
    f.compact_after(8 * repair_hour, name);
    if (other == "archived" && *name != 'j')
      f.decide([&](book& with) { return compact(with, name, with.elapsed(), 1'000); });
  }
  const auto notices = f.decide([&](book& with) {
    mark_success(with, f.name("a"));
    handle_events(with);
    return with.seen.notices;
  });
  CHECK(notices.size() == (!has_run && other == "deleted" ? 1U : 0U));
  CHECK(f.execute().size() == (!has_run && other != "deleted" ? 1U : 0U));
}

TEST_CASE("a repair announces only a new death, and no past SLA", "[repair]") {
  repair_bench f{{task("a")}};
  f.execute();
  auto promised = job("j", {task("a"), sharded("parts")});
  promised.promise = repair_hour;
  f.define(promised);
  f.start("2");
  f.execute({"a", "parts~0", "parts~1"});
  f.pass(2 * repair_hour);
  const auto marked = f.decide([](book& with) {
    mark_success(with, {"j", "k-2", "parts~0"});
    return with.seen;
  });
  CHECK(f.run("j", "k-2").state == run_state::failed);
  CHECK(marked.runs_failed == 0);
  CHECK(marked.notices.empty());
  f.decide([](book& with) { return rerun(with, "j", "k-2", {"a", false}); });
  f.assign();
  const auto now = f.record({"j", "k-2", "a"});
  const auto died = f.decide([&](book& with) {
    scheduler::fail(with, {"j", "k-2", "a"}, {"w", now.attempt, now.fence}, "", "no", true);
    return with.seen;
  });
  CHECK(died.runs_failed == 1);
  CHECK(died.notices.size() == 1);
}

TEST_CASE("retained failures do not hide newer runs in the history", "[repair]") {
  repair_bench f{{task("a")}};
  f.execute({"a"});
  for (const char* key : {"2", "3"}) {
    f.start(key);
    f.execute();
  }
  f.compact_after(24 * repair_hour);
  std::size_t accesses = 0;
  const auto runs = f.decide([&](book& with) { return newest_runs(with, "j", 2, accesses); });
  REQUIRE(runs.size() == 2);
  CHECK(runs.back().archived);
}

TEST_CASE("a job is failing until its newest run succeeds", "[repair]") {
  repair_bench f{{task("a")}};
  f.execute({"a"});
  f.start("2");
  f.execute({"a"});
  f.succeed("a");
  REQUIRE(f.jobs(true).jobs.size() == 1);
  CHECK(f.jobs(true).jobs[0].last_success == f.run("j", "k-1").ended);
  SECTION("after a repair") {
    f.decide([](book& with) { mark_success(with, {"j", "k-2", "a"}); });
  }
  SECTION("or is deleted") {
    f.decide([](book& with) { delete_run(with, "j", "k-2"); });
  }
  CHECK(f.jobs(true).jobs.empty());
}

TEST_CASE("the priority of a fanned-out task is that of its shards", "[repair]") {
  repair_bench f{{task("a"), sharded("parts")}};
  f.decide([&](book& with) { set_priority(with, f.name("parts"), 9); });
  f.assign(2);
  CHECK(f.node_names("/tasks/eu/inbox/w") ==
        std::set<std::string>{"j.k-1.parts~0", "j.k-1.parts~1"});
}

TEST_CASE("a corrupt job can be deleted", "[repair]") {
  repair_bench f{{task("a")}};
  const std::string path = GENERATE("jobs/j", "jobs/j/1", "triggers/j");
  f.put_node("/tasks/eu/" + path, "scribbled over");
  f.common.aside = set_aside{std::set<std::string>{"/tasks/eu/jobs/j"}};
  f.decide([](book& with) { delete_job(with, "j"); });
  f.compact_after(0);
  CHECK(f.node_names("/tasks/eu/jobs").empty());
  CHECK(f.node_names("/tasks/eu/runs").empty());
}

TEST_CASE("a definition is checked as if the pending jobs were defined", "[repair]") {
  repair_bench f{{task("a")}};
  const auto following = [](const char* name, const char* followed) {
    auto what = job(name, {task("a")});
    what.follows = {followed};
    return what;
  };
  const auto check = [&](const job_definition& what, const std::vector<std::string>& pending) {
    f.decide([&](book& with) { check_definition(with, what, pending); });
    CHECK(f.tree.changes().empty());
  };
  CHECK_THROWS_WITH(check(following("new", "other"), {}), Catch::Contains("does not exist"));
  check(following("new", "other"), {"other"});
  f.define(following("after", "j"));
  CHECK_THROWS_WITH(check(following("j", "after"), {}), Catch::Contains("cycle"));
  check(following("j", "after"), {"after"});
}

TEST_CASE("a backfill reports the runs that exist, also in the history", "[repair]") {
  using scheduler_tests::minute;
  scheduler_tests::triggered f;
  for (int i = 0; i < 5; ++i) {
    f.pass(minute);
    f.tick();
    f.work();
    if (i == 3) f.decide([](book& with) { return compact(with, "j", with.now() + 1, 1'000); });
  }
  const auto report = [&](instant from) {
    return f.decide([&](book& with) { return report_backfill(with, "j", from, with.now()); });
  };
  const auto recent = report(999'999 * minute);
  CHECK(recent.fire_times == 7);
  CHECK_FALSE(recent.more);
  REQUIRE(recent.existing.size() == 5);
  CHECK(recent.existing[3].archived);
  CHECK_FALSE(recent.existing[4].archived);
  CHECK(report(minute).fire_times == 1'000);
  CHECK(report(minute).more);
  for (int i = 0; i < 50; ++i) {
    f.pass(minute);
    f.tick();
    f.work();
  }
  const auto complete = report(999'999 * minute);
  CHECK(complete.existing.size() == 55);
  CHECK(complete.fire_times == 57);
  CHECK_FALSE(complete.more);
}

}  // namespace
