/// Old and urgent tasks take turns at scarce slots, and tasks take turns at idle workers.
#include <catch2/catch.hpp>

#include <algorithm>

#include "fed_desk.hpp"

namespace scheduler_tests::taking_turns {
namespace {

using namespace scheduler;

struct depot : fed_desk {
  void define(const std::string& name, const demand& needs = {}) {
    auto definition = job(name, {task("t")});
    definition.tasks.front().needs = needs;
    change([&](book& with) { define_job(with, definition); });
  }
  void add_worker(const std::string& name, const std::string& settings) {
    worker(name, ++last_number, settings);
    feed = {};
    wake();
  }
  void submit(const std::string& name, int count, std::int32_t priority) {
    for (; count > 0; --count) {
      change([&](book& with) {
        request_run(with, {name, {.key = std::to_string(++last_number), .priority = priority}});
      });
    }
  }
  /// Completes the worker's tasks, and returns their priorities, from the lowest.
  std::string finish(const std::string& worker) {
    run_due_batches();
    std::string priorities;
    for (const auto& entry : node_names(common.paths.inbox(worker))) {
      const auto name = task_of(entry).value();
      const auto task = record(name);
      priorities += std::to_string(task.priority);
      change([&](book& with) { complete(with, name, {worker, task.attempt, task.fence}, "", {}); });
    }
    std::ranges::sort(priorities);
    return priorities;
  }

  std::uint64_t last_number = 0;
};

TEST_CASE("tasks that are ahead only through waiting get every second start", "[match]") {
  const bool has_elections = GENERATE(false, true);
  const auto urgent_job = GENERATE(as<std::string>{}, "old", "urgent");
  depot f;
  f.define("old");
  f.define("urgent");
  f.submit("old", 60, 0);
  f.pass(600'000);
  f.submit(urgent_job, 3, 9);
  f.add_worker("w", "slots: 1");
  std::string starts;
  for (int i = 0; i < 8; ++i) {
    if (has_elections) f.feed = {};
    starts += f.finish("w");
  }
  CHECK(starts == "09090900");
}

TEST_CASE("old and urgent tasks share the slots of one batch", "[match]") {
  depot f;
  f.define("j");
  f.submit("j", 20, 0);
  f.pass(600'000);
  f.submit("j", 20, 9);
  f.add_worker("w", "slots: 3");
  CHECK(f.finish("w") == "009");
  CHECK(f.finish("w") == "099");
}

TEST_CASE("tasks that wait for different workers keep their own turns", "[match]") {
  depot f;
  for (const std::string name : {"north", "south"}) {
    demand needs;
    needs.labels = {name};
    f.define(name, needs);
    f.submit(name, 10, 0);
  }
  f.pass(600'000);
  for (const std::string name : {"north", "south"}) {
    f.submit(name, 10, 9);
    f.add_worker(name, "slots: 1\nlabels: " + name);
    f.run_due_batches();
  }
  std::string north, south;
  for (int i = 0; i < 6; ++i) {
    north += f.finish("north");
    south += f.finish("south");
  }
  CHECK(north == "090909");
  CHECK(south == "090909");
}

TEST_CASE("tasks take turns among equally loaded workers", "[match]") {
  const auto centres = GENERATE(3, 6);
  demand needs;
  SECTION("without demands") {}
  SECTION("with a label") { needs.labels = {"centre"}; }
  SECTION("with a resource") { needs.needs = {{"vans", 1}}; }
  SECTION("spread over zones") { needs.spread = "zone"; }
  SECTION("with equal costs") {
    for (int i = 0; i < centres; ++i)
      needs.costs["c" + std::to_string(i)] = 5;
  }
  depot f;
  f.define("deliver", needs);
  for (int i = 0; i < centres; ++i) {
    const auto number = std::to_string(i);
    f.add_worker("c" + number, "slots: 4\nresource-vans: 2\nlabels: centre,zone-" + number);
  }
  f.add_worker("loaded", "slots: 4\nresource-vans: 2\nlabels: centre,zone-0\nload: 1");
  std::map<std::string, int> parcels;
  for (int parcel = 0; parcel < 30; ++parcel) {
    if (parcel % 7 == 0) f.feed = {};  // A new leader continues the turns.
    f.submit("deliver", 1, 0);
    for (const auto& worker : f.node_names(f.common.paths.folder("workers")))
      if (!f.finish(worker).empty()) ++parcels[worker];
  }
  for (int i = 0; i < centres; ++i)
    CHECK(parcels["c" + std::to_string(i)] == 30 / centres);
}

}  // namespace
}  // namespace scheduler_tests::taking_turns
