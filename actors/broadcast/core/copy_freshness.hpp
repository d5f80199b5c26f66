/// When a learner's copy was last current.
#pragma once

#include <chrono>
#include <cstddef>
#include <cstdint>
#include <deque>
#include <optional>

#include <troupe/base/ids.hpp>
#include <troupe/base/time.hpp>

namespace troupe::broadcast {

/// A copy *was current* at a time if its disk has every transaction that was committed by then.
///
/// A ping names the last transaction that the leader has proposed. Once that is durable, the copy
/// was current when the ping was sent. The ping's arrival says nothing, because it may have waited
/// in a queue. All times are those of the learner's clock.
class copy_freshness {
public:
  /// Takes a time from before the start of the process.
  void recall(monotonic_time current_at) noexcept { current_at_ = current_at; }
  /// The learner has asked a leader for its history.
  void joined(std::uint64_t conversation, monotonic_time now);
  /// `leader_time` is the ensemble's elapsed time in the ping, if the leader has that yet. `last`
  /// is that transaction, or nothing while the learner does not serve.
  void pinged(std::uint64_t conversation, monotonic_time now, std::optional<wall_time> leader_time,
              std::optional<zxid> last);
  /// Call it regularly, and before `current_at`.
  void advance(bool serves, zxid durable);

  /// Returns nothing if the copy is not known to have ever been current.
  [[nodiscard]] std::optional<monotonic_time> current_at() const noexcept { return current_at_; }

private:
  /// These bound the pings that wait for a hanging disk.
  static constexpr milliseconds resolution{100};
  static constexpr std::size_t max_waiting = 4096;
  /// The two clocks drift apart by at most one part in this many. The leader slews by one in 1,000.
  static constexpr int drift_divisor = 500;

  struct ping {
    monotonic_time sent;
    zxid last;
  };
  struct reading {
    wall_time leader_time;
    monotonic_time sent, received;
  };

  [[nodiscard]] monotonic_time send_time(monotonic_time now, wall_time leader_time);
  void raise(monotonic_time time);

  std::optional<std::uint64_t> conversation_;
  monotonic_time joined_at_;
  std::optional<reading> previous_;
  std::deque<ping> waiting_;  ///< Of this conversation, oldest first.
  std::optional<monotonic_time> current_at_;
};

}  // namespace troupe::broadcast
