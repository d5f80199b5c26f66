/// Points in time and lengths of time, as plain values that come in from outside.
#pragma once

#include <chrono>
#include <cstdint>
#include <limits>
#include <type_traits>

namespace troupe {

using std::chrono::milliseconds;
using std::chrono::nanoseconds;

/// A point on a clock that never goes back and has no meaning outside its process. Cores get it
/// with their input; nothing in the project reads a clock by itself.
struct monotonic_time {
  nanoseconds since_start{0};
  constexpr auto operator<=>(const monotonic_time&) const noexcept = default;
  friend constexpr monotonic_time operator+(monotonic_time t, nanoseconds d) noexcept {
    return {t.since_start + d};
  }
  friend constexpr monotonic_time operator-(monotonic_time t, nanoseconds d) noexcept {
    return {t.since_start - d};
  }
  friend constexpr nanoseconds operator-(monotonic_time a, monotonic_time b) noexcept {
    return a.since_start - b.since_start;
  }
};

/// Milliseconds since the Unix epoch on a wall clock, which may go back, or in the ensemble's
/// calendar time or elapsed time (<troupe/sdk/ensemble_clock.hpp>).
struct wall_time {
  std::int64_t ms = 0;
  constexpr auto operator<=>(const wall_time&) const noexcept = default;
};

/// Rounds up to a millisecond, so that a timer is never early. The sum saturates, so that a
/// caller's huge delay means "never".
template <class Rep, class Period>
constexpr wall_time operator+(wall_time time, std::chrono::duration<Rep, Period> length) noexcept {
  using limits = std::numeric_limits<std::int64_t>;
  // The margin covers the rounding of doubles.
  constexpr double max_ms = 9e18;
  const auto sum_ms =
      static_cast<double>(time.ms) + std::chrono::duration<double, std::milli>{length}.count();
  if (!(sum_ms < max_ms)) return {limits::max()};
  if (sum_ms < -max_ms) return {limits::min()};
  return {time.ms + std::chrono::ceil<milliseconds>(length).count()};
}
template <class Rep, class Period>
constexpr wall_time operator+(std::chrono::duration<Rep, Period> length, wall_time time) noexcept {
  return time + length;
}
template <class Rep, class Period>
constexpr wall_time operator-(wall_time time, std::chrono::duration<Rep, Period> length) noexcept {
  using signed_rep = std::conditional_t<std::is_unsigned_v<Rep>, std::int64_t, Rep>;
  return time + -std::chrono::duration<signed_rep, Period>{length};
}
template <class Rep, class Period>
constexpr wall_time& operator+=(wall_time& time,
                                std::chrono::duration<Rep, Period> length) noexcept {
  return time = time + length;
}
template <class Rep, class Period>
constexpr wall_time& operator-=(wall_time& time,
                                std::chrono::duration<Rep, Period> length) noexcept {
  return time = time - length;
}
/// A template, so that a plugin's own definition of this operator takes precedence.
template <class = void>
constexpr milliseconds operator-(wall_time later, wall_time earlier) noexcept {
  return milliseconds{later.ms - earlier.ms};
}

}  // namespace troupe
