/// Checks that only `max_active`, `backlog` and room limit a job's runs. `TROUPE_SEED` repeats one
/// history.

#include <catch2/catch.hpp>

#include "model/volume_history.hpp"
#include "world.hpp"

namespace scheduler_model {
namespace {

void check_volume(void (volume_history::*run)(), std::uint64_t count) {
  for (const auto seed : scheduler_tests::simulated::seeds_wanted(1, count)) {
    CAPTURE(seed);
    volume_history history{seed};
    CHECK_NOTHROW((history.*run)());
  }
}

TEST_CASE("a handler starts any number of runs of its own job", "[model][volume]") {
  check_volume(&volume_history::run_crawl, 12);
}

TEST_CASE("every failed run can be repaired while there is room", "[model][volume]") {
  check_volume(&volume_history::run_outage, 12);
}

TEST_CASE("one tenant's postponed runs delay no other tenant", "[model][volume]") {
  check_volume(&volume_history::run_postponements, 12);
}

TEST_CASE("each run of a list takes effect once, beside a full backlog", "[model][volume]") {
  check_volume(&volume_history::run_lists, 4);
}

TEST_CASE("the rules for many runs hold for 2000 histories", "[model][volume][long]") {
  check_volume(&volume_history::run_crawl, 2'000);
  check_volume(&volume_history::run_outage, 2'000);
  check_volume(&volume_history::run_postponements, 2'000);
  check_volume(&volume_history::run_lists, 200);  // Each has ten times as many runs.
}

}  // namespace
}  // namespace scheduler_model
