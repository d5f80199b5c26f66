/// Random interleavings of callers, clients of another make, expiries and changes of the leader.

#include <catch2/catch.hpp>

#include "support/desk_world.hpp"
#include "support/seeds.hpp"

using namespace locks;
using namespace locks::test;

namespace {

constexpr std::uint64_t usual_seeds = 300;

std::uint64_t seeds_to_try() { return number_from("TROUPE_SEEDS", usual_seeds); }

/// Whether so many seeds are tried that rare things must have happened, too.
bool rare_things_happen() { return seeds_to_try() >= usual_seeds; }

desk_world::counts explore(const desk_world::options& options) {
  desk_world::counts all;
  const auto first = number_from("TROUPE_FIRST_SEED", 1);
  const auto seeds = seeds_to_try();
  for (auto seed = first; seed < first + seeds; ++seed) {
    INFO("seed " << seed << ", dialect " << static_cast<int>(options.how));
    desk_world world{seed, options};
    for (int i = 0; i < 400 && world.violation().empty(); ++i)
      world.step();
    const bool rests = world.come_to_rest();
    REQUIRE(world.violation() == "");
    REQUIRE(rests);
    all.granted += world.happened().granted;
    all.deadlocks += world.happened().deadlocks;
    all.expired += world.happened().expired;
    all.leaders += world.happened().leaders;
    all.fenced += world.happened().fenced;
    all.handed += world.happened().handed;
    all.delays += world.happened().delays;
    all.shared += world.happened().shared;
    all.full += world.happened().full;
  }
  return all;
}

TEST_CASE("exclusive locks: tokens exclude, nobody waits for ever", "[property]") {
  for (const auto how : {dialect::curator, dialect::kazoo, dialect::native}) {
    const auto happened = explore({how, {claim_kind::mutex}, false, false, 5, false});
    CHECK(happened.granted > 0);
    CHECK(happened.expired > 0);
    CHECK(happened.leaders > 0);
    CHECK(happened.fenced > 0);
  }
}

TEST_CASE("locks that are handed on past those who wait", "[property]") {
  for (const auto how : {dialect::curator, dialect::kazoo, dialect::native}) {
    const auto happened = explore({how, {claim_kind::mutex}, false, false, 5, true});
    CHECK(happened.handed > 0);
    CHECK(happened.fenced > 0);
  }
  explore({dialect::native, {claim_kind::write, claim_kind::read}, false, false, 5, true});
}

TEST_CASE("elections with priorities", "[property]") {
  for (const auto how : {dialect::curator, dialect::kazoo, dialect::native}) {
    const auto happened = explore({how, {claim_kind::leader}, false, false, 5, false, false, true});
    CHECK(happened.granted > 0);
    CHECK(happened.fenced > 0);
    explore({how, {claim_kind::leader}, false, false, 5, true, true, true});
  }
}

TEST_CASE("while a lock is held back, who has lost it can do no harm", "[property]") {
  for (const auto how : {dialect::curator, dialect::kazoo, dialect::native}) {
    const auto happened = explore({how, {claim_kind::mutex}, false, false, 5, false, true});
    CHECK(happened.delays > 0);
    CHECK(happened.fenced > 0);  // later
    explore({how, {claim_kind::write, claim_kind::read}, true, true, 5, false, true});
  }
  explore({dialect::native, {claim_kind::mutex}, false, false, 5, true, true});
}

TEST_CASE("several locks at once, and rings of those who wait", "[property]") {
  const auto happened = explore({dialect::curator, {claim_kind::mutex}, false, true, 5, false});
  CHECK(happened.deadlocks > 0);
}

TEST_CASE("readers and writers", "[property]") {
  for (const auto how : {dialect::curator, dialect::kazoo, dialect::native}) {
    const auto happened = explore(
        {how, {claim_kind::write, claim_kind::read, claim_kind::read}, false, true, 5, false});
    if (rare_things_happen()) CHECK(happened.shared > 0);
  }
}

TEST_CASE("semaphores beside locks", "[property]") {
  for (const auto how : {dialect::curator, dialect::kazoo, dialect::native}) {
    const auto happened = explore({how, {claim_kind::mutex}, true, false, 5, false});
    if (rare_things_happen()) CHECK(happened.deadlocks > 0);
    if (rare_things_happen()) CHECK(happened.full > 0);
  }
}

}  // namespace
