/// After a restore, runs that may have executed wait for an operator, and no run overlaps a lost
/// one.

#include <filesystem>
#include <fstream>
#include <iterator>
#include <string>
#include <utility>
#include <vector>

#include <catch2/catch.hpp>

#include "backlog_desk.hpp"
#include "decisions/calls/run_status.hpp"
#include "decisions/nodes/backlog_lanes.hpp"
#include "decisions/nodes/restored_workers.hpp"
#include "decisions/runs/backlog_deletion.hpp"
#include "decisions/sources/backlog_source.hpp"
#include "decisions/surveys.hpp"
#include "decisions/workers/restoring.hpp"

namespace scheduler_tests::restored_runs {
namespace {

using Catch::Contains;
using run_keys = backlog_desk::run_keys;

constexpr duration hour = 3'600'000;

struct restorable_job : backlog_desk {
  using backlog_desk::backlog_desk;

  /// `step` is the age of a backup that is so old that its restore counts as a clock step.
  void restore(bool run_missed = false, duration step = 0) {
    auto contents = tree.contents();
    const troupe::restore_info info{.epoch = ++epoch,
                                    .source_zxid = {contents.last_zxid},
                                    .time = {tree.now().ms + step},
                                    .run_missed = run_missed};
    contents.last_zxid = info.token_floor();
    tree.restore(std::move(contents));
    if (step != 0) tree.step_calendar(troupe::milliseconds{step});
    std::string position;
    hook_steps = 0;
    do {
      ++hook_steps;
      position = decide([&](book& with) { return handle_restore(with, info, position); });
    } while (!position.empty());
    decide([](book& with) { confirm_workers_after(with, {}); });
  }
  void set_paused(bool paused) {
    decide([&](book& with) { pause_job(with, "j", paused); });
  }
  void postpone(const std::string& key, duration wait) {
    start(key, key.substr(0, 1));
    const auto name = take();
    decide([&, by = claim_of(name)](book& with) { retry_later(with, name, by, wait, ""); });
  }
  void release_all() {
    release("");
    ring();
  }
  std::uint32_t release(const std::string& run) {
    return decide([&](book& with) { return release_held_runs(with, "j", run); });
  }
  job_health health() {
    const run_keys jobs{"j"};
    return decide([&](book& with) { return survey_jobs(with, jobs).jobs.front(); });
  }

  std::uint32_t epoch = 6;
  std::size_t hook_steps = 0;  ///< The transactions of the last restore.
};

TEST_CASE("a restore holds the runs that were in line, and later runs flow", "[restore]") {
  restorable_job f;
  f.set_paused(true);
  run_keys keys;
  for (int i = 0; i < 150; ++i) {
    keys.push_back("r" + std::to_string(i));
    f.start_later(keys.back(), 1);
  }
  f.pass(hour);
  f.ring();
  const bool run_missed = GENERATE(false, true);
  f.restore(run_missed);
  f.set_paused(false);
  if (!run_missed) {
    CHECK_THAT(f.health().held, Contains("150 runs"));
    f.start("new");
    f.ring();
    CHECK(f.execute(200) == run_keys{"new"});
    f.release_all();
  }
  f.ring();
  CHECK(f.execute(200) == keys);
  CHECK(f.health().held.empty());
}

TEST_CASE("one cut-off holds a large backlog, and other jobs run at once", "[restore]") {
  restorable_job f;
  f.postpone("postponed", 1'000);
  f.set_paused(true);
  f.start_many("r", 700, {"j", {}, false, 1});
  f.ring();
  f.start_later("booked", 1'000);
  f.set_paused(false);
  f.decide([](book& with) { define_job(with, job("other", {task("a")})); });
  const auto active = f.trigger().placed_count();
  const auto runs = f.trigger().active_count() + f.trigger().backlog.size();
  REQUIRE(f.trigger().backlog.in_line > 600);
  f.pass(hour);
  f.restore();
  CHECK(f.hook_steps <= 3);
  REQUIRE(f.trigger().backlog.is_being_held());
  CHECK_THAT(f.health().held, Contains(std::to_string(runs) + " runs"));
  REQUIRE(f.trigger().backlog.in_line > 0);
  CHECK(f.decide([](book& with) { return backlog_lanes(with, "j").all_heads(); }).empty());
  CHECK_THAT(f.summary("r699").waiting, Contains("it is held"));
  CHECK_THROWS_WITH(f.release("k-r699"), Contains("try again shortly"));
  f.start("new");
  f.decide([](book& with) { request_run(with, {"other", {"elsewhere"}}); });
  CHECK(f.execute(9) == run_keys{"elsewhere"});
  CHECK(f.trigger().placed_count() == active);
  const bool releases = GENERATE(false, true);
  if (releases) CHECK(f.release("") == runs);
  f.ring();
  CHECK(f.trigger().backlog.hold == backlog_hold{});
  CHECK(f.execute(1'000).size() == (releases ? runs + 1 : 1));
}

TEST_CASE("below level 9, the restore hook itself moves all runs of a backlog", "[restore]") {
  restorable_job f;
  f.start_many("r", 200, {"j", {}, false, hour});
  f.tree.ensemble_level = {troupe::min_level};
  f.restore();
  CHECK(f.trigger().backlog.hold == backlog_hold{});
  CHECK(f.status().held == 200);
}

TEST_CASE("held runs keep their dates, however old the backup is", "[restore]") {
  restorable_job f;
  f.set_paused(true);
  f.start_later("line", 1);
  f.start_later("booked", hour);
  f.ring();
  const auto dates = [&] { return std::pair{f.summary("line").due, f.summary("booked").due}; };
  const auto before = dates();
  f.restore(false, 120 * hour);
  CHECK(dates() == before);
  f.release_all();
  f.set_paused(false);
  f.ring();
  CHECK(f.execute(9) == run_keys{"line", "booked"});
  CHECK(dates() == before);
}

TEST_CASE("a restore holds the runs that had started", "[restore]") {
  restorable_job f{max_active_limit, 0};
  f.definition.tasks.front().limits.schedule_to_start = hour;
  f.define();
  f.start("assigned");
  REQUIRE(f.take().run == "k-assigned");
  f.start_many("r", 300);  // The hook needs several transactions.
  f.restore();
  for (int round = 0; round < 2; ++round) {
    f.pass(2 * hour);
    f.ring();
  }
  f.start("new");
  CHECK(f.execute(9) == run_keys{"new"});
  CHECK_THAT(f.health().held, Contains("301 runs"));
  CHECK_THAT(f.explain(), Contains("held: k-assigned k-r0 ") && Contains(" and 201 more\n"));
  CHECK_THAT(f.summary("assigned").waiting, Contains("`troupe tasks release j k-assigned`"));
  CHECK(f.decide([](book& with) { return dismiss_held_runs(with, "j", "k-r0"); }) == 1);
  CHECK(f.summary("r0").state == run_state::cancelled);
  f.decide([](book& with) { delete_run(with, "j", "k-r1"); });
  CHECK(f.release("k-assigned") == 1);
  CHECK_THROWS_WITH(f.release("k-assigned"), Contains("no held run"));
  f.start({"j", {"r2"}, true});
  CHECK(f.execute(9).size() == 2);
  const bool releases = GENERATE(false, true);
  CHECK(f.decide([&](book& with) {
    return releases ? release_held_runs(with, "j", "") : dismiss_held_runs(with, "j", "");
  }) == 297);
  for (int round = 0; round < 10; ++round)
    f.ring();
  CHECK(f.execute(400).size() == (releases ? 297U : 0U));
  CHECK(f.trigger().active_count() == 0);
  CHECK(f.health().held.empty());
}

TEST_CASE("a restore holds all tasks of a large run, unless the move was planned", "[restore]") {
  restorable_job f{100, 0};
  f.definition.tasks.front().shards = 300;
  f.define();
  f.start("wide");
  f.ring();
  const bool run_missed = GENERATE(false, true);
  f.restore(run_missed);
  if (!run_missed) {
    CHECK(f.execute(1).empty());
    f.release_all();
    f.pass(60'000);
    f.ring();
  }
  CHECK(f.execute(400).size() == 300);
}

TEST_CASE("a restore holds the runs of pending events, until all are released", "[restore]") {
  restorable_job f{1, 0};
  for (const std::string key : {"1", "2"})
    f.put_node("/tasks/eu/events/j/" + key, "");
  f.pass(hour);
  f.restore();
  f.decide([](book& with) { fire(with, "j"); });
  CHECK(f.execute(9).empty());
  f.release_all();
  CHECK(f.execute(9) == run_keys{"1"});
  f.ring();
  CHECK(f.execute(9) == run_keys{"2"});
}

TEST_CASE("a restore holds a future booking, and a release keeps its start time", "[restore]") {
  restorable_job f;
  f.start_later("delayed", 2 * hour);
  f.start_later("dated", 0, f.tree.now().ms + 4 * hour);
  f.start_later("dropped", 9 * hour);
  f.pass(hour);
  f.restore();
  CHECK_THAT(f.explain(), Contains("held: k-delayed k-dated k-dropped\n"));
  CHECK(f.decide([](book& with) { return dismiss_held_runs(with, "j", "", held_scope::booked); }) ==
        0);
  CHECK(f.decide([](book& with) { return dismiss_held_runs(with, "j", "k-dropped"); }) == 1);
  CHECK(f.summary("dropped").due > f.tree.now().ms);
  f.pass(2 * hour);
  f.ring();
  CHECK(f.execute(9).empty());
  if (GENERATE(false, true)) {
    f.release_all();
  } else {
    f.release("k-delayed");
    f.release("k-dated");
  }
  CHECK(f.execute(9) == run_keys{"delayed"});
  CHECK(f.health().held.empty());
  f.pass(hour);
  f.ring();
  CHECK(f.execute(9) == run_keys{"dated"});
}

TEST_CASE("a restore holds the postponed runs, and a release keeps their times", "[restore]") {
  restorable_job f;
  for (const auto* const key : {"a1", "a2", "a3", "b1"})
    f.postpone(key, hour);
  f.postpone("a4", 3 * hour);
  f.pass(2 * hour);
  if (GENERATE(false, true)) f.restore();
  f.restore();
  f.ring();
  CHECK(f.execute(9).empty());
  CHECK_THAT(f.health().held, Contains("5 runs"));
  CHECK_THAT(f.explain(), Contains("5 runs held") && Contains("held: k-a1 k-a2 k-a3 k-b1 k-a4\n"));
  CHECK(f.release("k-a4") == 1);
  CHECK(f.execute(9).empty());
  CHECK_THAT(f.explain(), Contains("4 runs held") && Contains("1 active run waiting"));
  CHECK_THAT(f.decide([](book& with) {
    return status_of_run(with, "j", load_outcome(with, "j", "k-a1"), {}).waiting;
  }),
             Contains("lost interval"));
  f.pass(2 * hour);
  f.ring();
  CHECK(f.execute(9) == run_keys{"a4"});
  CHECK(f.decide([](book& with) { return dismiss_held_runs(with, "j", "k-a1"); }) == 1);
  CHECK(f.summary("a1").state == run_state::cancelled);
  f.start({"j", {"a2"}, true});
  CHECK(f.execute(9) == run_keys{"a2"});
  if (GENERATE(false, true)) {
    CHECK(f.release("k-a3") == 1);
    f.release_all();
    CHECK(f.execute(9) == run_keys{"a3", "b1"});
  } else {
    CHECK(f.decide([](book& with) { return dismiss_held_runs(with, "j", ""); }) == 2);
    CHECK(f.summary("b1").state == run_state::cancelled);
  }
  CHECK(f.trigger().active_count() == 0);
  CHECK(f.node_names("/tasks/eu/.sdk/data/backlog/j/index").empty());
}

TEST_CASE("dismissing the booked runs spares those that were in line or postponed", "[restore]") {
  restorable_job f;
  const auto dismiss_booked = [&] {
    return f.decide(
        [](book& with) { return dismiss_held_runs(with, "j", "", held_scope::booked); });
  };
  f.postpone("postponed", hour);
  f.set_paused(true);
  // Each restore holds both kinds, so their dates alternate.
  for (const std::string round : {"a", "b"}) {
    f.start_many(round, 600, {"j", {}, false, 1});
    f.ring();
    f.start_later("booked-" + round, hour);
    f.pass(2 * hour);
    f.restore();
    f.ring();
  }
  f.start_later("future", 5 * hour);
  REQUIRE(f.status().held == 1'202);
  CHECK(dismiss_booked() == 2);
  REQUIRE(f.trigger().backlog.decided.keeps_line);  // It takes several transactions.
  dismiss_booked();
  for (int round = 0; round < 20; ++round)
    f.ring();
  CHECK(f.summary("booked-a").state == run_state::cancelled);
  CHECK(f.summary("booked-b").state == run_state::cancelled);
  CHECK(dismiss_booked() == 0);
  CHECK_THAT(f.health().held, Contains("1201 runs"));
  f.release_all();
  for (int round = 0; round < 20; ++round)
    f.ring();
  CHECK(f.status().in_line == 1'200);
  CHECK(f.status().scheduled == 1);
  CHECK(f.trigger().backlog.held_in_line == 0);
}

TEST_CASE("the index of a held postponed run keeps its format", "[restore]") {
  restorable_job f;
  f.postpone("a1", hour);
  f.pass(2 * hour);
  f.restore();
  const auto path = std::filesystem::path{__FILE__}.parent_path() / "frozen/backlog-index-3.bin";
  std::ifstream sample{path, std::ios::binary};
  const std::vector<int> expected{std::istreambuf_iterator<char>{sample}, {}};
  const auto stored = f.node_data("/tasks/eu/.sdk/data/backlog/j/index/z");
  CHECK(std::vector<int>(stored.begin(), stored.end()) == expected);
}

TEST_CASE("deleting a backlog also deletes the runs that a restore holds", "[restore]") {
  restorable_job f;
  for (int i = 0; i < 300; ++i)
    f.postpone("a" + std::to_string(i), hour);
  f.pass(2 * hour);
  f.restore();
  CHECK(f.decide([](book& with) { return delete_backlog_runs(with, "j", {}); }) == 300);
  if (GENERATE(false, true))
    f.release_all();
  else
    f.decide([](book& with) { dismiss_held_runs(with, "j", ""); });
  for (int round = 0; round < 5; ++round)
    f.ring();
  CHECK(f.execute(1).empty());
  CHECK(f.node_names("/tasks/eu/runs/j").empty());
  CHECK(f.node_names("/tasks/eu/.sdk/data/backlog/j/index").empty());
}

TEST_CASE("a run waits for one that may have begun before a restore", "[restore]") {
  restorable_job f{100, 0};
  f.definition.overlap.policy = GENERATE(overlap_policy::forbid, overlap_policy::allow);
  f.define();
  const bool run_missed = GENERATE(false, true);
  const bool waits = !run_missed && f.definition.overlap.policy == overlap_policy::forbid;
  f.restore(run_missed);
  f.start("next");
  f.pass(f.definition.cancel_grace);
  f.ring();
  CHECK(f.execute(1).size() == (waits ? 0U : 1U));
  if (!waits) return;
  CHECK_THAT(f.summary("next").waiting, Contains("restore"));
  CHECK_THAT(f.explain(), Contains("no run starts until") && Contains("release j --no-wait"));
  const auto end_wait = [&] { f.decide([](book& with) { end_restore_wait(with, "j"); }); };
  if (GENERATE(false, true))
    end_wait();
  else
    f.pass(worker_return_time);
  f.ring();
  CHECK(f.execute(1) == run_keys{"next"});
  CHECK_THAT(f.explain(), !Contains("no run starts until"));
  CHECK_THROWS_WITH(end_wait(), Contains("does not wait"));
}

TEST_CASE("a run that passes its SLA in the backlog is a finding", "[backlog]") {
  restorable_job f;
  f.definition.promise = hour;
  f.define();
  f.set_paused(true);
  f.start_later("booked", 2 * hour);
  f.pass(2 * hour + hour / 2);
  f.ring();
  CHECK_FALSE(f.health().is_overdue);
  CHECK_FALSE(f.summary("booked").overdue);
  f.pass(hour);
  CHECK(f.health().is_overdue);
  CHECK(f.summary("booked").overdue);
  CHECK_THAT(f.explain(), Contains("missed its SLA"));
}

}  // namespace
}  // namespace scheduler_tests::restored_runs
