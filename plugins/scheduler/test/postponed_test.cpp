/// Runs that RetryLater has postponed, which wait in their job's backlog.

#include <filesystem>
#include <fstream>

#include <catch2/catch.hpp>

#include "backlog_desk.hpp"
#include "decisions/calls/run_status.hpp"
#include "decisions/nodes/timers.hpp"
#include "model/tree_with_quotas.hpp"

namespace scheduler_tests::postponing {
namespace {

using run_keys = backlog_desk::run_keys;

struct postponing_job : backlog_desk {
  using backlog_desk::backlog_desk;

  /// The next task's handler raises RetryLater.
  task_name postpone(duration wait) {
    auto name = take();
    REQUIRE(!name.job.empty());
    decide([&, by = claim_of(name)](book& with) { retry_later(with, name, by, wait, ""); });
    return name;
  }
  /// Starts the runs TENANT0, TENANT1 and so on, and postpones all until the same time.
  void postpone_many(const std::string& tenant, int count, instant until) {
    for (int i = 0; i < count; ++i) {
      start(tenant + std::to_string(i), tenant);
      postpone(until - tree.now().ms - 1);
    }
  }
  void ring_at(instant time) {
    tree.set_time({time});
    ring();
  }
  std::string why_waiting(const std::string& key) {
    return decide([&](book& with) {
      return status_of_run(with, "j", load_outcome(with, "j", run_of_key(key)), {}).waiting;
    });
  }
  void check_nothing_is_left() {
    CHECK((trigger().active_count() == 0 && trigger().backlog.due_lanes == 0));
    CHECK(node_names("/tasks/eu/.sdk/data/backlog/j/index").empty());
  }

  const instant due = tree.now().ms + 3'600'000;
};

TEST_CASE("thousands of postponed runs delay no other tenant and no other job", "[postponed]") {
  postponing_job f;
  auto other = job("other", {task("a")});
  other.tasks[0].needs.labels = {"elsewhere"};
  other.schedule = "@every 1h";
  f.postpone_many("acme", 4'200, f.due);
  f.start("urgent", "beta");
  REQUIRE(f.postpone(f.due - f.tree.now().ms + 10).run == "k-urgent");
  f.decide([&](book& with) { define_job(with, other); });
  f.tree.set_time({f.due + 200});
  CHECK(f.decide([](book& with) { return due_timers(with, 100).size(); }) == 2);
  f.budget.accesses = 1'000;
  f.tick();
  CHECK(f.node_names("/tasks/eu/runs/other").size() == 1);
  CHECK_THAT(f.execute(5), Catch::VectorContains<std::string>("urgent"));
  for (const std::string key : {"x", "y", "z"}) {
    f.execute(3);
    f.start(key, "beta");
    CHECK_THAT(f.execute(5), Catch::VectorContains(key));
  }
}

TEST_CASE("a postponed run that is due goes ahead of its tenant's backlog", "[postponed]") {
  postponing_job f{1};
  f.start_many("r", 20);
  CHECK(f.postpone(0).run == "k-r0");
  CHECK(f.postpone(5'000).run == "k-r0");
  CHECK(f.execute(2) == run_keys{"r1", "r2"});
  CHECK_THAT(f.explain(), Catch::Contains("1 active run waiting for RetryLater") &&
                              Catch::Contains("the next is due at"));
  const auto executing = f.take();
  f.pass(5'000);
  f.ring();
  CHECK_THAT(f.why_waiting("r0"), Catch::Contains("its turn") && Catch::Contains("max_active"));
  CHECK_THAT(f.explain(), Catch::Contains("has been due since"));
  CHECK_FALSE(f.summary("r0").in_backlog);
  f.finish(executing);
  CHECK(f.execute(2) == run_keys{"r0", "r4"});
  CHECK(f.record({"j", "k-r0", "a"}).attempts.size() == 3);
}

TEST_CASE("postponed runs that no worker can take block no other run", "[postponed]") {
  postponing_job f{4};
  run_request unfit{"j", {}};
  std::size_t tasks = 1;
  const auto postpone_until = [&](instant until) { f.postpone(until - f.tree.now().ms - 1); };
  f.worker("w", 1, "slots: 1\nlabels: van");
  SECTION("because of their placement") {
    unfit.inputs.placement.labels = {"van"};
    f.start("later");
  }
  SECTION("because of the job's first task") {
    f.definition.tasks[0].needs.labels = {"van"};
    f.definition.tasks.push_back(task("b"));
    f.definition.tasks[1].upstream = {"a"};
    f.define();
    tasks = 2;
    f.start("later");
    f.execute(1);
  }
  postpone_until(f.due + 500);
  f.start_many("van", 9, unfit);
  for (int i = 0; i < 9; ++i)
    postpone_until(f.due + i);
  f.worker("w", 1, "slots: 1");
  f.ring_at(f.due + 10);
  f.assign();
  f.ring_at(f.due + 500);
  f.assign();
  CHECK(f.execute(9) == run_keys{"later"});
  CHECK(f.trigger().placed_count() == 2);
  f.worker("w", 1, "slots: 1\nlabels: van");
  f.assign();
  f.ring_at(f.due + 60'000);
  CHECK(f.execute(99).size() == 9 * tasks);
  f.check_nothing_is_left();
}

TEST_CASE("postponed runs lock no start out of a job without a backlog", "[postponed]") {
  postponing_job f{2, 0};
  f.postpone_many("acme", 10, f.due);
  f.ring_at(f.due);
  CHECK(f.trigger().placed_count() == 2);
  f.start("x", "beta");
  f.start("y", "beta");
  CHECK_THROWS_WITH(f.start("z", "beta"), Catch::Contains("max_active"));
  CHECK(f.execute(6) == run_keys{"acme0", "acme1", "acme2", "x", "acme3", "y"});
  CHECK(f.execute(99).size() == 6);
  f.check_nothing_is_left();
}

TEST_CASE("postponed runs count against the limit of a backlog", "[postponed]") {
  postponing_job f{1};
  f.common.counts.backlog = 3;
  f.postpone_many("r", 4, f.due);
  CHECK((f.trigger().backlog.postponed == 3 && f.trigger().placed_count() == 1));
  CHECK_THROWS_WITH(f.start("more"), Catch::Contains("3 runs in its backlog, which is the limit"));
  f.ring_at(f.due);
  CHECK(f.execute(9).size() == 4);
}

TEST_CASE("operators can change a postponed run", "[postponed]") {
  postponing_job f{1};
  f.postpone_many("r", 2, f.due);
  if (GENERATE(false, true)) {
    f.decide([](book& with) { pause_job(with, "j", true); });
    f.ring_at(f.due);
    CHECK_THAT(f.why_waiting("r0"), Catch::Contains("the job is paused"));
  }
  const task_name first{"j", "k-r0", "a"};
  run_keys expected{"r1"};
  SECTION("cancel") {
    f.decide([](book& with) { cancel_all(with, "j", "k-r0"); });
    CHECK(f.run("j", "k-r0").state == run_state::cancelled);
  }
  SECTION("delete") {
    f.decide([](book& with) { delete_run(with, "j", "k-r0"); });
  }
  SECTION("skip") {
    f.decide([&](book& with) { skip_task(with, first); });
  }
  SECTION("raise the priority") {
    f.decide([](book& with) { set_priority(with, {"j", "k-r1", "a"}, 9); });
    expected = {"r1", "r0"};
  }
  SECTION("pause and resume the task") {
    f.decide([&](book& with) { pause_task(with, first); });
    f.decide([&](book& with) { resume_task(with, first); });
    expected = {"r0", "r1"};
  }
  SECTION("redefine the job") {
    f.definition.overlap.policy = overlap_policy::queue;
    f.define();
    expected = {"r0", "r1"};
  }
  SECTION("start its key with `now`") {
    CHECK_FALSE(f.start({"j", {"r1"}, true}).begun);
    expected = {"r0", "r1"};
  }
  f.decide([](book& with) { pause_job(with, "j", false); });
  f.ring_at(f.due + 1'000);
  CHECK(f.execute(9) == expected);
  f.check_nothing_is_left();
}

TEST_CASE("a job with postponed runs can be deleted", "[postponed]") {
  postponing_job f;
  f.postpone_many("r", 30, f.due);
  f.put_node("/tasks/eu/.sdk/data/backlog/j/index/z", GENERATE(as<std::string>{}, "", "corrupt"));
  f.decide([](book& with) { delete_job(with, "j"); });
  while (f.decide([](book& with) { return delete_some(with, "j", 10); })) {
  }
  CHECK_FALSE(f.has_node("/tasks/eu/.sdk/data/backlog/j"));
  CHECK(f.node_names("/tasks/eu/timers").empty());
}

TEST_CASE("a postponed run keeps its SLA and its total timeout", "[postponed]") {
  postponing_job f;
  f.definition.tasks[0].promise = 2'000;
  f.definition.tasks[0].limits.schedule_to_close = 9'000;
  f.define();
  f.start("r");
  const auto name = f.postpone(1'000);
  f.decide([](book& with) { pause_job(with, "j", true); });
  f.pass(3'000);
  f.ring();
  CHECK((f.record(name).overdue && f.record(name).state == task_state::retry_wait));
  f.pass(6'000);
  f.ring();
  CHECK(f.record(name).why == reason::schedule_to_close_timeout);
  f.check_nothing_is_left();
}

TEST_CASE("postponed runs are listed and counted as active", "[postponed]") {
  postponing_job f;
  f.postpone_many("acme", 3, f.due);
  f.postpone_many("beta", 2, f.due + 5);
  run_query query;
  query.job = "j";
  query.state = run_state::active;
  query.newest_first = GENERATE(false, true);
  CHECK(f.decide([&](book& with) { return list_runs(with, query); }).runs.size() == 5);
  const auto status = f.status();
  CHECK((status.size() == 0 && status.postponed == 5 && status.postponed_due == f.due));
  CHECK(largest_tenants_text(status) == "largest tenants: acme (3), beta (2)");
  CHECK(f.decide([](book& with) { return list_postponed(with, "j", 9, "beta"); }).size() == 2);
  CHECK(f.decide([](book& with) { return list_postponed(with, "j", 4); }).size() == 4);
}

TEST_CASE("the keys of postponed runs keep their stored form", "[postponed]") {
  postponing_job f;
  f.postpone_many("later", 1, f.due + 1'000);
  f.postpone_many("due", 1, f.due);
  f.decide([](book& with) { pause_job(with, "j", true); });
  f.ring_at(f.due);
  const auto path = std::filesystem::path{__FILE__}.parent_path() / "frozen/backlog-index-2.bin";
  std::ifstream sample{path, std::ios::binary};
  const std::string expected{std::istreambuf_iterator<char>{sample}, {}};
  CHECK(f.node_data("/tasks/eu/.sdk/data/backlog/j/index/z") == expected);
}

TEST_CASE("a corrupt postponed run does not stop the others", "[postponed]") {
  postponing_job f;
  f.postpone_many("r", 2, f.due);
  const std::string path = "/tasks/eu/runs/j/k-r0";
  const auto record = f.node_data(path);
  f.put_node(path, "corrupt");
  f.common.aside = set_aside{std::set{path}};
  f.ring_at(f.due);
  CHECK(f.execute(9) == run_keys{"r1"});
  run_keys expected;
  SECTION("and continues when it is restored") {
    f.put_node(path, record);
    expected = {"r0"};
  }
  SECTION("and can be deleted") {
    f.decide([](book& with) { delete_run(with, "j", "k-r0"); });
  }
  f.common.aside = {};
  f.ring_at(f.due + 61'000);
  CHECK(f.execute(9) == expected);
  f.check_nothing_is_left();
}

TEST_CASE("without room, postponed runs continue, and no further run starts", "[postponed]") {
  postponing_job f;
  f.postpone_many("acme", 6, f.due);
  f.start_later("new", 60'000);
  f.tree.set_time({f.due + 100});
  scheduler_model::tree_with_quotas full{f.tree, "j", 0};
  f.transact([&](auto&) {
    book with{full, f.common, 1};
    tick(with, 10);
    commit_decision(with);
  });
  CHECK((f.trigger().placed_count() == 4 && f.summary("new").in_backlog));
}

}  // namespace
}  // namespace scheduler_tests::postponing
