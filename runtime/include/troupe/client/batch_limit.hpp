/// How many messages a consumer asks for. The Python, Go and Java libraries have the same rules.
/// @internal Not part of the supported interface (docs/reference/interface.md).
#pragma once

#include <algorithm>
#include <cstddef>
#include <cstdint>

#include <troupe/base/time.hpp>

namespace troupe::client {

/// Shrinks after a slow or failed call, and doubles after a quick one. It is always from 1 to 500.
///
/// A batch delays the session's pings, so the session leaves a connection that needs too long for
/// one. It then repeats the call, until the call's wait and a session timeout have passed.
class batch_limit {
public:
  /// A batch should arrive within this time.
  static constexpr milliseconds default_target{2'000};
  /// The longest wait of one call. A call without a limit would be repeated for ever.
  static constexpr milliseconds max_wait{10'000};

  batch_limit() = default;
  explicit batch_limit(milliseconds target) : target_(target) {}

  [[nodiscard]] std::uint32_t clamp(std::uint64_t wanted) const noexcept {
    return static_cast<std::uint32_t>(std::min<std::uint64_t>(wanted, count_));
  }

  void arrived(std::size_t messages, std::size_t bytes, nanoseconds duration) noexcept {
    if (bytes <= small_batch_bytes || duration <= target_ / 2) {
      count_ = std::clamp(2 * messages, count_, max_count);
    } else if (duration > target_) {
      const auto fitting = target_ * static_cast<std::int64_t>(messages) / duration;
      count_ = std::clamp<std::size_t>(static_cast<std::size_t>(fitting), 1, max_count);
    }
  }
  void failed() noexcept { count_ = 1; }

private:
  static constexpr std::size_t first_count = 16, max_count = 500;
  /// The size of such a batch is not the cause of its delay.
  static constexpr std::size_t small_batch_bytes = std::size_t{32} << 10U;

  nanoseconds target_ = default_target;
  std::size_t count_ = first_count;
};

}  // namespace troupe::client
