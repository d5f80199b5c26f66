// The expiry of sessions whose members lag or restart.
#include <catch2/catch.hpp>

#include <chrono>

#include "actors/session/core/deadlines.hpp"
#include "actors/session/core/hearsay.hpp"

namespace troupe::session::slow_members {
namespace {

using namespace std::chrono_literals;

constexpr server_id first{2};
constexpr server_id second{3};
constexpr session_id client{7};

/// A leader that has begun at the time 0, with a session of 4 s at the member `first`.
struct leading_calendar {
  leading_calendar() {
    members.begin({});
    calendar.opened(client, 4s, {}, first);
  }

  /// Calls `listen` at each tick, and returns the time of the session's expiry.
  template <class Listen>
  milliseconds expiry(Listen listen) {
    for (auto time = 0ms; time < 1min; time += 100ms) {
      const monotonic_time now{time};
      listen(now);
      const auto known = [&](session_id, session_owner owner, monotonic_time gone) {
        return members.until(owner.server, now, gone);
      };
      if (!calendar.expire(now, known, 4s).empty()) return time;
    }
    return 1min;
  }
  void report(server_id server, monotonic_time now, nanoseconds lag = {}) {
    members.heard(server, now);
    members.told(server, now - lag);
  }

  deadlines calendar{100ms};
  hearsay members;
};

}  // namespace

TEST_CASE("slow members: a session waits for the heartbeats of a member that lags") {
  leading_calendar leader;
  CHECK(leader.expiry([&](monotonic_time now) { leader.report(first, now, 10s); }) == 14'100ms);
}

TEST_CASE("slow members: the extra time counts from the arrival of the member's last message") {
  leading_calendar leader;
  const auto expiry = leader.expiry([&](monotonic_time now) {
    if (now <= monotonic_time{3s}) leader.report(first, now, 2s);
  });
  CHECK(expiry == 11s);
}

TEST_CASE("slow members: a session that has moved waits for its former member too") {
  const bool moves = GENERATE(false, true);
  leading_calendar leader;
  leader.members.has(second);
  if (moves) leader.calendar.resume(client, {second, 0}, {});
  leader.calendar.resume(client, {first, 0}, {});
  CHECK(leader.expiry([&](monotonic_time now) { leader.report(first, now); }) ==
        (moves ? 8000ms : 4100ms));
}

TEST_CASE("slow members: a member that keeps restarting extends a session only once") {
  leading_calendar leader;
  leader.calendar.touch(client, monotonic_time{1ms});
  const auto expiry = leader.expiry([&](monotonic_time now) {
    leader.report(first, now);
    const monotonic_time restart{now.since_start / 2s * 2s};
    if (const auto previous = leader.members.forgot(first, restart))
      leader.calendar.extend_forgotten(first, *previous, restart);
  });
  CHECK(expiry == 6100ms);
}

}  // namespace troupe::session::slow_members
