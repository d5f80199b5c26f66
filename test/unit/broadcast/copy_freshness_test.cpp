// The time at which a learner's copy was last current.
#include <chrono>
#include <cstdint>
#include <deque>
#include <fstream>
#include <limits>
#include <random>
#include <string>

#include <catch2/catch.hpp>

#include <troupe/sdk/replace_file.hpp>
#include <troupe/testing/sim_disk.hpp>

#include "actors/broadcast/core/copy_freshness.hpp"
#include "actors/broadcast/observer_staleness.hpp"

namespace troupe::broadcast {
namespace {

monotonic_time at_ms(std::int64_t ms) { return {milliseconds{ms}}; }

/// A learner that has joined at time 0, and has received a ping without delay after one second.
struct pinged_learner {
  static constexpr std::int64_t leader_origin_ms = 1'800'000'000'000;

  pinged_learner() {
    copy.joined(1, at_ms(0));
    ping(1000, 1000, 5);
    copy.advance(true, zxid{5});
  }
  void ping(std::int64_t sent_ms, std::int64_t received_ms, std::uint64_t last,
            std::uint64_t conversation = 1) {
    copy.pinged(conversation, at_ms(received_ms), wall_time{leader_origin_ms + sent_ms},
                zxid{last});
  }
  [[nodiscard]] std::int64_t current_ms(std::uint64_t durable, bool serves = true) {
    copy.advance(serves, zxid{durable});
    return copy.current_at().value_or(at_ms(-1)).since_start / milliseconds{1};
  }

  copy_freshness copy;
};

TEST_CASE("freshness: pings keep an idle copy current, and silence does not") {
  pinged_learner learner;
  learner.ping(3'600'000, 3'600'000, 5);
  CHECK(learner.current_ms(5) == 3'600'000);
  learner.copy.joined(2, at_ms(3'700'000));
  CHECK(learner.current_ms(5, false) == 3'600'000);
}

TEST_CASE("freshness: a copy is current only up to what its disk has") {
  pinged_learner learner;
  learner.ping(2000, 2000, 6);
  learner.ping(3000, 3000, 9);
  CHECK(learner.current_ms(5) == 1000);
  CHECK(learner.current_ms(8) == 2000);
  CHECK(learner.current_ms(9) == 3000);
}

TEST_CASE("freshness: a learner that catches up is not current") {
  copy_freshness copy;
  copy.joined(1, at_ms(100));
  copy.pinged(1, at_ms(500), wall_time{500}, std::nullopt);
  copy.advance(false, zxid{7});
  CHECK_FALSE(copy.current_at());
  copy.advance(true, zxid{7});
  CHECK(copy.current_at() == at_ms(100));
}

TEST_CASE("freshness: a new conversation hides no delay, and ignores the old one") {
  pinged_learner learner;
  learner.ping(2000, 2000, 9);
  learner.copy.joined(2, at_ms(2500));
  learner.ping(4000, 4000, 5);
  CHECK(learner.current_ms(9, false) == 1000);
  learner.ping(5000, 50'000, 9, 2);
  CHECK(learner.current_ms(9) == Approx(5000).margin(100));
}

TEST_CASE("freshness: a leader with another time, or none, is believed only within limits") {
  using limits = std::numeric_limits<std::int64_t>;
  pinged_learner learner;
  learner.copy.joined(2, at_ms(9000));
  learner.copy.pinged(2, at_ms(9400), wall_time{limits::min()}, zxid{5});
  CHECK(learner.current_ms(5) == 9000);
  learner.copy.pinged(2, at_ms(9900), wall_time{limits::max()}, zxid{5});
  CHECK(learner.current_ms(5) == 9900);
  learner.copy.pinged(2, at_ms(10'400), std::nullopt, zxid{5});
  CHECK(learner.current_ms(5) == 10'400);
}

TEST_CASE("freshness: it follows the true time through delays, drift and a slow disk") {
  std::mt19937 random{GENERATE(range(1U, 21U))};
  const auto below = [&](std::int64_t limit) {
    return static_cast<std::int64_t>(random()) % limit;
  };
  const auto drift_per_mille = below(3) - 1;
  struct message {
    std::int64_t sent_ms, due_ms;
    std::uint64_t last;
  };
  std::deque<message> link, disk;
  pinged_learner learner;
  std::uint64_t last = 5, durable = 5;
  std::int64_t link_ms = 0, disk_ms = 0, true_ms = 1000;
  for (std::int64_t now = 1500; now < 600'000; now += 500) {
    if (below(60) == 0) link_ms = below(2) * below(60'000);
    if (below(60) == 0) disk_ms = below(2) * below(20'000);
    link.push_back({now, now + link_ms, ++last});
    for (; !link.empty() && link.front().due_ms <= now; link.pop_front()) {
      const auto& next = link.front();
      learner.ping(next.sent_ms + (next.sent_ms * drift_per_mille / 1000), now, next.last);
      disk.push_back({next.sent_ms, now + disk_ms, next.last});
    }
    for (; !disk.empty() && disk.front().due_ms <= now; disk.pop_front()) {
      durable = disk.front().last;
      true_ms = disk.front().sent_ms;
    }
    const auto found_ms = learner.current_ms(durable);
    REQUIRE(found_ms >= true_ms - 1000);
    REQUIRE(found_ms <= true_ms + (now * 3 / 1000) + 1);
  }
}

TEST_CASE("freshness: the stored time counts only for its own history and for the past") {
  std::string sample;
  std::getline(std::ifstream{"test/frozen/last-current.txt"}, sample, '\0');
  const wall_time stored{1'799'053'200'000};
  const auto last = zxid::of(1, 7);
  testing::sim_disk disk{1};
  CHECK_FALSE(stored_staleness(disk, stored, last));
  REQUIRE_FALSE(sdk::replace_file(disk, last_current_file, sample));
  CHECK(stored_staleness(disk, stored + std::chrono::hours{2}, last) == std::chrono::hours{2});
  CHECK_FALSE(stored_staleness(disk, stored - milliseconds{1}, last));
  CHECK_FALSE(stored_staleness(disk, stored, zxid::of(1, 6)));
  for (const char* const text : {"", "soon 1\n", "-5 1\n", "17\n", "99999999999999999999 1\n"}) {
    REQUIRE_FALSE(sdk::replace_file(disk, last_current_file, text));
    CHECK_FALSE(stored_staleness(disk, stored, last));
  }
}

}  // namespace
}  // namespace troupe::broadcast
