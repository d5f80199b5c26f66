/// What is within the limits, and more than one decision may do, is done by several.

#include <catch2/catch.hpp>

#include "begun.hpp"
#include "decisions/nodes/ready_index.hpp"
#include "decisions/runs/admitting.hpp"
#include "decisions/work.hpp"
#include "triggered.hpp"

using namespace scheduler;
using scheduler_tests::begun;
using scheduler_tests::desk;
using scheduler_tests::job;
using scheduler_tests::task;
using scheduler_tests::triggered;

namespace {

/// Lets the timers come up that are due at once, until none is left.
void go_on(desk& f) {
  for (int decisions = 0; f.pass(100), f.tick() > 0; ++decisions)
    REQUIRE(decisions < 50);
}

TEST_CASE("events with large parameters begin their runs, some at a time", "[large]") {
  triggered f;
  for (int i = 0; i < 70; ++i)
    f.put_node("/tasks/eu/events/j/e" + std::to_string(i), std::string(most_parameters, 'x'));
  f.decide([](book& with) { fire(with, "j"); });
  go_on(f);
  CHECK(f.runs().size() == 70);
  CHECK(f.parameters_of("j", "k-e69").size() == most_parameters);
}

TEST_CASE("a job is named also if only writing its records is too much", "[aside]") {
  triggered f;
  f.put_node("/tasks/eu/events/j/e", std::string(most_parameters, 'x'));
  f.budget.bytes = most_parameters;
  work alone;
  SECTION("for its timer") {
    f.pass(scheduler_tests::minute);
    alone.time = true;
    alone.timers = 1;
  }
  SECTION("for its events") { alone.fire = {"j"}; }
  try {
    f.decide([&](book& with) { return do_work(with, alone); });
    FAIL("done");
  } catch (const troupe::decision_over_budget& why) {
    CHECK(scope_of(f.common.paths, why.about().path) == "/tasks/eu/jobs/j");
  }
}

TEST_CASE("a task ends although its successor is of one kind too many", "[large]") {
  begun f{{task("a"), task("b", {"a"})}};
  f.worker("w", 1, "slots: 1");
  REQUIRE(f.assign().given_out == 1);
  for (std::size_t i = 0; i < most_classes; ++i)
    f.put_node("/tasks/eu/ready/other." + std::to_string(i), "");
  CHECK(f.complete("a", {"w", 1, 1}) == hearing::accepted);
  CHECK(f.state("b") == task_state::ready);
  CHECK(f.decide([](book& with) { return request_run(with, {"j", {"2"}}).begun; }));
  f.pass(5'000);
  f.tick();
  CHECK(f.node_names("/tasks/eu/ready").size() == most_classes);

  for (const auto& other : f.node_names("/tasks/eu/ready"))
    f.decide([&](book& with) { with.tree().remove("/tasks/eu/ready/" + other, 0); });
  f.pass(60'000);
  f.tick();
  f.worker("v", 2);
  CHECK(f.assign().given_out == 2);
  CHECK(f.state("b") == task_state::assigned);
}

/// A run with tasks e0, e1, ... for each of the items of l0, l1, ..., that all wait for `gate`.
struct gated : begun {
  static constexpr int groups = 4;
  static std::vector<task_definition> tasks() {
    std::vector<task_definition> all{task("gate")};
    all[0].retry.most_attempts = 1;
    for (int i = 0; i < groups; ++i) {
      const auto list = "l" + std::to_string(i);
      all.push_back(task(list));
      all.push_back(task("e" + std::to_string(i), {list, "gate"}));
      all.back().each_of = list;
      all.back().most_items = 1'000;
    }
    return all;
  }
  explicit gated(const std::vector<std::string>& items) : begun(tasks()) {
    worker("w", 1, "slots: 5");
    assign();
    for (int i = 0; i < groups; ++i)
      complete("l" + std::to_string(i), {"w", 1, 1}, items);
  }
  std::size_t that_are(task_state wanted) {
    std::size_t found = 0;
    for (const auto& one : node_names("/tasks/eu/runs/j/k-1"))
      found += state(one) == wanted ? 1 : 0;
    return found;
  }
};

TEST_CASE("the items of several results go, or are skipped, when one task ends", "[large]") {
  using shape = std::pair<std::size_t, std::size_t>;
  const auto [items, bytes] = GENERATE(shape{1'000, 1}, shape{600, most_item});
  gated f{std::vector<std::string>(items, std::string(bytes, 'x'))};
  SECTION("they go") {
    CHECK(f.complete("gate", {"w", 1, 1}) == hearing::accepted);
    go_on(f);
    CHECK(f.that_are(task_state::ready) == gated::groups * items);
  }
  SECTION("they are skipped") {
    CHECK(f.fail("gate", {"w", 1, 1}) == hearing::accepted);
    go_on(f);
    CHECK(f.end() == run_state::failed);
  }
  CHECK(f.node_names("/tasks/eu/timers").empty());
}

TEST_CASE("what people do to items that have yet to go counts once", "[large]") {
  gated f{std::vector<std::string>(600, "x")};
  f.complete("gate", {"w", 1, 1});
  REQUIRE(f.state("e1~599") == task_state::blocked);  // of one that has begun to go
  f.decide([&](book& with) {
    skip_task(with, f.name("e1~599"));
    skip_task(with, f.name("e2~0"));
    cancel_task(with, f.name("e3"));
  });
  go_on(f);
  CHECK(f.record(f.name("e1")).upstream == upstream_counts{600, 0, 0, 1});
  CHECK(f.record(f.name("e2")).upstream == upstream_counts{600, 0, 0, 1});
  CHECK(f.that_are(task_state::ready) == 3 * 600 - 2);
  CHECK(f.that_are(task_state::skipped) == 600 + 2);
}

TEST_CASE("items count for each task that is made of them, also by their bytes", "[large]") {
  std::vector<task_definition> tasks{task("list")};
  for (const char* name : {"a", "b", "c", "d", "e"}) {
    tasks.push_back(task(name, {"list"}));
    tasks.back().each_of = "list";
    tasks.back().most_items = 1'000;
  }
  begun f{tasks};
  f.worker("w", 1);
  f.assign();
  const auto give = [&](std::size_t items) {
    f.complete("list", {"w", 1, 1}, std::vector<std::string>(items, std::string(most_item, 'x')));
    go_on(f);
  };
  SECTION("as many as can be written") {
    give(153);
    CHECK(f.state("e~152") == task_state::ready);
  }
  SECTION("more are a failure") {
    give(210);
    CHECK(f.why("list") == reason::fan_out_exceeded);
  }
}

TEST_CASE("several large runs are replaced, one after the other", "[large]") {
  triggered f;
  auto what = job("j", {task("s")});
  what.schedule = "* * * * *";
  what.overlap = {overlap_policy::replace, 100, 0};
  std::size_t runs = 6;
  SECTION("with many tasks") { what.tasks[0].shards = 900; }
  SECTION("whose workers are told much") {
    what.tasks[0].payload = std::string(most_payload, 'x');
    f.worker("w", 1, "slots: 100");
    runs = 70;
  }
  f.define(what);
  for (std::size_t i = 0; i < runs; ++i) {
    f.decide([&](book& with) { request_run(with, {"j", {std::to_string(i)}, true}); });
    f.assign();
  }
  const auto last = "k-" + std::to_string(runs - 1);
  f.pass(scheduler_tests::minute);
  f.tick();
  CHECK_FALSE(f.run("j", last).withdrawn);
  CHECK(f.runs().size() == runs);
  go_on(f);
  CHECK(f.run("j", last).withdrawn);
  CHECK(f.runs().size() == runs + 1);
}

TEST_CASE("what begins no run replaces none", "[trigger]") {
  triggered f{{overlap_policy::replace, 100, 0}};
  const auto event = [&](const std::string& key, const std::string& parameters = "") {
    f.put_node("/tasks/eu/events/j/" + key, parameters);
    f.decide([](book& with) { fire(with, "j"); });
  };
  event("over");
  event("x");
  SECTION("the same event again") { event("x"); }
  SECTION("that of a run that is over") { event("over"); }
  SECTION("one that is too large") { event("y", std::string(most_parameters + 1, 'x')); }
  SECTION("a run to follow that is there") {
    f.decide([](book& with) {
      with.trigger("j")->following = {"k-x"};
      fire(with, "j");
    });
  }
  SECTION("an instant that has its run") {
    const auto instant = run_of(1'000'001 * scheduler_tests::minute);
    f.put_node("/tasks/eu/runs/j/" + instant, f.node_data("/tasks/eu/runs/j/k-over"));
    f.pass(scheduler_tests::minute);
    f.tick();
  }
  CHECK(f.run("j", "k-x").state == run_state::active);
  CHECK(f.node_names("/tasks/eu/events/j").empty());
}

}  // namespace
