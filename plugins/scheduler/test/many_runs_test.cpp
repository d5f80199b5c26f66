/// Jobs with thousands of active runs, and the priority of a run.

#include <catch2/catch.hpp>

#include <string>
#include <utility>
#include <vector>

#include "decisions/nodes/active_runs.hpp"
#include "triggered.hpp"

namespace scheduler_tests {
namespace {

struct crowded_job : triggered {
  explicit crowded_job(overlap_policy policy) : triggered({policy, max_active_limit, 1}) {}
  void start(int key, std::int32_t priority = no_priority) {
    decide([&](book& with) {
      request_run(with, {"j", {.key = std::to_string(key), .priority = priority}});
    });
  }
  /// Starts the runs from k-3000 down to k-1.
  void fill() {
    for (int key = max_active_limit; key > 0;) {
      decide([&](book& with) {
        for (int i = 0; i < 250; ++i)
          request_run(with, {"j", {std::to_string(key--)}});
      });
    }
  }
  void redefine(overlap_rules rules) {
    auto changed = decide([](book& with) { return newest_definition(with, "j"); });
    changed.overlap = rules;
    define(changed);
  }
  void run_timers() {
    for (int i = 0; i < 60; ++i) {
      pass(100);
      tick();
    }
  }
};

TEST_CASE("a start beside 3,000 active runs reads and writes little", "[many_runs]") {
  crowded_job f{GENERATE(overlap_policy::allow, overlap_policy::queue)};
  f.fill();
  CHECK_THROWS_WITH(f.start(0), Catch::Contains("limit of 3000 active runs"));
  std::size_t accesses = 0;
  CHECK(f.decide([&](book& with) { return newest_runs(with, "j", 10, accesses); }).size() == 10);
  f.decide([](book& with) { cancel_all(with, "j", "k-7"); });
  // The run gets an entry in at most three lists, which each rewrite one chunk.
  const auto whole = std::exchange(f.budget, {100, 2'048 + 3 * packed_index::max_chunk_bytes});
  f.start(0);
  f.budget = whole;
  CHECK(f.trigger().active_count() == max_active_limit);
  f.decide([](book& with) { delete_job(with, "j"); });
  while (f.decide([](book& with) { return delete_some(with, "j", 500); })) {
  }
  CHECK(f.node_names("/tasks/eu/triggers").empty());
}

TEST_CASE("waiting runs keep their order while max_active changes", "[many_runs]") {
  crowded_job f{overlap_policy::forbid};
  for (int key = 9; key > 0; --key) {
    f.redefine({overlap_policy::forbid, key % 3 == 1 ? 100U : 101U, 1});
    f.pass(1);
    f.start(key);
  }
  for (int key = 9; key > 0; --key) {
    REQUIRE(f.trigger().active_count() == static_cast<std::size_t>(key));
    f.work();
    REQUIRE(f.run("j", "k-" + std::to_string(key)).state == run_state::succeeded);
  }
}

TEST_CASE("a new policy releases or replaces 3,000 runs", "[many_runs]") {
  crowded_job f{overlap_policy::queue};
  f.fill();
  f.redefine({overlap_policy::allow, max_active_limit, 1});
  f.run_timers();
  REQUIRE(f.trigger().indexed_executing == max_active_limit);
  f.redefine({overlap_policy::replace, 100, 1});
  f.pass(minute);
  f.run_timers();
  CHECK(f.decide([](book& with) { return active_runs(with, "j"); }) ==
        std::vector{run_of(1'000'001 * minute)});
}

TEST_CASE("a backfill has at most 100 runs at a time", "[many_runs]") {
  crowded_job f{overlap_policy::allow};
  const auto begin_backfill = [&](std::uint32_t runs) {
    f.decide([&](book& with) { backfill(with, "j", with.now() - 200 * minute, with.now(), runs); });
  };
  CHECK_THROWS_WITH(begin_backfill(101), Catch::Contains("at most 100 runs"));
  begin_backfill(100);
  f.run_timers();
  CHECK(f.trigger().active_count() == 100);
}

TEST_CASE("a run's priority replaces that of its tasks and their shards", "[many_runs]") {
  crowded_job f{overlap_policy::allow};
  auto sharded = task("a");
  sharded.priority = 4;
  sharded.shards = 1;
  f.define(job("j", {sharded}));
  f.start(1, 0);
  f.start(2);
  f.start(3, 9);
  CHECK_THROWS_WITH(f.start(4, 10), Catch::Contains("write 0 (lowest) to 9"));
  f.worker("w", 1, "slots: 1");
  for (const auto* next : {"k-3", "k-2", "k-1"}) {
    f.work();
    REQUIRE(f.run("j", next).state == run_state::succeeded);
  }
}

}  // namespace
}  // namespace scheduler_tests
