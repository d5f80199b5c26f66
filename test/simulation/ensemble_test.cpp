#include <catch2/catch.hpp>

#include <algorithm>

#include <kj/common.h>

#include "test/simulation/ensemble_world.hpp"
#include "test/simulation/world.hpp"

using namespace troupe;

namespace {

constexpr int steps = 14;

/// Seeds that have found something, once. They run always, before the others.
constexpr std::uint64_t kept_seeds[] = {
    2,        4,        11,       12,       19,        28,        40,       50,       118,
    153,      191,      207,      228,      396,       2176,      5000,     5076,     5853,
    10091,    10891,    13844,    10001029, 10002400,  10002717,  10005805, 10008777, 10011184,
    10011226, 10012345, 60005779, 70001138, 120002071, 120010658, 140009991, 502990};

}  // namespace

TEST_CASE("simulation: ensembles serve their clients, whatever happens to them") {
  test::run_totals totals;
  const auto at_the_end = kj::defer([&] { totals.print("ensembles"); });
  test::for_each_seed(
      150,
      [&](std::uint64_t seed) {
        auto options = test::options_of_seed(seed);
        // A kept seed must keep the run in which it found something.
        if ((seed % 8 == 2 || seed % 8 == 7) && std::ranges::count(kept_seeds, seed) == 0) {
          options.shape = test::ensemble_shape::three_and_two_observers;
          options.reconfigures = true;
        }
        test::ensemble_world world{seed, options, test::builtin_catalog()};
        auto violations = world.run(steps);
        world.add_to(totals);
        return violations;
      },
      kept_seeds);
  // A run in which nothing happens would find nothing.
  CHECK(totals.counts["acknowledged writes"] * 4 > totals.counts["writes"]);
  CHECK(totals.counts["linearizable reads"] > totals.seeds);
  CHECK((totals.seeds < 100 || totals.counts["reconfigurations"] * 4 > totals.seeds));
  CHECK((totals.seeds < 100 || totals.counts["members that replaced a damaged history"] > 0));
}
