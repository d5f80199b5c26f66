#include <catch2/catch.hpp>

#include "actors/broadcast/serving_deadline.hpp"

namespace troupe::broadcast {

using namespace std::chrono_literals;

TEST_CASE("serving deadline: a long pause freezes the deadline for good", "[zab_parts]") {
  const bool leads = GENERATE(false, true);
  const nanoseconds max_pause = leads ? 2s : 1s;
  serving_deadline pauses{2s, 50ms};
  const monotonic_time start{100s};
  pauses.step(start);
  CHECK_FALSE(pauses.serves_until());
  pauses.watch(leads, start + 1h);
  const auto deadline = pauses.serves_until();
  CHECK(deadline->load() == start + max_pause + 50ms);

  pauses.step(start + max_pause);
  CHECK_FALSE(pauses.paused());
  const auto frozen = start + 2 * max_pause + 50ms;
  CHECK(deadline->load() == frozen);
  pauses.step(start + 2 * max_pause + 1ns);
  pauses.step(start + 2 * max_pause + 2ns);
  CHECK(pauses.paused());

  pauses.stop_watching();
  CHECK_FALSE(pauses.paused());
  pauses.watch(leads, start + 1h);
  CHECK_FALSE(pauses.paused());
  CHECK(pauses.serves_until()->load() > frozen);
  CHECK(deadline->load() == frozen);
}

TEST_CASE("serving deadline: it ends with the proof, whose return wakes the gateways",
          "[zab_parts]") {
  struct : sdk::clock {
    monotonic_time time{100s};
    [[nodiscard]] monotonic_time now() const override { return time; }
    [[nodiscard]] wall_time wall() const override { return {}; }
  } clock;
  const auto start = clock.time;
  serving_deadline limit{2s, 50ms};
  limit.step(start);
  limit.watch(false, start + 300ms);
  const auto deadline = limit.serves_until();
  CHECK(deadline->load() == start + 300ms);
  CHECK_FALSE(limit.prove(start + 400ms, clock));
  CHECK(deadline->load() == start + 400ms);

  // The proof ends between the start of a step and its effects.
  limit.step(start + 400ms);
  clock.time = start + 401ms;
  CHECK(limit.lacks_proof(clock.time));
  CHECK(limit.prove(start + 500ms, clock));

  clock.time = start + 900ms;
  limit.step(clock.time);
  CHECK_FALSE(limit.prove(start + 800ms, clock));
  CHECK(limit.prove(start + 1h, clock));
  CHECK(deadline->load() == clock.time + 1050ms);
  CHECK_FALSE(limit.paused());

  clock.time = start + 10s;
  limit.step(clock.time);
  CHECK_FALSE(limit.prove(start + 2h, clock));
  CHECK(deadline->load() < clock.time);
}

}  // namespace troupe::broadcast
