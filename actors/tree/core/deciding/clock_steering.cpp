#include "actors/tree/core/deciding/clock_steering.hpp"

#include <algorithm>
#include <utility>

namespace troupe::tree {

clock_steering::correction clock_steering::observe(monotonic_time now, milliseconds own,
                                                   milliseconds of_quorum) {
  using std::chrono::abs;
  const auto passed = now - std::exchange(observed_, now).value_or(now);
  if (abs(of_quorum) > max_slewed) {
    if (!lasting_ || abs(of_quorum - lasting_->size) > max_slewed)
      lasting_ = lasting_skew{now, of_quorum};
    if (now - lasting_->since < step_delay) return {};
    lasting_.reset();
    return {.step = of_quorum};
  }
  lasting_.reset();
  // A leader whose clock is wrong must not pull the calendar away from the quorum.
  const auto target = abs(own - of_quorum) <= max_slewed / 2 ? own : of_quorum;
  if (abs(target) <= milliseconds{1}) return {};  // Rounding causes that much.
  const auto limit = std::chrono::round<milliseconds>(passed / slew_ratio);
  return {.slew = std::clamp(target, -limit, limit)};
}

milliseconds clock_steering::step_at_restart(wall_time newest, wall_time wall) {
  if (newest == wall_time{}) return {};
  const bool is_plausible = wall >= newest - max_slewed && wall <= newest + max_downtime;
  return is_plausible ? milliseconds{0} : wall - newest;
}

}  // namespace troupe::tree
