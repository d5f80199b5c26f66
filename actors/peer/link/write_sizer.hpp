/// How many bytes a link gives to its socket at once.
#pragma once

#include <algorithm>
#include <bit>
#include <chrono>
#include <cstddef>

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
    const auto passed = std::clamp<nanoseconds>(now - advanced_at_, nanoseconds{0}, memory);
    recent_bytes_ -= recent_bytes_ * static_cast<std::size_t>(passed.count()) / memory.count();
    advanced_at_ = now;
  }
  void wrote(std::size_t bytes) noexcept {
    recent_bytes_ = std::min(recent_bytes_ + bytes, 2 * writes_per_memory * max_bytes);
  }

  [[nodiscard]] std::size_t write_bytes() const noexcept {
    return std::clamp(recent_bytes_ / writes_per_memory, min_bytes, max_bytes);
  }
  /// The kernel takes a write only while it has fewer unsent bytes than these.
  [[nodiscard]] std::size_t max_unsent_bytes() const noexcept {
    return std::min(std::bit_ceil(write_bytes()), max_bytes / 4);
  }

private:
  static constexpr nanoseconds memory = std::chrono::milliseconds{50};
  static constexpr std::size_t writes_per_memory = 16;

  std::size_t recent_bytes_ = 0;  ///< At a steady rate, the bytes of one `memory`.
  monotonic_time advanced_at_;
};

}  // namespace troupe::peer
