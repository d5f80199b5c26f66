/// Tasks of a job that are spread over zones.

#include <catch2/catch.hpp>

#include "begun.hpp"
#include "core/assignment/spreading.hpp"

using namespace scheduler;
using scheduler_tests::begun;
using scheduler_tests::task;

namespace {

/// A run of so many shards that are spread over zones.
struct parts : begun {
  explicit parts(std::uint32_t count) : begun(std::vector<task_definition>{spread(count)}) {}
  static task_definition spread(std::uint32_t count) {
    auto one = task("part");
    one.shards = count;
    one.needs.spread = "zone";
    return one;
  }
  std::size_t has(const std::string& id) { return node_names("/tasks/eu/inbox/" + id).size(); }
};

TEST_CASE("the zone of a worker is what its label ends with", "[spread]") {
  open_worker worker;
  worker.labels = {"gpu", "zone", "zone-eu-1", "zones-2"};
  CHECK(zone_of(worker, "zone") == "eu-1");
  CHECK(zone_of(worker, "rack").empty());
}

TEST_CASE("each zone gets the same number of tasks, batch after batch, whatever the load there",
          "[spread]") {
  parts f{6};
  f.worker("a1", 1, "slots: 9\nlabels: zone-a");
  f.worker("a2", 2, "slots: 9\nlabels: zone-a");
  f.worker("b", 3, "slots: 9\nlabels: zone-b\nload: 100");
  f.worker("c", 4, "slots: 9\nlabels: gpu, zone-c");
  CHECK(f.assign(2).given_out == 2);
  CHECK(f.assign(1).given_out == 1);
  CHECK(f.assign().given_out == 3);
  CHECK(f.has("a1") == 1);
  CHECK(f.has("a2") == 1);
  CHECK(f.has("b") == 2);
  CHECK(f.has("c") == 2);
  for (const auto& entry : f.node_names("/tasks/eu/inbox/b"))
    CHECK(f.complete(task_of(entry)->task, {"b", 1, 1}) == hearing::accepted);
  CHECK(f.decide([](book& with) { return with.holding("b")->spread; }).empty());
  CHECK(f.decide([](book& with) { return with.holding("c")->spread; }).size() == 1);
}

TEST_CASE("what does not fit into its zone goes elsewhere", "[spread]") {
  parts f{4};
  f.worker("a", 1, "slots: 9\nlabels: zone-a");
  f.worker("b", 2, "slots: 1\nlabels: zone-b");
  CHECK(f.assign().given_out == 4);
  CHECK(f.has("a") == 3);
  CHECK(f.has("b") == 1);
}

}  // namespace
