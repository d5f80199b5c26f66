#include <catch2/catch.hpp>

#include "actors/broadcast/pause_detector.hpp"

namespace troupe::broadcast {

using namespace std::chrono_literals;

TEST_CASE("pause detector: a long pause freezes the deadline for good", "[zab_parts]") {
  const bool leads = GENERATE(false, true);
  const nanoseconds max_pause = leads ? 2s : 1s;
  pause_detector pauses{2s, 50ms};
  const monotonic_time start{100s};
  pauses.step(start);
  CHECK_FALSE(pauses.serves_until());
  pauses.watch(leads);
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
  pauses.watch(leads);
  CHECK_FALSE(pauses.paused());
  CHECK(pauses.serves_until()->load() > frozen);
  CHECK(deadline->load() == frozen);
}

}  // namespace troupe::broadcast
