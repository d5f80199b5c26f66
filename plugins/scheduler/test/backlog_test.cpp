/// The order in which runs leave a backlog, start times, and the operations on a waiting run.

#include <catch2/catch.hpp>

#include <algorithm>

#include "backlog_desk.hpp"
#include "decisions/nodes/ready_index.hpp"
#include "decisions/sources/backlog_source.hpp"
#include "decisions/workers/restoring.hpp"
#include "decisions/workers/unmatched.hpp"

namespace scheduler_tests::backlog_rules {
namespace {

using run_keys = backlog_desk::run_keys;
using Catch::Contains;
constexpr duration one_minute = 60'000, one_hour = 60 * one_minute;

TEST_CASE("a job accepts max_active runs and its backlog, and names both", "[backlog]") {
  backlog_desk f{10, 5};
  f.start_many("r", 15);
  CHECK(f.trigger().active_count() == 1);
  CHECK_THROWS_WITH(f.start("more", "", 9), Contains("max_active 10 and backlog 5"));
  CHECK_FALSE(f.start("r14").begun);
  f.start_later("tomorrow", one_day);
  f.definition.overlap.backlog = 0;
  f.define();
  f.ring();
  CHECK(f.trigger().active_count() == 10);
  CHECK_THROWS_WITH(f.start("more"), Contains("10 active runs") && Contains("`backlog`"));
  CHECK(f.execute(20).size() == 15);
}

TEST_CASE("an urgent run or another tenant's run is among the next three", "[backlog]") {
  backlog_desk f;
  f.common.growth.period = GENERATE(0, one_minute);
  const bool is_urgent = GENERATE(true, false);
  f.start_many("big", 300, {"j", {.tenant = "acme"}});
  f.execute(GENERATE(0U, 1U, 2U));
  const auto executing = GENERATE(true, false) ? f.take() : task_name{};
  f.pass(one_hour);
  f.start("small", is_urgent ? "acme" : "bakery", is_urgent ? 9 : no_priority);
  if (!executing.job.empty()) f.finish(executing);
  CHECK(std::ranges::count(f.execute(3), "small") == 1);
}

TEST_CASE("tenants take turns, and a cancellation costs no turn", "[backlog]") {
  backlog_desk f{1};
  for (const auto* key : {"a1", "a2", "a3", "a4", "b1", "b2", "b3", "c1"})
    f.start(key, {key, 1});
  f.decide([](book& with) { cancel_all(with, "j", "k-b1"); });
  CHECK(f.execute(3) == run_keys{"a1", "a2", "b2"});
  f.start("d1", "d");
  CHECK(f.execute(9) == run_keys{"c1", "a3", "b3", "d1", "a4"});
  CHECK(f.node_names("/tasks/eu/.sdk/data/backlog/j/index").empty());
  CHECK(f.trigger().backlog.bytes == 0);
}

TEST_CASE("a tenant that submits one run at a time starves no other", "[backlog]") {
  backlog_desk f{1};
  f.start_many("a", 4, {"j", {.tenant = "a"}});
  run_keys order;
  for (const auto* key : {"b0", "b1", "b2"}) {
    f.start(key, key);
    std::ranges::copy(f.execute(2), std::back_inserter(order));
  }
  CHECK(order == run_keys{"a0", "a1", "b0", "a2", "b1", "a3"});
}

TEST_CASE("runs that are ahead only through waiting get every second turn", "[backlog]") {
  backlog_desk f{1};
  f.start_many("old", 4);
  f.start("early", "", 5);
  CHECK(f.execute(1) == run_keys{"old0"});
  f.pass(one_hour);
  f.start_many("urgent", 3, {"j", {.priority = 9}});
  CHECK(f.execute(9) == run_keys{"early", "urgent0", "old1", "urgent1", "old2", "urgent2", "old3"});
}

TEST_CASE("one batch fills the free slots that fit, and creates no other run", "[backlog]") {
  backlog_desk f{max_active_limit};
  f.definition.tasks[0].needs.labels = {"van"};
  f.define();
  f.start_many("r", 100);
  f.worker("other", 2, "slots: 50");
  f.worker("w", 1, "slots: 30\nlabels: van");
  CHECK(f.assign().given_out == 30);
  CHECK(f.trigger().active_count() == 30);
}

TEST_CASE("a final report's decision can assign the next run", "[backlog]") {
  backlog_desk f{1};
  f.start_many("r", 2);
  const auto name = f.take();
  const auto reply = f.decide([&, by = f.claim_of(name)](book& with) {
    complete(with, name, by, "", {});
    return assign_batch(with, {});
  });
  CHECK(reply.receivers.at("w") == std::vector<task_name>{{"j", "k-r1", "a"}});
}

TEST_CASE("without overlap, a run leaves when the job is idle", "[backlog]") {
  backlog_desk f;
  f.definition.overlap.policy = GENERATE(overlap_policy::forbid, overlap_policy::queue);
  f.define();
  f.start_many("r", 3);
  f.start("urgent", "", 9);
  CHECK_THAT(f.summary("r1").waiting, Contains("must not overlap"));
  CHECK(f.trigger().active_count() == 1);
  CHECK(f.execute(9) == run_keys{"r0", "urgent", "r1", "r2"});
}

TEST_CASE("fire times and events take the next free place", "[backlog]") {
  backlog_desk f{1};
  f.definition.schedule = "* * * * *";
  f.define();
  f.start_many("r", 3);
  const auto due = f.trigger().next;
  f.tree.set_time({due});
  f.ring();
  f.put_node("/tasks/eu/events/j/event", "");
  f.put_node("/tasks/eu/events/j/r2", "");  // The backlog holds this key.
  run_keys order;
  for (int i = 0; i < 7; ++i, f.ring())
    std::ranges::copy(f.execute(1), std::back_inserter(order));
  CHECK(order == run_keys{"r0", run_of(due), "event", "r1", "r2"});
}

TEST_CASE("a start time needs no backlog, and a clock step moves only a date", "[backlog]") {
  backlog_desk f{1, 0};
  const auto date = f.tree.now().ms + one_hour;
  f.start_later("date", 0, date);
  f.start_later("delay", one_hour);
  const auto execute_after = [&](duration step, duration wait) {
    f.tree.step_calendar(troupe::milliseconds{step});
    f.pass(wait);
    f.decide([](book& with) { fire(with, "j"); });
    return f.execute(2);
  };
  if (GENERATE(true, false)) {
    CHECK(execute_after(one_hour - 3, 0).empty());
    CHECK(execute_after(0, 0) == run_keys{"date"});
    CHECK(execute_after(0, one_hour - 4).empty());
    CHECK(execute_after(0, 0) == run_keys{"delay"});
  } else {
    CHECK(execute_after(-one_hour, one_hour) == run_keys{"delay"});
    f.tree.set_time({date - 101});
    f.ring();
    CHECK(f.summary("date").in_backlog);
    f.ring();
    CHECK(f.summary("date").due == date);
    CHECK(f.execute(2) == run_keys{"date"});
  }
}

TEST_CASE("a thousand runs with one start time join the line at once, also in a pause") {
  backlog_desk f{10, 0};
  f.start_many("r", 1'000, {"j", {}, false, 0, f.tree.now().ms + one_day});
  f.decide([](book& with) { pause_job(with, "j", true); });
  f.pass(one_day);
  f.ring();
  CHECK((f.status().in_line == 1'000 && f.trigger().active_count() == 0));
  CHECK_THAT(f.summary("r7").waiting, Contains("paused"));
  f.decide([](book& with) { pause_job(with, "j", false); });
  f.ring();
  CHECK(f.trigger().active_count() == 10);
}

TEST_CASE("a waiting run can be described, cancelled, deleted and started now", "[backlog]") {
  backlog_desk f{1};
  f.start("first");
  const std::string key = "order:17";
  const duration delay = GENERATE(0, one_hour);
  const auto run =
      f.start({"j",
               {.key = key, .parameters = "input", .user = "ann", .priority = 7, .tenant = "acme"},
               false,
               delay})
          .run;
  const auto check_identity = [&] {
    const auto facts = f.summary(key);
    CHECK((facts.key == key && facts.tenant == "acme" && facts.priority == 7 &&
           facts.started_by == "ann"));
    return facts;
  };
  const auto waiting = check_identity();
  CHECK((waiting.in_backlog && waiting.state == run_state::active && waiting.tasks == 0));
  CHECK_THAT(waiting.waiting, Contains(delay == 0 ? "max_active" : "its start time is"));
  CHECK_THROWS_WITH(f.decide([&](book& with) { cancel_task(with, {"j", run, "a"}); }),
                    Contains("in the backlog"));
  SECTION("cancel") {
    f.decide([&](book& with) { cancel_all(with, "j", run); });
    CHECK(check_identity().state == run_state::cancelled);
    f.execute(1);
    f.decide([](book& with) { compact(with, "j", with.elapsed() + 1, 4'000); });
    CHECK_FALSE(f.has_node("/tasks/eu/runs/j/" + run));
    check_identity();
    CHECK_THROWS_WITH(f.start(key), Contains("was cancelled"));
    f.tree.ensemble_level = {troupe::min_level};
    CHECK(f.start({"j", {key}, false, one_hour}).reused_key);
    CHECK(f.summary(key).in_backlog);
  }
  SECTION("delete") {
    f.decide([&](book& with) { delete_run(with, "j", run); });
    CHECK(f.status().size() == 0);
    CHECK(f.start(key).begun);
  }
  SECTION("now") {
    CHECK_THROWS_WITH(f.start({"j", {key, "other"}, true}), Contains("other parameters"));
    CHECK_FALSE(f.start({"j", {key}, true}).begun);
    CHECK_FALSE(check_identity().in_backlog);
    CHECK(f.parameters_of("j", run) == "input");
    CHECK(f.record({"j", run, "a"}).priority == 7);
  }
}

TEST_CASE("invalid options are refused", "[backlog]") {
  backlog_desk f;
  CHECK_THROWS_WITH(f.start("a", std::string(65, 't')), Contains("64 bytes"));
  CHECK_THROWS_WITH(f.start("a", "\xff"), Contains("UTF-8"));
  CHECK_THROWS_WITH(f.start_later("a", 1, 1), Contains("only one"));
  CHECK_THROWS_WITH(f.start_later("a", -1), Contains("negative"));
  CHECK_THROWS_WITH(f.start_later("a", 0, INT64_MAX), Contains("ten years"));
  f.definition.overlap.backlog = max_backlog + 1;
  CHECK_THROWS_WITH(f.define(), Contains("1000000"));
  f.decide([](book& with) { trigger_of(with, "j").backlog.held = max_backlog; });
  CHECK_THROWS_WITH(f.start_later("a", 1), Contains("1000000 runs in its backlog"));
}

TEST_CASE("explain gives the length, the tenants, and the slots that max_active idles") {
  backlog_desk f{2};
  f.start_many("a", 5, {"j", {.tenant = "acme"}});
  const auto oldest = f.tree.now().ms;
  f.start("b", "bakery");
  f.start_later("c", one_hour);
  f.worker("w", 1, "slots: 8");
  f.assign();
  CHECK(f.status().oldest == oldest);
  CHECK_THAT(f.explain(), Contains("4 runs in line") && Contains("1 run with a start time") &&
                              Contains("acme (3), no tenant (1), bakery (1)") &&
                              Contains("leaves 6 slots idle"));
}

TEST_CASE("a backfill releases the held start times of its range", "[backlog]") {
  backlog_desk f{1};
  f.start("active");
  const auto saved = f.tree.now().ms;
  f.start_many("lost", 150, {"j", {}, false, one_hour});
  f.start_later("late", 0, saved + 2 * one_hour);
  f.start_later("future", 4 * one_hour);
  f.pass(3 * one_hour);
  auto restored = f.tree.contents();
  restored.last_zxid = troupe::zxid::of(7, 1).value;
  f.tree.restore(std::move(restored));
  const troupe::restore_info info{.epoch = 7, .time = f.tree.now()};
  std::string position;
  do {
    position = f.decide([&](book& with) { return handle_restore(with, info, position); });
  } while (!position.empty());
  f.ring();
  CHECK((f.status().held == 152 && f.status().scheduled == 0));
  CHECK(f.decide([](book& with) { return release_held_runs(with, "j", "k-future"); }) == 1);
  CHECK(f.decide([](book& with) { return release_held_runs(with, "j", "k-active"); }) == 1);
  CHECK(f.execute(9).size() == 1);
  CHECK_THAT(f.summary("late").waiting,
             Contains("lost interval") && Contains("`troupe tasks release j k-late`"));
  const auto second = (saved + one_hour) / 1000 * 1000;
  const std::string command = "`troupe tasks release j";
  CHECK_THAT(f.explain(), Contains(command));
  CHECK_THROWS_WITH(f.decide([&](book& with) { backfill(with, "j", 1, saved, 1); }),
                    Contains("no held run") && Contains(command));
  CHECK(f.decide([](book& with) { return dismiss_held_runs(with, "j", "k-lost0"); }) == 1);
  CHECK(f.summary("lost0").state == run_state::cancelled);
  const bool releases = GENERATE(true, false);
  f.decide([&](book& with) {
    if (releases) return backfill(with, "j", second, second, 1);
    CHECK(dismiss_held_runs(with, "j", "") == 150);
  });
  f.ring();
  CHECK(f.status().held == (releases ? 1 : 0));
  CHECK(f.execute(200).size() == (releases ? 149 : 0));
  f.pass(one_hour);
  f.ring();
  CHECK(f.execute(9) == run_keys{"future"});
}

TEST_CASE("a backlog counts its restored runs if an older leader has not held them", "[backlog]") {
  backlog_desk f{1};
  f.start_many("line", 3);
  f.pass(1);
  auto restored = f.tree.contents();
  restored.last_zxid = troupe::zxid::of(7, 1).value;
  f.tree.restore(std::move(restored));
  f.decide([](book& with) {
    auto mount = with.mount_trigger();
    mount.fence = troupe::zxid::of(7, 0).value;
    mount.lost_until = with.now();
    with.set_mount_trigger(mount);
  });
  CHECK((f.status().restored == 2 && f.status().has_restored_runs));
  CHECK(f.execute(9).size() == 3);
  CHECK((f.status().restored == 2 && !f.status().has_restored_runs));
  f.pass(one_hour);
  CHECK(f.status().restored == 0);
}

TEST_CASE("the tasks of a mistyped label do not hold back the corrected runs", "[backlog]") {
  backlog_desk f;
  f.definition.tasks[0].needs.labels = {"typo"};
  f.define();
  f.start_many("r", 20);
  CHECK(f.execute(1).empty());
  REQUIRE(f.status().in_line == 19);
  f.definition.tasks[0].needs.labels = {};
  f.define();
  f.ring();
  CHECK(f.status().in_line == 19);
  CHECK_THAT(f.explain(), Contains("wait for a busy worker"));
  CHECK(f.execute(20).size() == 19);
  const auto unmatched = f.decide(
      [](book& with) { return find_unmatched_jobs(with, classes_after(with, {}, most_classes)); });
  CHECK_THAT(unmatched.at("j"), Contains("earlier definition, so cancel them"));
}

}  // namespace
}  // namespace scheduler_tests::backlog_rules
