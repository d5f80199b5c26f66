// How outages extend leases, and how a recipe notices them.
#include <catch2/catch.hpp>

#include <atomic>
#include <memory>

#include <troupe/sdk/outages.hpp>
#include <troupe/testing/simulation.hpp>

#include "runtime/sdk/leader/outage_watch.hpp"

namespace outage_tests {
namespace {

using namespace std::chrono_literals;
using troupe::sdk::outages;

TEST_CASE("the first pause restarts a lease, and later ones do not count") {
  CHECK(outages{}.extension(10s, 10s) == 0s);
  CHECK(outages{.restarted_ago = 3s}.extension(10s, 10s) == 7s);
  CHECK(outages{.restarted_ago = 3s}.extension(10s, 10s, 5s) == 7s);
  CHECK(outages{.restarted_ago = 3s}.extension(10s, 2s) == 0s);

  const outages once{.pauses = {{.ended_ago = 2s, .length = 5s}}};
  CHECK(once.extension(10s, 10s) == 8s);
  CHECK(once.extension(10s, 9s, 1s) == 5s - outages::min_pause);
  CHECK(once.extension(10s, 1s) == 0s);
  CHECK(once.extension(1min, 1min) == 0s);

  const outages twice{
      .pauses = {{.ended_ago = 20s, .length = 5s}, {.ended_ago = 1s, .length = 15s}}};
  CHECK(twice.extension(10s, 26s) == 5s - outages::min_pause);
}

TEST_CASE("no lease ends while the leader takes no heartbeats, and its return restarts them") {
  troupe::testing::simulation world{1};
  const troupe::sdk::leader::pending_decisions decisions;
  troupe::sdk::leader::outage_watch watch{world.add_server("leader").clock(), world.timers(),
                                          decisions};
  const auto proof = std::make_shared<std::atomic<troupe::monotonic_time>>(world.now() + 1h);
  troupe::role::broadcast::serving_changed state;
  state.serving = state.leading = state.writable = true;
  state.valid_until = proof;
  watch.on(state);
  const auto read = watch.start();
  world.run_for(1min);
  REQUIRE(read().extension(10s, 10s) == 0s);

  SECTION("without a proof of its quorum") {
    proof->store(world.now());
    world.run_for(GENERATE(10ms, 30'100ms));
    CHECK(read().extension(10s, 10s) == 10s);
    proof->store(world.now() + 1h);
    state.is_renewal = true;
  }
  SECTION("with a full disk") {
    state.writable = false;
    watch.on(state);
    world.run_for(30'100ms);
    CHECK(read().extension(10s, 10s) == 10s);
    state.writable = true;
  }
  watch.on(state);
  world.run_for(4s);
  CHECK(read().extension(10s, 10s) == 6s);

  watch.stop();
  CHECK(read().extension(10s, 10s) == 10s);
}

}  // namespace
}  // namespace outage_tests
