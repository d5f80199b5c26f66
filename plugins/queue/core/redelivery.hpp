/// How long a failed message waits for its next delivery.
#pragma once

#include <algorithm>
#include <chrono>
#include <cstdint>

namespace troupe::queues {

/// Returns the delay after a message's failed delivery number `deliveries`. It doubles from 1 s to
/// 4 minutes, and `random` adds up to a quarter.
[[nodiscard]] constexpr std::chrono::milliseconds backoff_delay(std::uint32_t deliveries,
                                                                std::uint64_t random) {
  const auto doublings = std::clamp<std::uint32_t>(deliveries, 1, 9) - 1;
  const auto base_ms = std::min<std::uint64_t>(std::uint64_t{1'000} << doublings, 240'000);
  return std::chrono::milliseconds{static_cast<std::int64_t>(base_ms + random % (base_ms / 4 + 1))};
}

}  // namespace troupe::queues
