#include <catch2/catch.hpp>

#include "actors/broadcast/downgrade_poll.hpp"
#include "test/unit/broadcast/zab_script.hpp"

namespace troupe::broadcast::zab {

TEST_CASE("downgrade poll: due once per interval while a downgrade waits", "[zab_parts]") {
  settings fixed;
  fixed.self = one;
  fixed.voters = quorum_system::majority(std::vector{one, two, three});
  fixed.allows_downgrade = true;
  member core{fixed, recovered({}, 0), epochs{1, 1, true, true}, monotonic_time{1s}};
  core.start();
  core.elected(one);
  downgrade_poll poll;
  const monotonic_time start{5s};
  CHECK_FALSE(poll.take_due(core, start));
  core.exclude_older_releases(true);
  CHECK(poll.take_due(core, start));
  CHECK_FALSE(poll.take_due(core, start + downgrade_poll_interval - 1ns));
  CHECK(poll.take_due(core, start + downgrade_poll_interval));
}

}  // namespace troupe::broadcast::zab
