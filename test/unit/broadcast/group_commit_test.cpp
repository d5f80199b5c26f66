#include <catch2/catch.hpp>

#include <chrono>

#include "actors/broadcast/core/group_commit.hpp"

namespace troupe::broadcast {

using namespace std::chrono_literals;

namespace {

constexpr monotonic_time now{1s};

}  // namespace

TEST_CASE("group commit: writes wait until most of those who were answered are back") {
  group_commit group{2ms};
  CHECK_FALSE(group.waits(1, now));  // nobody was answered yet
  group.answered(8, now);
  CHECK(group.waits(5, now));
  CHECK_FALSE(group.waits(6, now));
  // One or two never wait, and a crowd is a batch anyway.
  for (const std::size_t few : {1, 2}) {
    group.answered(few, now);
    CHECK_FALSE(group.waits(1, now));
  }
  group.answered(10'000, now);
  CHECK_FALSE(group.waits(128, now));
}

TEST_CASE("group commit: the wait is bounded, and after it was in vain nobody waits for a while") {
  group_commit group{2ms};
  group.answered(8, now);
  CHECK(group.waits(1, now + 1ms));
  CHECK(group.until() == now + 2ms);
  CHECK_FALSE(group.waits(1, now + 2ms));
  const auto answers_without_wait = [&] {
    std::size_t count = 0;
    for (group.answered(8, now); !group.waits(1, now); group.answered(8, now))
      ++count;
    return count;
  };
  const auto first = answers_without_wait();
  CHECK(first > 0);
  CHECK_FALSE(group.waits(1, now + 2ms));
  CHECK(answers_without_wait() > first);
  // Once they are back in time, all is forgotten.
  CHECK_FALSE(group.waits(8, now));
  CHECK_FALSE(group.waits(1, now + 2ms));
  CHECK(answers_without_wait() == first);
}

TEST_CASE("group commit: who writes at a pace of its own is not waited for again and again") {
  group_commit group{10ms};
  group.answered(8, now);
  CHECK_FALSE(group.waits(6, now + 3ms));
  group.answered(4, now + 4ms);
  CHECK(group.waits(1, now + 5ms));
  // Two others are worth 2 ms, not 10.
  CHECK(group.until() == now + 7ms);
  CHECK_FALSE(group.waits(2, now + 7ms));
  group.answered(4, now + 10ms);
  CHECK_FALSE(group.waits(1, now + 11ms));
}

TEST_CASE("group commit: the wait follows the time that commits take") {
  group_commit group{10ms};
  std::uint32_t counter = 0;
  const auto wait_after = [&](int commits, nanoseconds each) {
    for (int i = 0; i < commits; ++i) {
      const auto last = zxid::of(1, counter += 2);
      group.proposed(last, now - each);
      group.committed(zxid::of(1, counter - 1), now - each);  // Only a part of the batch.
      group.committed(last, now);
    }
    group.answered(64, now);
    REQUIRE(group.waits(1, now));
    return group.until() - now;
  };
  CHECK(wait_after(1, 200us) == 400us);
  CHECK(wait_after(1, 10s) < 3ms);  // One stalled sync.
  CHECK(wait_after(50, 20ms) == 10ms);
  CHECK(wait_after(100, 200us) < 401us);
}

TEST_CASE("group commit: without a delay nobody waits") {
  group_commit group{0ms};
  group.answered(8, now);
  CHECK_FALSE(group.waits(1, now));
}

}  // namespace troupe::broadcast
