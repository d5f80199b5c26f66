/// Waiting runs compete for slots: across jobs, by cost, with a placement, and under
/// `tenant_limit`.

#include <catch2/catch.hpp>

#include <string>

#include "backlog_desk.hpp"
#include "decisions/nodes/backlog_orders.hpp"
#include "decisions/runs/backlog_offers.hpp"
#include "decisions/work.hpp"
#include "decisions/workers/preempting.hpp"

namespace scheduler_tests::one_choice {
namespace {

using run_keys = backlog_desk::run_keys;
using Catch::Contains;

struct dispatch_desk : backlog_desk {
  using backlog_desk::backlog_desk;

  void start_in(const std::string& name, const std::string& prefix, int count, run_inputs inputs) {
    pass(1);
    decide([&](book& with) {
      for (int i = 0; i < count; ++i) {
        inputs.key = prefix + std::to_string(i);
        request_run(with, {name, inputs});
      }
    });
  }
  /// Returns the keys of the worker's runs, in the order of their names.
  run_keys keys_at(const std::string& id) {
    run_keys keys;
    for (const auto& entry : node_names("/tasks/eu/inbox/" + id))
      keys.push_back(task_of(entry)->run.substr(2));
    return keys;
  }
  void finish_at(const std::string& id) {
    for (const auto& entry : node_names("/tasks/eu/inbox/" + id)) {
      const auto name = *task_of(entry);
      auto by = claim_of(name);
      by.worker = id;
      decide([&](book& with) { complete(with, name, by, "", {}); });
    }
  }
};

TEST_CASE("an urgent run passes the backlog of another job", "[choice]") {
  dispatch_desk f;
  f.tree.ensemble_level = {GENERATE(troupe::min_level, troupe::feature_level::v0_9)};
  f.definition.name = "other";
  f.define();
  f.start_in("other", "usual", 40, {.priority = 5});
  f.start_in("j", "low", 10, {});
  f.start("urgent", "", 9);
  CHECK(f.execute(2) == run_keys{"urgent", "usual0"});
}

TEST_CASE("an old burst delays no other job", "[choice]") {
  dispatch_desk f;
  f.definition.name = "other";
  f.define();
  f.start_in("other", "old", 20, {});
  f.pass(3'600'000);
  f.execute(2);
  f.start_in("j", "new", 3, {});
  CHECK(f.execute(5) == run_keys{"old2", "new0", "new1", "old3", "new2"});
}

TEST_CASE("the runs of one call start in their order", "[choice]") {
  dispatch_desk f{100, GENERATE(0U, 100U)};
  f.start_in("j", "", 12, {});
  run_keys expected;
  for (int i = 0; i < 12; ++i)
    expected.push_back(std::to_string(i));
  CHECK(f.execute(12) == expected);
  CHECK(f.node_names("/tasks/eu/ready").empty());
}

TEST_CASE("a worker takes the cheapest work, until other work has waited longer", "[choice]") {
  dispatch_desk f;
  f.start_in("j", "north", 9, {.placement = {.costs = {{"north", 0}, {"w", 5}}}});
  f.start_in("j", "own", 9, {.placement = {.costs = {{"north", 5}, {"w", 0}}}});
  CHECK(f.execute(2) == run_keys{"own0", "own1"});
  f.pass(f.common.growth.period);
  CHECK(f.execute(4) == run_keys{"own2", "north0", "own3", "own4"});
}

TEST_CASE("equal costs go by load", "[choice]") {
  dispatch_desk f;
  f.worker("a", 1, "slots: 12\nlabels: van\nload: 50");
  f.worker("b", 2, "slots: 12\nlabels: van");
  f.worker("c", 3, "slots: 12\nlabels: van");
  f.start_in("j", "r", 12, {.placement = {.costs = {{"van", 1}}}});
  f.assign();
  CHECK((f.keys_at("b").size() == 6 && f.keys_at("c").size() == 6));
}

TEST_CASE("a run waits for its cheapest worker as long as its patience lasts", "[choice]") {
  dispatch_desk f{GENERATE(2U, 100U), GENERATE(0U, 100U)};
  const run_placement placement{.costs = {{"north", 0}, {"w", 5}}, .patience = 5'000};
  f.start_in("j", "patient", 1, {.placement = placement});
  f.start("plain");
  CHECK(f.execute(9) == run_keys{"plain"});
  CHECK(f.summary("patient0").placement == placement);
  f.pass(4'000);
  f.ring();
  CHECK(f.execute(9).empty());
  f.pass(1'000);
  f.ring();
  CHECK(f.execute(9) == run_keys{"patient0"});
}

TEST_CASE("runs that no worker can take block nothing, and have at most 32 placements") {
  dispatch_desk f{1};
  for (std::size_t i = 0; i < max_placements; ++i) {
    const auto label = "van" + std::to_string(i);
    f.start_in("j", label + "-", i == 9 ? 3 : 2, {.placement = {.labels = {label}}});
  }
  CHECK_THROWS_WITH(f.start_in("j", "more", 1, {.placement = {.labels = {"bike"}}}),
                    Contains("job \"j\" has 32 different placements") &&
                        Contains("(3 runs with label=van9, 2 runs with label=van") &&
                        Contains(" more placements); use one of them"));
  f.start("plain");
  CHECK(f.execute(9) == run_keys{"plain"});
  f.worker("w", 1, "slots: 1\nlabels: van7");
  CHECK(f.execute(9) == run_keys{"van7-0", "van7-1"});
  CHECK_NOTHROW(f.start_in("j", "more", 1, {.placement = {.labels = {"bike"}}}));
  f.decide([](book& with) { delete_job(with, "j"); });
  CHECK(f.node_names("/tasks/eu/ready").empty());
}

TEST_CASE("tenant_limit holds one tenant's runs, and no other's", "[choice]") {
  dispatch_desk f;
  f.start("early", "acme");
  const auto set_limit = [&](std::uint32_t limit) {
    f.definition.overlap.tenant_limit = limit;
    f.define();
    f.assign();
  };
  set_limit(2);
  f.start_in("j", "a", 6, {.tenant = "acme"});
  f.start_in("j", "b", 1, {.tenant = "beta"});
  f.worker("w", 1, "slots: 10");
  f.assign();
  CHECK(f.keys_at("w") == run_keys{"a0", "b0", "early"});
  CHECK_THAT(f.summary("a1").waiting, Contains("tenant_limit"));
  f.finish_at("w");
  f.assign();
  CHECK(f.keys_at("w") == run_keys{"a1", "a2"});
  set_limit(3);
  CHECK(f.keys_at("w").size() == 3);
  set_limit(0);
  CHECK(f.keys_at("w").size() == 5);
  CHECK(f.node_names("/tasks/eu/.sdk/data/backlog/j/index").empty());
}

TEST_CASE("the job's timer returns the lanes that a new tenant_limit has no budget for") {
  constexpr std::size_t tenants = 150;
  dispatch_desk f{1'000};
  f.definition.overlap.tenant_limit = 1;
  f.define();
  for (std::size_t i = 0; i < tenants; ++i) {
    const auto tenant = "t" + std::to_string(i);
    f.start(run_request{"j", {.key = tenant + "-active", .tenant = tenant}, true});
    f.start(tenant + "-waiting", tenant);
  }
  const auto parked = [&] {
    return f.decide([](book& with) {
      return index_of_backlog(with, "j").scan<backlog_keys::parked_lane>(1'000).size();
    });
  };
  REQUIRE(parked() == tenants);
  f.definition.overlap.tenant_limit = GENERATE(0U, 2U);
  f.define();
  CHECK(parked() == tenants - work_budget::share(work_kind::backlog_move));
  f.ring();
  CHECK(parked() == 0);
  CHECK(f.execute(1'000).size() == 2 * tenants);
  CHECK(f.node_names("/tasks/eu/.sdk/data/backlog/j/index").empty());
}

TEST_CASE("start_timeout counts from when a run heads its lane", "[choice]") {
  dispatch_desk f;
  f.definition.tasks[0].limits.schedule_to_start = 2'000;
  f.define();
  f.start_in("j", "r", 2, {.placement = {.labels = {"van"}}});
  for (const std::string key : {"r0", "r1"}) {
    f.pass(1'500);
    f.ring();
    CHECK(f.summary(key).in_backlog);
    f.pass(500);
    f.ring();
    f.ring();
    CHECK(f.record({"j", "k-" + key, "a"}).why == reason::schedule_to_start_timeout);
  }
}

TEST_CASE("an urgent run in the backlog displaces a task", "[choice]") {
  dispatch_desk f;
  f.start_many("r", 3);
  f.take();
  f.start("urgent", "", 9);
  f.assign();
  CHECK(f.decide([](book& with) { return preempt(with, {}); }) == 1);
  CHECK(f.keys_at("w") == run_keys{"urgent"});
}

TEST_CASE("a new leader offers the line that a leader of 0.8.0 has left", "[choice]") {
  dispatch_desk f;
  f.tree.ensemble_level = {troupe::min_level};
  f.start("first");
  f.start("second");
  REQUIRE(f.execute(1) == run_keys{"first"});
  f.decide([](book& with) { withdraw_offers(with, "j"); });
  REQUIRE(f.execute(1).empty());
  const run_keys jobs{"j"};
  REQUIRE(f.decide([&](book& with) { return zones_of(with, jobs).to_fire; }) == jobs);
  f.decide([](book& with) { fire(with, "j"); });
  CHECK(f.execute(1) == run_keys{"second"});
}

TEST_CASE("invalid placements, and those below level 9, are refused", "[choice]") {
  dispatch_desk f;
  const auto start = [&](const run_placement& placement) {
    f.start_in("j", "r", 1, {.placement = placement});
  };
  CHECK_THROWS_WITH(start({.labels = {"a b"}}), Contains("invalid label"));
  CHECK_THROWS_WITH(start({.costs = {{"a", -1}}}), Contains("out of range"));
  CHECK_THROWS_WITH(start({.patience = 1}), Contains("without costs"));
  f.tree.ensemble_level = {troupe::min_level};
  CHECK_THROWS_WITH(start({.labels = {"van"}}), Contains("labels, costs or patience"));
  f.definition.overlap.tenant_limit = 1;
  CHECK_THROWS_WITH(f.define(), Contains("tenant_limit") && Contains("level"));
}

}  // namespace
}  // namespace scheduler_tests::one_choice
