/// The part of a snapshot that is on its way to a learner.
#pragma once

#include <cstddef>
#include <cstdint>
#include <numeric>
#include <utility>
#include <vector>

#include "actors/broadcast/core/zab/messages.hpp"

namespace troupe::broadcast::zab {

/// Decides when the leader reads the next chunk. Storage takes one read at a time, and a new window
/// waits for the snapshot's beginning, which counts as a message without bytes.
class chunk_window {
public:
  /// Enough for 100 MB/s at a round trip of 80 ms, and far below a link's `max_unsent_bytes`.
  static constexpr std::size_t max_bytes = std::size_t{8} << 20U;

  /// Storage has answered the read, and the leader sends the result.
  void sent(std::size_t bytes) {
    unacked_.push_back(bytes);
    ++messages_;
    is_reading_ = false;
  }
  /// Returns false if no message was unacknowledged.
  [[nodiscard]] bool acknowledge() {
    if (unacked_.empty()) return false;
    unacked_.erase(unacked_.begin());
    return true;
  }
  /// Returns true if the caller must read a chunk now. The read that finds the end is the last.
  [[nodiscard]] bool begin_read() {
    const auto bytes = std::reduce(unacked_.begin(), unacked_.end());
    return unacked_.size() < max_unacked_chunks && bytes < max_bytes &&
           !std::exchange(is_reading_, true);
  }
  [[nodiscard]] std::uint64_t chunks_sent() const noexcept { return messages_ - 1; }

private:
  std::vector<std::size_t> unacked_;  ///< The sizes, oldest first.
  std::uint64_t messages_ = 0;
  bool is_reading_ = true;
};

}  // namespace troupe::broadcast::zab
