/// Decides when a member asks the servers for due alarms. The servers alone decide what is due.
#pragma once

#include "effects.hpp"

namespace troupe::groups::routing {

class alarm_schedule {
public:
  /// An alarm may be due at `time`.
  void expect(duration time) noexcept { next_ = std::min(next_, time); }

  [[nodiscard]] bool is_due(duration now) const noexcept { return !is_taking_ && next_ <= now; }
  void begin_take(duration now) noexcept {
    is_taking_ = true;
    next_ = now + max_pause;
  }
  void end_take() noexcept { is_taking_ = false; }

private:
  /// A save with an unknown outcome can set an alarm that this member does not expect.
  static constexpr duration max_pause{10'000};

  duration next_ = duration::max();
  bool is_taking_ = false;
};

}  // namespace troupe::groups::routing
