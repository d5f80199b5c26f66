/// The time during which this machine was suspended.
/// @internal Not part of the supported interface (docs/reference/interface.md).
#pragma once

#include <time.h>

#include <algorithm>
#include <chrono>

namespace troupe::client {

/// Measures the time that CLOCK_MONOTONIC, and so `kj::Timer` and `poll`, do not count. Add it to
/// the clock of every deadline that another machine also counts. One thread at a time.
class suspend_meter {
public:
  /// No timer fires when the machine resumes, so a wait for such a deadline must end this often.
  static constexpr std::chrono::milliseconds check_interval{250};

  suspend_meter() {
    const auto awake = read(CLOCK_MONOTONIC);
    baseline_ = read(CLOCK_BOOTTIME) - awake;
  }

  /// Returns the suspended time since construction. The result never decreases. It is exactly zero
  /// without a suspend, so a simulation stays deterministic.
  [[nodiscard]] std::chrono::nanoseconds total() const {
    // The order of the two reads, here and in the constructor, only ever lowers the result.
    const auto since_boot = read(CLOCK_BOOTTIME);
    total_ = std::max(total_, since_boot - read(CLOCK_MONOTONIC) - baseline_);
    return total_;
  }

private:
  static std::chrono::nanoseconds read(clockid_t clock) {
    timespec now{};
    ::clock_gettime(clock, &now);
    return std::chrono::seconds{now.tv_sec} + std::chrono::nanoseconds{now.tv_nsec};
  }

  std::chrono::nanoseconds baseline_{0};       ///< At least the suspended time before construction.
  mutable std::chrono::nanoseconds total_{0};  ///< The largest result so far.
};

}  // namespace troupe::client
