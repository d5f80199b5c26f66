#include <catch2/catch.hpp>

#include "actors/broadcast/serving_state.hpp"
#include "test/unit/broadcast/zab_script.hpp"

namespace troupe::broadcast::zab {

TEST_CASE("serving state: gateways are notified behind the last barrier", "[zab_parts]") {
  using role::broadcast::server_mode;
  const script voter{one};
  const serving_deadline pauses{2s, 50ms};
  serving_state serving{one, 4s};
  CHECK(serving.announcement(nullptr, 0, pauses).mode == server_mode::starting);
  serving.begin(true, {});
  serving.end();
  CHECK_FALSE(serving.take_began());

  SECTION("unless the member has stopped serving") { CHECK_FALSE(serving.barrier_passed()); }
  SECTION("and not behind that of an earlier leader") {
    serving.begin(false, {});
    CHECK(serving.take_began());
    CHECK_FALSE(serving.take_began());
    CHECK_FALSE(serving.barrier_passed());
    CHECK_FALSE(serving.announcement(&voter.core, 3, pauses).serving);
    CHECK(serving.barrier_passed());
    const auto message = serving.announcement(&voter.core, 3, pauses);
    CHECK((message.serving && message.writable && !message.leading));
    CHECK(message.mode == server_mode::follower);
    CHECK(message.start == 3);
    serving.end();
  }
  CHECK_FALSE(serving.awaits_barrier());
  CHECK_FALSE(serving.announcement(&voter.core, 3, pauses).serving);
}

}  // namespace troupe::broadcast::zab
