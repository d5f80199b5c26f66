#include <catch2/catch.hpp>

#include <algorithm>

#include <kj/common.h>

#include <troupe/sdk/log.hpp>
#include <troupe/testing/role_contract.hpp>

#include "runtime/testing/safety/ensemble_world.hpp"
#include "test/simulation/totals.hpp"
#include "test/simulation/world.hpp"

using namespace troupe;

namespace {

/// Seeds that have found something, once. They run always, before the others.
constexpr std::uint64_t kept_seeds[] = {
    2,        4,        11,       12,       19,        28,        40,       50,       118,
    153,      191,      207,      228,      396,       2176,      5000,     5076,     5853,
    10091,    10891,    13844,    10001029, 10002400,  10002717,  10005805, 10008777, 10011184,
    10011226, 10012345, 60005779, 70001138, 120002071, 120010658, 140009991, 502990};

testing::safety_report check_built_in(std::uint64_t seed) {
  if (std::ranges::count(kept_seeds, seed) == 0) return testing::check_safety({}, seed);
  // A kept seed must keep the run in which it found something, so its members never change.
  return test::ensemble_world{seed, test::options_of_seed(seed), test::builtin_catalog()}.run();
}

}  // namespace

TEST_CASE("simulation: ensembles serve their clients, whatever happens to them") {
  sdk::log::set_level(test::only_seed() ? sdk::log::level::info : sdk::log::level::none);
  test::run_totals totals;
  const auto at_the_end = kj::defer([&] { totals.print("ensembles"); });
  test::for_each_seed(
      150,
      [&](std::uint64_t seed) {
        const auto report = check_built_in(seed);
        ++totals.seeds;
        totals.simulated += report.simulated;
        for (const auto& [what, count] : report.counts)
          totals.counts[what] += count;
        return report.violations;
      },
      kept_seeds);
  // A run in which nothing happens would find nothing.
  CHECK(totals.counts["acknowledged writes"] * 4 > totals.counts["writes"]);
  CHECK(totals.counts["linearizable reads"] > totals.seeds);
  CHECK((totals.seeds < 20 || totals.counts["locks taken over"] > 0));
  CHECK((totals.seeds < 100 || totals.counts["reconfigurations"] * 4 > totals.seeds));
  CHECK((totals.seeds < 100 || totals.counts["members that replaced a damaged history"] > 0));
}
