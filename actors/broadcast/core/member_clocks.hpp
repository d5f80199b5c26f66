/// What a member concludes from the clock readings in heartbeats.
#pragma once

#include <chrono>
#include <map>
#include <optional>

#include <troupe/base/quorum.hpp>
#include <troupe/base/time.hpp>

namespace troupe::broadcast {

/// On a learner. A delay makes the leader's time look early, never late, so a later time holds at
/// once. An earlier one holds if all prompt messages of several seconds confirm it.
///
/// A slow message turns the time back only by the part that its round trip cannot explain.
/// Otherwise each slow leader would pass its link's delay on to its successor.
class leader_time_filter {
public:
  static constexpr std::chrono::seconds confirmation_time{5};

  /// A message is *prompt* if its round trip is at most `max_prompt`.
  explicit leader_time_filter(nanoseconds max_prompt) noexcept : max_prompt_(max_prompt) {}

  /// `ahead` is the message's time minus this server's. The leader has read its clock within the
  /// last `round_trip`. Returns the amount to add to this server's time.
  [[nodiscard]] milliseconds correction(monotonic_time now, milliseconds ahead,
                                        nanoseconds round_trip);
  /// The next prompt message needs no confirmation. A new leader may lag behind its predecessor. If
  /// this server led next with its own time, it would end that leader's deadlines early.
  void leader_changed() noexcept { has_new_leader_ = true; }

private:
  const nanoseconds max_prompt_;
  bool has_new_leader_ = false;
  std::optional<monotonic_time> behind_since_;
  milliseconds least_behind_{0};
};

/// On the leader: the skew of each member's wall clock, by its newest pong.
class skew_table {
public:
  static constexpr std::chrono::seconds max_age{10};

  void record(server_id server, monotonic_time now, milliseconds skew) {
    entries_[server] = {now, skew};
  }
  /// Returns the largest skew, forwards or backwards, that all voters of some quorum have at least.
  [[nodiscard]] milliseconds of_quorum(const quorum_system& voters, monotonic_time now);
  /// Returns the skew of the latest time that the clocks of a quorum have reached, or zero. A
  /// leader without a carried time starts from it, so that one fast clock ends no deadline.
  [[nodiscard]] milliseconds reached_by_quorum(const quorum_system& voters, monotonic_time now);

private:
  /// Returns the largest skew times `sign` that all voters of some quorum have at least.
  [[nodiscard]] std::optional<milliseconds> largest(const quorum_system& voters, monotonic_time now,
                                                    int sign);

  struct entry {
    monotonic_time at;
    milliseconds skew{0};
  };
  std::map<server_id, entry> entries_;
};

}  // namespace troupe::broadcast
