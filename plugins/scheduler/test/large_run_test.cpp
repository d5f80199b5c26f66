/// Runs with more tasks than one decision may remove.

#include <catch2/catch.hpp>

#include <utility>

#include "begun.hpp"
#include "decisions/calls/explaining.hpp"
#include "decisions/tasks/successors.hpp"
#include "triggered.hpp"

using namespace scheduler;
using scheduler_tests::begun;
using scheduler_tests::triggered;

namespace {

/// A job with a run of 7,000 tasks, all over, and a small one after it.
struct large : triggered {
  large() {
    task_record done;
    done.state = task_state::succeeded;
    done.fence = 3;
    const std::string bytes{encode(done).view()};
    for (const auto& [run, tasks] : {std::pair{"k-1", 7'000U}, std::pair{"k-2", 1U}}) {
      run_record one{1, 0, 0, 0, run_state::succeeded, run_cause::request, tasks, tasks, 0, 0};
      one.ended = tree.now().ms;
      const auto path = std::string{"/tasks/eu/runs/j/"} + run;
      put_node(path, std::string{encode(one).view()});
      for (unsigned i = 0; i < tasks; ++i)
        put_node(path + "/a~" + std::to_string(i), bytes);
    }
    pass(1);
    tree.stats.max_accesses = 0;
  }
  /// One decision. True if there is more to do.
  bool compact_some() {
    auto reply = decide([&](book& with) { return compact(with, "j", with.now(), 4'000, place_); });
    place_ = std::move(reply.next);
    return reply.more;
  }
  void compact_all() {
    for (int decisions = 0; compact_some(); ++decisions)
      REQUIRE(decisions < 100);
  }

private:
  compact_place place_;
};

TEST_CASE("a run with thousands of tasks becomes history, and so do those after it", "[large]") {
  large f;
  REQUIRE(f.compact_some());
  // Half of it is no run that could be done again.
  CHECK_THROWS_AS(f.decide([](book& with) { return rerun(with, "j", "k-1"); }),
                  troupe::decision_refused);
  f.compact_all();
  CHECK(f.runs().empty());
  CHECK(f.node_names("/tasks/eu/history/j/" + day_of(f.tree.now().ms)).size() == 2);
  const auto outcome = f.decide([](book& with) { return find_outcome(with, "j", "k-1"); });
  CHECK(outcome.find(" tasks=7000") != std::string::npos);
  CHECK(f.trigger().fence == 3);
  CHECK(f.tree.stats.max_accesses < 15'000);
}

TEST_CASE("a job with such a run is deleted", "[large]") {
  large f;
  f.decide([](book& with) { delete_job(with, "j"); });
  f.compact_all();
  CHECK_FALSE(f.has_node("/tasks/eu/jobs/j"));
  CHECK_FALSE(f.has_node("/tasks/eu/runs/j"));
  CHECK(f.tree.stats.max_accesses < 15'000);
}

TEST_CASE("a result with more items than can be made tasks of is a failure", "[large]") {
  std::vector<task_definition> tasks{scheduler_tests::task("list")};
  for (const char* name : {"a", "b", "c"}) {
    tasks.push_back(scheduler_tests::task(name, {"list"}));
    tasks.back().each_of = "list";
    tasks.back().most_items = 1'000;
  }
  begun f{tasks};
  f.worker("w", 1);
  f.assign();
  std::size_t taken = most_made / 3;
  SECTION("because they are many") {}
  SECTION("because the run has many tasks") {
    f.decide([](book& with) {
      with.run("j", "k-1")->tasks = static_cast<std::uint32_t>(most_tasks_of_run) - 7;
    });
    taken = 2;
  }
  f.complete("list", {"w", 1, 1}, std::vector<std::string>(taken + 1, "x"));
  CHECK(f.why("list") == reason::fan_out_exceeded);
  CHECK(f.record(f.name("list"))
            .attempts.back()
            .error.ends_with("; the item limit is " + std::to_string(taken)));
}

TEST_CASE("a task that ends while its job is deleted keeps nothing of that back", "[large]") {
  auto each = scheduler_tests::task("each", {"list"});
  each.each_of = "list";
  begun f{{scheduler_tests::task("list"), each}};
  for (int i = 0; i < 999; ++i)
    f.put_node("/tasks/eu/runs/j/k-1/before-" + std::to_string(i), "");
  f.worker("w", 1);
  REQUIRE(f.assign().given_out == 1);
  f.decide([](book& with) { delete_job(with, "j"); });
  const auto delete_more = [&] {
    return f.decide([](book& with) { return delete_some(with, "j", 500); });
  };
  REQUIRE(delete_more());
  REQUIRE_FALSE(f.has_node("/tasks/eu/runs/j/k-1/each"));
  CHECK(f.complete("list", {"w", 1, 1}, {"x", "y"}) == hearing::accepted);
  while (delete_more())
    continue;
  CHECK_FALSE(f.has_node("/tasks/eu/jobs/j"));
}

}  // namespace
