// The clock readings in heartbeats.
#include <catch2/catch.hpp>

#include <array>
#include <chrono>
#include <cstdint>
#include <vector>

#include "actors/broadcast/codec/message_codec.hpp"
#include "actors/broadcast/core/member_clocks.hpp"

namespace troupe::broadcast::clock_cases {

using namespace std::chrono_literals;

TEST_CASE("member clocks: a delayed ping does not turn a learner's time back", "[clock]") {
  leader_time_filter filter{1s};
  const monotonic_time start;
  CHECK(filter.correction(start, 3ms, 1s) == 3ms);
  CHECK(filter.correction(start + 1s, -900ms, 1s) == 0ms);
  CHECK(filter.correction(start + 2s, -2ms, 1s) == 0ms);
  CHECK(filter.correction(start + 6s, -800ms, 1s) == -2ms);
  CHECK(filter.correction(start + 7s, -60s, 1s) == 0ms);
  CHECK(filter.correction(start + 12s, -60s, 1s) == -60s);
}

TEST_CASE("member clocks: a slow link corrects only what its delay cannot explain", "[clock]") {
  leader_time_filter filter{1s};
  const monotonic_time start;
  filter.leader_changed();
  CHECK(filter.correction(start, -3s, 4s) == 0ms);
  CHECK(filter.correction(start + 1min, -3s, 4s) == 0ms);
  CHECK(filter.correction(start + 1min, 5ms, 4s) == 5ms);
  CHECK(filter.correction(start + 1min, -7s, 4s) == -3s);
  // Only the new leader's first prompt message holds at once.
  CHECK(filter.correction(start + 2min, -4s, 1ms) == -4s);
  CHECK(filter.correction(start + 2min, -4s, 1ms) == 0ms);
}

TEST_CASE("member clocks: a skew counts as far as a quorum has it", "[clock]") {
  const std::array voters{server_id{1}, server_id{2}, server_id{3}};
  const auto majority = quorum_system::majority(voters);
  const auto of_quorum = [&](const std::vector<milliseconds>& skews, nanoseconds age = {}) {
    skew_table table;
    for (std::uint32_t i = 0; i < skews.size(); ++i)
      table.record(server_id{i + 1}, {}, skews[i]);
    return table.of_quorum(majority, monotonic_time{age});
  };
  CHECK(of_quorum({1h, 0s, 0s}) == 0s);
  CHECK(of_quorum({1h, 60s, 0s}) == 60s);
  CHECK(of_quorum({-1h, 60s, -5s}) == -5s);
  CHECK(of_quorum({1h}) == 0s);
  CHECK(of_quorum({1h, 0s, 0s, 1h, 1h}) == 0s);  // The last two are observers.
  CHECK(of_quorum({1h, 1h}, 11s) == 0s);
}

TEST_CASE("member clocks: a reading survives the wire", "[clock]") {
  zab::message ping{7, zab::ping{1}};
  CHECK_FALSE(codec::decode(codec::encode(ping))->clock);
  ping.clock = zab::clock_reading{wall_time{-5}, {1'700'000'000'000}};
  const auto reading = codec::decode(codec::encode(ping))->clock.value();
  CHECK(reading.elapsed == ping.clock->elapsed);
  CHECK(reading.wall == ping.clock->wall);
}

}  // namespace troupe::broadcast::clock_cases
