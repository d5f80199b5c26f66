#include <catch2/catch.hpp>

#include <algorithm>
#include <iostream>

#include <troupe/sdk/log.hpp>

#include "runtime/testing/safety/ensemble_world.hpp"
#include "test/simulation/ensemble_bugs.hpp"
#include "test/simulation/in_child.hpp"
#include "test/simulation/world.hpp"

using namespace troupe;

namespace {

constexpr std::uint64_t within = 1000;

/// The first of its violations that gives the bug away; empty if there is none.
std::string found(const test::ensemble_bug& bug, const std::vector<std::string>& violations) {
  for (const auto& one : violations) {
    const auto fits = [&](const auto& word) { return one.find(word) != std::string::npos; };
    if (std::any_of(bug.findings.begin(), bug.findings.end(), fits)) return one;
  }
  return {};
}

}  // namespace

TEST_CASE("simulation: bugs planted in ensembles are found", "[long]") {
  sdk::log::set_level(test::only_seed() ? sdk::log::level::info : sdk::log::level::none);
  for (const auto& bug : test::ensemble_bugs()) {
    DYNAMIC_SECTION(bug.name) {
      std::uint64_t found_by = 0;
      std::string what;
      for (auto seed = bug.first_seed; seed <= within && found_by == 0; ++seed) {
        auto types = test::builtin_catalog();
        for (const auto& part : bug.parts())
          types = test::catalog_with(part, types);
        // A full disk discards transactions. If a planted bug has reported them as durable, an
        // assertion of the member ends the run before the checkers see anything.
        what = test::in_child([&] {
          const test::ensemble_options options{.full_disks = false,
                                               .has_slow_links = bug.needs_slow_links,
                                               .has_suspends = bug.needs_suspends,
                                               .has_lagging_learners = bug.needs_lagging_learners};
          test::ensemble_world world{seed, options, types};
          return found(bug, world.run().violations);
        });
        if (!what.empty()) found_by = seed;
      }
      std::cout << "bug planted in an ensemble, " << bug.name << ": found by seed " << found_by
                << ": " << what << '\n';
      CHECK(found_by != 0);
    }
  }
}
