/// A token bucket in integer arithmetic, so that no fraction of a token is lost to rounding.
#pragma once

#include <algorithm>
#include <cstdint>

namespace synchronization {

struct token_bucket {
  // Within these limits, no product overflows.
  static constexpr std::int64_t max_tokens = 1'000'000'000;
  static constexpr std::int64_t max_period_ms = std::int64_t{31} * 24 * 60 * 60 * 1000;
  /// The clocks of leaders before release 0.4.0 may differ by this much.
  static constexpr std::int64_t max_setback_ms = 5000;

  std::int64_t rate = 1;  ///< Tokens per period.
  std::int64_t period_ms = 1;
  std::int64_t burst = 1;
  std::int64_t credit = 0;  ///< The tokens at `updated_ms`, multiplied by `period_ms`.
  /// Elapsed time. A small setback does not lower it, which would add the same tokens twice.
  std::int64_t updated_ms = 0;

  /// Whether the arithmetic below is safe.
  [[nodiscard]] constexpr bool is_valid() const {
    return std::min({rate, period_ms, burst}) >= 1 && std::max(rate, burst) <= max_tokens &&
           period_ms <= max_period_ms && credit >= 0 && credit <= burst * period_ms &&
           updated_ms >= 0 && updated_ms <= max_tokens * max_period_ms;
  }

  [[nodiscard]] constexpr std::int64_t available() const { return credit / period_ms; }

  /// Returns the first time by which the bucket can have supplied `tokens`, up to `max_tokens`.
  [[nodiscard]] constexpr std::int64_t time_of(std::int64_t tokens) const {
    return updated_ms + (std::max<std::int64_t>(tokens * period_ms - credit, 0) + rate - 1) / rate;
  }

  constexpr void refill(std::int64_t now_ms) {
    // An earlier release may have stored the time of a wrong clock. The bucket then starts again.
    const bool is_mistaken = updated_ms - now_ms > max_setback_ms;
    if (now_ms <= updated_ms && !is_mistaken) return;
    const bool is_full = is_mistaken || now_ms >= time_of(burst);
    credit = is_full ? burst * period_ms : credit + (now_ms - updated_ms) * rate;
    updated_ms = now_ms;
  }

  /// Takes all of `tokens`, or none.
  constexpr bool take(std::int64_t tokens) {
    if (available() < tokens) return false;
    credit -= tokens * period_ms;
    return true;
  }
};

}  // namespace synchronization
