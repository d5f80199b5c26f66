// The one C++ program of `./dev test`. It needs only the simulator, so it compiles quickly.

#include <catch2/catch.hpp>

#include <cstdint>
#include <string>
#include <vector>

#include <troupe/sdk/log.hpp>
#include <troupe/testing/role_contract.hpp>

TEST_CASE("a few ensembles keep their guarantees through crashes, partitions and disk faults") {
  troupe::sdk::log::set_level(troupe::sdk::log::level::none);
  // The long simulation begins at seed 1, so these runs add to it.
  constexpr std::uint64_t first_seed = 900'000'000;
  constexpr std::uint64_t seeds = 8;
  std::uint64_t writes = 0;
  std::uint64_t reads = 0;
  for (auto seed = first_seed; seed < first_seed + seeds; ++seed) {
    CAPTURE(seed);
    auto report = troupe::testing::check_safety({}, seed);
    CHECK(report.violations == std::vector<std::string>{});
    writes += report.counts["acknowledged writes"];
    reads += report.counts["linearizable reads"];
  }
  // A run without traffic would find nothing.
  CHECK(writes > seeds);
  CHECK(reads > seeds);
}
