/// Decides how the leader corrects the ensemble's calendar time.
#pragma once

#include <chrono>
#include <optional>

#include <troupe/base/time.hpp>

namespace troupe::tree {

/// Small differences from the wall clocks are slewed away. A large one is followed in one step,
/// and only after it has lasted.
class clock_steering {
public:
  static constexpr milliseconds max_slewed = std::chrono::seconds{1};
  static constexpr milliseconds step_delay = std::chrono::minutes{1};
  /// Slewing changes the length of a duration by at most one part in this number.
  static constexpr int slew_ratio = 1000;
  /// A longer time between the newest transaction and a restart counts as a step.
  static constexpr milliseconds max_downtime = std::chrono::hours{24};

  struct correction {
    milliseconds step{0};
    milliseconds slew{0};
  };
  /// Call about once a second. A skew is a wall clock minus the calendar time: `own` is the
  /// leader's, and `of_quorum` is the largest that a quorum of the voters has at least.
  [[nodiscard]] correction observe(monotonic_time now, milliseconds own, milliseconds of_quorum);

  /// Returns the step that lies between the newest transaction and the wall clock of a leader that
  /// has no carried time, or zero if the gap is plausible as downtime.
  [[nodiscard]] static milliseconds step_at_restart(wall_time newest, wall_time wall);

private:
  struct lasting_skew {
    monotonic_time since;
    milliseconds size{0};
  };
  std::optional<lasting_skew> lasting_;
  std::optional<monotonic_time> observed_;
};

}  // namespace troupe::tree
