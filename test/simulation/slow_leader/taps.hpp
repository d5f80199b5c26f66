/// Proxies that watch the members of a simulated ensemble, and plant bugs in their messages.
#pragma once

#include <cstddef>
#include <cstdint>

#include <troupe/base/ids.hpp>
#include <troupe/base/time.hpp>
#include <troupe/sdk/component_type.hpp>

namespace troupe::test::slow_leader {

enum class bug : std::uint8_t {
  none,
  never_replaces,    ///< The rule is off.
  limit_too_low,     ///< A round trip below half of `sync_limit` counts as slow.
  no_wait,           ///< A follower leaves its leader as soon as that is slow.
  everyone_agrees,   ///< A voter with a prompt leader counts as overdue.
  two_are_a_quorum,  ///< One agreement is enough, also among five.
  slow_is_prompt,    ///< A slow link between two followers counts as prompt.
  slow_member_wins,  ///< The election avoids no member.
  wait_not_doubled,  ///< The other members do not learn of the longer wait.
};

/// The taps of all members share this state with the test.
struct tap_state {
  bug planted = bug::none;
  /// This member neither sends nor receives complaints, like one of release 0.8.0.
  server_id previous_release;
  /// This member's broadcast links are slow, as behind a backlog. Its election's are prompt.
  server_id backlogged;
  nanoseconds backlog_delay{0};
  std::size_t looks = 0;  ///< How often a member has asked for an election.
};

/// `state` outlives the members that use `types`.
void add_taps(sdk::catalog& types, tap_state& state);

}  // namespace troupe::test::slow_leader
