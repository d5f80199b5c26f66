/// How many bytes a link gives to its socket at once.
#pragma once

#include <algorithm>
#include <bit>
#include <chrono>
#include <cstddef>
#include <utility>

#include <troupe/base/time.hpp>

namespace troupe::peer {

/// An urgent message cannot overtake the bytes that the kernel has taken. And a large write leaves
/// as one burst, which fills the queue of a thin link, so that other connections lose their
/// packets. A write therefore has only what the socket has recently taken in about 3 ms. A link
/// that was idle starts with single packets, and a fast one reaches the maximum within 1 MiB.
class write_sizer {
public:
  /// Fits into one Ethernet packet, also with IPv6 and TLS.
  static constexpr std::size_t min_bytes = 1400;
  static constexpr std::size_t max_bytes = std::size_t{64} * 1024;

  /// Forgets older writes.
  void advance_to(monotonic_time now) noexcept {
    const auto passed = now - std::exchange(advanced_at_, now);
    recent_bytes_ = decayed(recent_bytes_, passed, memory);
    peak_bytes_ = decayed(peak_bytes_, passed, has_waited_ ? memory : idle_memory);
    has_waited_ = false;
  }
  void wrote(std::size_t bytes) noexcept {
    recent_bytes_ = std::min(recent_bytes_ + bytes, 2 * writes_per_memory * max_bytes);
    peak_bytes_ = std::max(peak_bytes_, recent_bytes_);
  }
  /// The socket has refused a write.
  void waited() noexcept { has_waited_ = true; }

  [[nodiscard]] std::size_t write_bytes() const noexcept {
    return std::clamp(peak_bytes_ / writes_per_memory, min_bytes, max_bytes);
  }
  /// The kernel takes a write only while it has fewer unsent bytes than these.
  [[nodiscard]] std::size_t max_unsent_bytes() const noexcept {
    return std::min(std::bit_ceil(write_bytes()), max_bytes / 4);
  }

private:
  static constexpr nanoseconds memory = std::chrono::milliseconds{50};
  /// A pause of the sender, such as between two chunks of a snapshot, says little about the link.
  static constexpr nanoseconds idle_memory = std::chrono::seconds{1};
  static constexpr std::size_t writes_per_memory = 16;

  static std::size_t decayed(std::size_t bytes, nanoseconds passed, nanoseconds limit) noexcept {
    const auto part = static_cast<std::size_t>(std::clamp(passed, nanoseconds{0}, limit).count());
    return bytes - bytes * part / static_cast<std::size_t>(limit.count());
  }

  std::size_t recent_bytes_ = 0;  ///< At a steady rate, the bytes of one `memory`.
  std::size_t peak_bytes_ = 0;    ///< The recent maximum of `recent_bytes_`.
  bool has_waited_ = false;
  monotonic_time advanced_at_;
};

}  // namespace troupe::peer
