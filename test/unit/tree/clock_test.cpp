// The steps of the calendar time: how the leader decides, records and applies them.
#include <catch2/catch.hpp>

#include <chrono>

#include "actors/tree/core/deciding/clock_steering.hpp"
#include "test/unit/tree/decisions.hpp"
#include "test/unit/tree/reloading.hpp"

namespace troupe::tree::test::clock_cases {
namespace {

using namespace std::chrono_literals;

constexpr milliseconds one_year = 24h * 365;

tree_options with_ttl_znodes() {
  tree_options options;
  options.extended_types = true;
  return options;
}

txn prepare_step(fixture& server, milliseconds size) {
  server.now_ += size;
  return server.tree_.preparing().record_time(server.now_, size).value();
}

wall_time elapsed_in_decision(fixture& server) {
  wall_time seen;
  server.prepare(decide([&seen](decision_tree& view) {
    seen = view.elapsed();
    return text("");
  }));
  return seen;
}

/// Calls `observe` once a second, and adds up the corrections.
struct steered_clock {
  clock_steering::correction run(std::chrono::seconds length, milliseconds own,
                                 milliseconds of_quorum) {
    clock_steering::correction sum;
    for (auto passed = 0s; passed < length; passed += 1s) {
      now = now + 1s;
      const auto done = sum.step + sum.slew;
      const auto next = steering.observe(now, own - done, of_quorum - done);
      sum.step += next.step;
      sum.slew += next.slew;
    }
    return sum;
  }
  clock_steering steering;
  monotonic_time now;
};

}  // namespace

TEST_CASE("clock: a step is followed only after a minute", "[clock]") {
  const auto size = GENERATE(as<milliseconds>{}, 2s, -2s, one_year, -one_year);
  steered_clock clock;
  CHECK(clock.run(59s, size, size).step == 0ms);
  SECTION("it has lasted") { CHECK(clock.run(2s, size, size).step == size); }
  SECTION("an interruption restarts the minute") {
    clock.run(1s, 0ms, 0ms);
    CHECK(clock.run(59s, size, size).step == 0ms);
  }
  SECTION("another size restarts the minute") {
    CHECK(clock.run(59s, 2 * size, 2 * size).step == 0ms);
  }
}

TEST_CASE("clock: small differences are slewed, and the leader alone moves nothing", "[clock]") {
  steered_clock clock;
  CHECK(clock.run(101s, 400ms, 0ms).slew == 100ms);
  CHECK(clock.run(100s, -20ms, 0ms).slew == -19ms);
  const auto alone = clock.run(600s, one_year, 0ms);
  CHECK(alone.step == 0ms);
  CHECK(alone.slew == 0ms);
  CHECK(clock.run(100s, one_year, -900ms).slew == -100ms);
}

TEST_CASE("clock: only an implausible gap at a restart is a step", "[clock]") {
  const wall_time newest{1'700'000'000'000};
  CHECK(clock_steering::step_at_restart(newest, newest + 23h) == 0ms);
  CHECK(clock_steering::step_at_restart(newest, newest + 25h) == 25h);
  CHECK(clock_steering::step_at_restart(newest, newest - 2s) == -2s);
  CHECK(clock_steering::step_at_restart({}, newest) == 0ms);
}

TEST_CASE("clock: a TTL counts elapsed time, also after a snapshot", "[clock]") {
  const auto size = GENERATE(as<milliseconds>{}, 60s, -60s, one_year, -one_year);
  fixture server{with_ttl_znodes()};
  fixture restarted{with_ttl_znodes()};
  server.one(with_ttl("/before", 1000));
  server.deliver(prepare_step(server, size));
  server.one(with_ttl("/after", 2000));
  reload(server, restarted);
  CHECK(restarted.tree_.committed().time() == server.now_);
  for (auto* each : {&server, &restarted}) {
    CHECK(each->tree_.reap(server.now_ + 990ms, 10).empty());
    const auto first = each->tree_.reap(server.now_ + 1990ms, 10);
    REQUIRE(first.size() == 1);
    CHECK(std::get<change::delete_node>(first[0].changes.at(0)).path == "/before");
    CHECK(each->tree_.reap(server.now_ + 2010ms, 10).size() == 1);
  }
}

TEST_CASE("clock: every member knows the time of the newest step", "[clock]") {
  const auto size = GENERATE(as<milliseconds>{}, one_year, -60s);
  fixture server;
  fixture restarted;
  auto is_downtime = false;
  SECTION("a running leader follows the clocks") {}
  SECTION("a new leader follows the clocks after a minute") {
    server.tree_.lead(2, {});
    server.now_ += 60s;
  }
  SECTION("a restart finds a gap") {
    server.tree_.lead(2, {});
    is_downtime = size > 0ms;
  }
  server.deliver(prepare_step(server, size));
  const auto expected = is_downtime ? wall_time{} : server.now_;
  server.one(create("/later"));
  reload(server, restarted);
  CHECK(server.tree_.committed().stepped_at() == expected);
  CHECK(restarted.tree_.committed().stepped_at() == expected);
}

TEST_CASE("clock: a step in flight counts, and a lost one does not", "[clock]") {
  fixture server;
  const auto before = server.now_;
  prepare_step(server, one_year);
  CHECK(elapsed_in_decision(server) == before + 1ms);
  server.tree_.lead(2, {});
  server.now_ = before;
  CHECK(elapsed_in_decision(server) == before + 1ms);
}

TEST_CASE("clock: the oldest steps are merged, and the newer ones stay exact", "[clock]") {
  clock_steps steps;
  constexpr std::uint32_t count = clock_steps::max_steps + 10;
  for (std::uint32_t i = 1; i <= count; ++i)
    steps.add({zxid::of(1, 2 * i), 1s});
  CHECK(steps.all().size() == clock_steps::max_steps);
  CHECK(steps.offset() == count * 1s);
  CHECK(steps.offset(zxid::of(1, 200)) == 100s);
  CHECK(steps.offset(zxid::of(1, 199)) == 99s);
}

}  // namespace troupe::tree::test::clock_cases
