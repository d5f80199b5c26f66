#include <catch2/catch.hpp>

#include "actors/broadcast/downgrade_poll.hpp"
#include "test/unit/broadcast/zab_script.hpp"

namespace troupe::broadcast::zab {

TEST_CASE("downgrade poll: due once per interval while an older member waits", "[zab_parts]") {
  script leading{one};
  leading.leads();  // Its follower joins as an older release.
  downgrade_poll poll;
  const monotonic_time start{5s};
  CHECK_FALSE(poll.take_due(leading.core, start));
  leading.core.exclude_older_releases(true);
  CHECK(poll.take_due(leading.core, start));
  CHECK_FALSE(poll.take_due(leading.core, start + downgrade_poll_interval - 1ns));
  CHECK(poll.take_due(leading.core, start + downgrade_poll_interval));
}

}  // namespace troupe::broadcast::zab
