/// Checks the rules of workers and backlogs in random histories of a fleet. `TROUPE_SEED` repeats
/// one.

#include <catch2/catch.hpp>

#include "model/backlog_history.hpp"
#include "model/fleet_history.hpp"
#include "model/parcel_history.hpp"
#include "world.hpp"

namespace scheduler_model {
namespace {

void check_fleets(fleet_history::guarantee checked, std::uint64_t count) {
  handler_effects all;
  const auto seeds = scheduler_tests::simulated::seeds_wanted(1, count);
  for (const auto seed : seeds) {
    CAPTURE(seed);
    fleet_history history{seed, checked};
    CHECK_NOTHROW(history.run());
    all.hangs += history.effects.hangs;
    all.late_outcomes += history.effects.late_outcomes;
    all.assigned_by_starts += history.effects.assigned_by_starts;
    all.returned_tasks += history.effects.returned_tasks;
  }
  if (seeds.size() < count) return;
  CHECK(all.hangs > 0);
  CHECK(all.late_outcomes > 0);
  CHECK(all.returned_tasks > 0);
  CHECK(all.assigned_by_starts > 0);
}

void check_mixed_work(std::uint64_t count) {
  std::size_t postponed = 0, archived = 0;
  const auto seeds = scheduler_tests::simulated::seeds_wanted(1, count);
  for (const auto seed : seeds) {
    CAPTURE(seed);
    backlog_history history{seed};
    CHECK_NOTHROW(history.run_mixed_work());
    postponed += history.effects.postponed;
    archived += history.archived_runs;
  }
  if (seeds.size() < count) return;
  CHECK(postponed > 0);
  CHECK(archived > 0);
}

void check_latecomers(std::uint64_t count) {
  for (const auto seed : scheduler_tests::simulated::seeds_wanted(1, count)) {
    CAPTURE(seed);
    CHECK_NOTHROW(backlog_history{seed}.run_latecomers());
  }
}

void check_dispatch(dispatch_history& history, const std::function<void()>& scenario) {
  try {
    scenario();
    SUCCEED();
  } catch (const std::exception& error) {
    FAIL_CHECK(history.trace << "=> " << error.what());
  }
}

void check_parcels(std::uint64_t count) {
  std::size_t contested = 0;
  const auto seeds = scheduler_tests::simulated::seeds_wanted(1, count);
  for (const auto seed : seeds) {
    CAPTURE(seed);
    dispatch_history history{level_plan::of_seed(seed, 300)};
    check_dispatch(history, [&] { parcel_history{history, seed}.run(); });
    contested += history.model.contested_starts;
  }
  if (seeds.size() >= count) CHECK(contested > 10 * count);
}

TEST_CASE("dispatch agrees with its model in random histories", "[model][dispatch]") {
  check_parcels(16);
}

TEST_CASE("dispatch agrees with its model for 2000 seeds", "[model][dispatch][long]") {
  check_parcels(2'000);
}

TEST_CASE("a free slot takes the run that the rules of dispatch name", "[model][dispatch]") {
  using namespace scenarios;
  for (const auto scenario :
       {urgent_run_behind_two_backlogs, regional_backlogs, equal_costs_and_a_busy_worker,
        one_list_for_one_slot, expensive_run_behind_a_cheap_backlog}) {
    for (const auto levels : {level_plan::lowest(), level_plan{}}) {
      dispatch_history history{levels};
      check_dispatch(history, [&] { scenario(history); });
    }
  }
  dispatch_history history{level_plan{}};  // A placement needs level 9.
  check_dispatch(history, [&] { patient_runs_behind_late_ones(history); });
}

TEST_CASE("a backlog loses, repeats and strands no run, and starts none early",
          "[model][fleet][backlog]") {
  check_mixed_work(12);
}

TEST_CASE("an urgent run or another tenant's only run is among the next three to start",
          "[model][fleet][backlog]") {
  check_latecomers(12);
}

TEST_CASE("the backlog's guarantees hold for 2000 fleets", "[model][fleet][backlog][long]") {
  check_mixed_work(2'000);
  check_latecomers(2'000);
}

TEST_CASE("hung handlers and outages strand no task, and discard no finished work",
          "[model][fleet]") {
  check_fleets(fleet_history::guarantee::no_task_is_stranded, 12);
}

TEST_CASE("a long backlog neither starves nor delays urgent tasks", "[model][fleet]") {
  check_fleets(fleet_history::guarantee::priorities_and_waiting_take_turns, 12);
}

TEST_CASE("the workers' rules hold for 300 fleets", "[model][fleet][long]") {
  check_fleets(fleet_history::guarantee::no_task_is_stranded, 300);
  check_fleets(fleet_history::guarantee::priorities_and_waiting_take_turns, 300);
}

}  // namespace
}  // namespace scheduler_model
