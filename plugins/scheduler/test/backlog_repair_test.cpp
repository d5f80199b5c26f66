/// Repairs in a job with a backlog, and the reasons that its waiting runs give.

#include <catch2/catch.hpp>

#include <algorithm>

#include "backlog_desk.hpp"
#include "core/cron/dates.hpp"
#include "decisions/archive/archive.hpp"
#include "decisions/calls/control.hpp"
#include "decisions/calls/run_status.hpp"
#include "decisions/runs/rerun_failed.hpp"

namespace scheduler_tests::backlog_repairs {
namespace {

using Catch::Contains;
using run_keys = backlog_desk::run_keys;

struct failed_backlog : backlog_desk {
  failed_backlog() : backlog_desk{3'000} {
    start_many("failed", 40);
    for (task_name name; !(name = take()).job.empty();)
      decide([&, by = claim_of(name)](book& with) { fail(with, name, by, "", "", true); });
    pass(1);
    REQUIRE(decide([](book& with) { return rerun_failed(with, "j", false, ""); }) == 40);
    ring();
  }
};

TEST_CASE("an urgent run or another tenant's run passes the repairs", "[backlog]") {
  failed_backlog f;
  CHECK(f.trigger().active_count() == 1);
  f.start("new", "other", GENERATE(0, 9));
  CHECK(std::ranges::count(f.execute(5), "new") == 1);
  CHECK(f.execute(99).size() == 36);
  CHECK_FALSE(f.decide([](book& with) { return is_rerunning_failed(with, "j"); }));
}

TEST_CASE("repairs and the backlog take turns", "[backlog]") {
  failed_backlog f;
  f.start_many("new", 40);
  const auto keys = f.execute(24);
  CHECK(std::ranges::count_if(keys, [](auto& key) { return key.starts_with("new"); }) == 12);
  CHECK(f.execute(99).size() == 56);
}

TEST_CASE("repairs do not wait for a line that no worker can take", "[backlog]") {
  backlog_desk f{1};
  f.start_many("failed", 3);
  for (task_name name; !(name = f.take()).job.empty();)
    f.decide([&, by = f.claim_of(name)](book& with) { fail(with, name, by, "", "", true); });
  SECTION("for lack of a label") {
    f.start(run_request{"j", {.key = "van", .placement = {.labels = {"van"}}}});
  }
  SECTION("because its pool is paused") {
    f.decide([](book& with) { set_pool(with, "db", 1, true); });
    f.definition.tasks[0].needs.pool = "db";
    f.define();
    f.start(run_request{"j", {.key = "pooled", .placement = {.costs = {{"w", 0}}}}});
  }
  REQUIRE(f.decide([](book& with) { return rerun_failed(with, "j", false, ""); }) == 3);
  std::size_t repaired = 0;
  for (int round = 0; round < 6; ++round)
    repaired += f.execute(9).size();
  CHECK(repaired == 3);
}

TEST_CASE("repairs pass those that no worker can take, which get half of the places", "[backlog]") {
  const int unfit = GENERATE(3, 9);
  backlog_desk f{8};
  f.worker("w", 1, "slots: 1\nlabels: van");
  const auto fail_all = [&] {
    for (task_name name; !(name = f.take()).job.empty();)
      f.decide([&, by = f.claim_of(name)](book& with) { fail(with, name, by, "", "", true); });
  };
  f.start_many("van", unfit, {"j", {.placement = {.labels = {"van"}}}});
  fail_all();
  f.start_many("plain", 2);
  fail_all();
  f.worker("w", 1, "slots: 1");
  f.decide([](book& with) { rerun_failed(with, "j", false, ""); });
  f.ring();
  f.assign();
  CHECK(f.execute(9).size() == (unfit == 3 ? 2 : 0));
  CHECK(f.trigger().active_count() == (unfit == 3 ? 3 : 4));
  f.start("new");
  CHECK(f.execute(9) == run_keys{"new"});
  f.worker("w", 1, "slots: 1\nlabels: van");
  CHECK(f.execute(99).size() == (unfit == 3 ? 3 : 11));
}

TEST_CASE("repairs fill the free slots", "[backlog]") {
  failed_backlog f;
  f.worker("large", 2, "slots: 20");
  f.assign();
  f.assign();
  CHECK(f.node_names("/tasks/eu/inbox/large").size() == 20);
  CHECK(f.trigger().active_count() <= 25);
}

TEST_CASE("a repair does not start a cancelled run before its start time", "[backlog]") {
  backlog_desk f;
  f.definition.promise = 60'000;
  f.define();
  f.start_later("booked", 30 * one_day);
  const auto due = f.summary("booked").due;
  f.decide([](book& with) { cancel_all(with, "j", "k-booked"); });
  CHECK(f.summary("booked").due == due);
  const auto repair = [&](const rerun_options& options) {
    f.decide([&](book& with) { rerun(with, "j", "k-booked", options); });
  };
  for (const auto* task : {"", "a"}) {
    CHECK_THROWS_WITH(repair({.task = task}),
                      Contains(local_time_text({}, due)) && Contains("--now"));
  }
  SECTION("unless the operator says so") {
    repair({.now = true});
    CHECK(f.summary("booked").due == f.tree.now().ms);
    CHECK(f.execute(9) == run_keys{"booked"});
  }
  SECTION("but does once that time has come") {
    f.pass(30 * one_day);
    repair({});
    CHECK(f.execute(9) == run_keys{"booked"});
  }
  SECTION("and that time does not prolong the run's history") {
    run_query query;
    query.job = "j";
    CHECK(f.decide([&](book& with) { return list_runs(with, query); }).runs.size() == 1);
    CHECK(f.run("j", "k-booked").timer.empty());
    f.decide([](book& with) { archive_run(with, "j", "k-booked", 0); });
    CHECK(f.has_node("/tasks/eu/history/j/" + day_of(f.tree.now().ms) + "/k-booked"));
    CHECK(f.summary("booked").due == due);
  }
}

TEST_CASE("a run in line tells busy workers from missing ones", "[backlog]") {
  backlog_desk f;
  f.start_many("r", 9);
  f.assign();
  CHECK_THAT(f.summary("r8").waiting, Contains("no worker can take"));
  const auto obstacles = [](book& with) {
    auto outcome = load_outcome(with, "j", "k-r8");
    return explain_ready_tasks(with, "j", outcome).size();
  };
  CHECK(f.decide(obstacles) == 1);
  f.take();
  f.take();
  CHECK(f.decide(obstacles) == 0);
  CHECK_THAT(f.summary("r8").waiting, Contains("busy worker") && !Contains("is no worker"));
  CHECK_THAT(f.explain(), Contains("busy worker"));
}

TEST_CASE("a run says that its task has not stopped yet", "[backlog]") {
  backlog_desk f;
  f.definition.tasks[0].limits.start_to_close = 1'000;
  f.define();
  f.start("r");
  const auto name = f.take();
  f.decide([&, by = f.claim_of(name)](book& with) { scheduler::begin(with, name, by); });
  const bool times_out = GENERATE(true, false);
  if (times_out) {
    f.pass(1'000);
    f.ring();
  } else {
    f.decide([](book& with) { cancel_all(with, "j", "k-r"); });
  }
  const auto status = f.decide(
      [](book& with) { return status_of_run(with, "j", load_outcome(with, "j", "k-r"), {}); });
  CHECK_THAT(status.waiting,
             Contains(times_out ? "timed out" : "cancelled") && Contains("not stopped yet"));
}

}  // namespace
}  // namespace scheduler_tests::backlog_repairs
