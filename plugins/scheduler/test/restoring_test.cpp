/// The rules after a restore that the model does not cover.
#include <catch2/catch.hpp>

#include "decisions/archive/fire_times.hpp"
#include "decisions/calls/backfill_report.hpp"
#include "decisions/calls/explaining.hpp"
#include "decisions/nodes/restored_workers.hpp"
#include "decisions/workers/restoring.hpp"
#include "desk.hpp"

namespace scheduler_restore_tests {
namespace {

using namespace scheduler;

struct restored_mount : scheduler_tests::desk {
  explicit restored_mount(misfire_policy policy = misfire_policy::fire_once,
                          std::uint32_t shards = 0) {
    auto payout = scheduler_tests::job("pay", {scheduler_tests::task("t")});
    payout.schedule = "0 5 * * *";
    payout.misfire.policy = policy;
    payout.tasks.front().shards = shards;
    decide([&](book& with) { define_job(with, payout); });
  }

  void restore() {
    std::string position;
    do {
      position = decide([&](book& with) {
        return handle_restore(with, {.epoch = 7, .time = tree.now()}, position);
      });
    } while (!position.empty());
  }
  void assign_run() {
    worker("w", 1, "slots: 100");
    decide([](book& with) { request_run(with, {"pay", {"1"}}); });
    assign(100);
  }
  trigger_record fire_job() {
    decide([](book& with) { fire(with, "pay"); });
    return decide([](book& with) { return *with.trigger("pay"); });
  }
};

TEST_CASE("a restore holds the fire times that misfire would start") {
  using enum misfire_policy;
  for (const auto& [policy, count] : {std::pair{skip, 0U}, {fire_once, 1U}, {fire_all, 3U}}) {
    restored_mount mount{policy};
    mount.pass(3 * one_day);
    mount.restore();
    const auto trigger = mount.fire_job();
    const bool holds_only_those = trigger.held.size() == count && trigger.active.empty();
    CHECK(holds_only_those);
    CHECK_THAT(mount.decide([](book& with) { return explain_job(with, "pay"); }),
               Catch::Contains("lost interval") && !Catch::Contains("no leader"));
    mount.tree.set_time({trigger.next});
    CHECK(mount.fire_job().active.size() == 1);
  }
}

TEST_CASE("a restore holds a fire time that was queued") {
  restored_mount mount;
  const auto due = mount.fire_job().next - one_day;
  mount.decide([&](book& with) { with.trigger("pay")->queued = {due}; });
  mount.restore();
  const auto trigger = mount.fire_job();
  CHECK(trigger.held == std::vector{due});
  CHECK((trigger.active.empty() && trigger.queued.empty()));
}

TEST_CASE("a restore holds the rest of a backfill, and a new backfill starts it") {
  restored_mount mount;
  const auto last = mount.fire_job().next - one_day;
  const auto request = [&](book& with) { backfill(with, "pay", last - one_day, last, 1); };
  mount.decide(request);
  mount.restore();
  const auto trigger = mount.fire_job();
  CHECK(trigger.held == std::vector{last - one_day, last});
  REQUIRE((trigger.active.empty() && trigger.backfill_from == 0));
  mount.decide(request);
  const auto resumed = mount.fire_job();
  CHECK((resumed.active.size() == 1 && resumed.held == std::vector{last}));
}

TEST_CASE("a backfill needs force for a lost fire time that is dismissed or was never held") {
  restored_mount mount;
  const auto first = mount.fire_job().next, last = first + 2 * one_day;
  mount.pass(3 * one_day);
  mount.restore();
  REQUIRE(mount.fire_job().held == std::vector{last});
  std::vector expected{run_of(first - one_day)};
  if (GENERATE(false, true))
    mount.decide([](book& with) { dismiss_held(with, "pay", ""); });
  else
    expected.push_back(run_of(last));
  mount.decide([&](book& with) {
    for (instant later = last + 1; later < last + 100; ++later)
      remember(*with.dropped("pay"), {later, later, later, drop_reason::missed, ""});
    const auto report = report_backfill(with, "pay", first - one_day, last);
    CHECK(report.left_out == 4 - expected.size());
    CHECK(report.left_out_until == (expected.size() == 1 ? last : last - one_day));
    backfill(with, "pay", first - one_day, last, 10);
  });
  CHECK(mount.fire_job().active == expected);
  mount.decide([&](book& with) { backfill(with, "pay", first, last, 10, {.force = true}); });
  CHECK(mount.fire_job().active.size() == 4);
}

TEST_CASE("a backfill in a pause after a restore starts the runs that its report has counted") {
  restored_mount mount;
  const bool all_jobs = GENERATE(false, true), force = GENERATE(false, true);
  const bool is_late = GENERATE(false, true);
  const auto set_paused = [&](bool paused) {
    mount.decide(
        [&](book& with) { all_jobs ? pause_all(with, paused) : pause_job(with, "pay", paused); });
  };
  const auto first = mount.fire_job().next, last = first + 2 * one_day;
  set_paused(true);
  mount.pass(3 * one_day);
  mount.restore();
  if (is_late) mount.pass(2 * one_day);  // A newer fire time replaces the one that would be held.
  const auto report =
      mount.decide([&](book& with) { return report_backfill(with, "pay", first, last); });
  CHECK(report.left_out == (is_late ? 3U : 2U));
  CHECK(report.left_out_until == (is_late ? last : last - one_day));
  mount.decide([&](book& with) { backfill(with, "pay", first, last, 10, {.force = force}); });
  mount.pass(one_day);
  REQUIRE(mount.fire_job().active.empty());
  set_paused(false);
  auto resumed = mount.fire_job();
  CHECK(std::erase_if(resumed.active, [&](const auto& run) { return run > run_of(last); }) == 1);
  CHECK(resumed.active.size() == 3 - (force ? 0 : report.left_out));
  CHECK(resumed.held.empty());
}

TEST_CASE("a backfill starts only the held fire times after many single dismissals") {
  restored_mount mount;
  const auto last = mount.fire_job().next - one_day, first = last - 59 * one_day;
  const auto request = [&](book& with) { backfill(with, "pay", first, last, 100); };
  mount.decide(request);
  mount.restore();
  REQUIRE(mount.fire_job().held.size() == 60);
  std::vector<std::string> held;
  for (int day = 0; day < 60; ++day) {
    const auto run = run_of(first + day * one_day);
    if (day % 3 == 1)
      held.push_back(run);
    else
      mount.decide([&](book& with) { dismiss_held(with, "pay", run); });
  }
  CHECK(mount.decide([](book& with) { return with.dropped("pay")->ranges.size(); }) == most_ranges);
  mount.decide(request);
  CHECK(mount.fire_job().active == held);
}

TEST_CASE("one range names the part of a backfill that a restore cannot hold") {
  restored_mount mount;
  const auto last = mount.fire_job().next - one_day, first = last - 1099 * one_day;
  mount.decide([&](book& with) { backfill(with, "pay", first, last, 1); });
  mount.restore();
  for (int round = 0; mount.fire_job().backfill_from != 0; ++round)
    REQUIRE(round < 1100);
  CHECK(mount.fire_job().held.size() == 1000);
  CHECK_THAT(mount.decide([](book& with) { return explain_job(with, "pay"); }),
             Catch::Contains(run_of(first) + " to " + run_of(first + 99 * one_day)));
}

TEST_CASE("a restore under a clock that was ahead holds nothing after the correction") {
  restored_mount mount;
  mount.pass(30 * one_day);
  mount.restore();
  mount.tree.step_calendar(troupe::milliseconds{-30 * one_day});
  mount.tree.set_time({mount.fire_job().next});
  CHECK(mount.fire_job().active.size() == 1);
}

TEST_CASE("a restore revokes a large inbox, except a task whose outcome is stored") {
  restored_mount mount{misfire_policy::skip, 70};
  mount.assign_run();
  const auto inbox = mount.common.paths.inbox("w");
  REQUIRE(mount.node_names(inbox).size() == 70);
  mount.put_node(inbox + "/pay.k-1.t~5/report", "state: succeeded\nattempt: 1\nfence: 1\n\n");
  mount.restore();
  CHECK(mount.node_names(inbox) == std::set<std::string>{"pay.k-1.t~5"});
}

TEST_CASE("restored workers get tasks only once they are confirmed") {
  restored_mount mount;
  for (std::uint64_t session = 1; session <= 300; ++session)
    mount.worker("w" + std::to_string(session), session, session == 99 ? "slots: 1" : "jobs: x");
  auto contents = mount.tree.contents();
  contents.last_zxid = troupe::zxid::of(7, 1).value;
  mount.tree.restore(contents);
  mount.restore();
  mount.decide([](book& with) { request_run(with, {"pay", {"1"}}); });
  const auto assign = [](book& with) { return assign_batch(with, {.workers = 300}).given_out; };
  CHECK(mount.decide(assign) == 0);
  std::string after;  // The only worker of the job is the last one of the second page.
  do {
    after = mount.decide([&](book& with) { return confirm_workers_after(with, after); });
  } while (!after.empty());
  CHECK(mount.decide(assign) == 1);
}

}  // namespace
}  // namespace scheduler_restore_tests
