/// The part of a leader's snapshot that a learner has received and not yet stored.
#pragma once

#include <cstdint>
#include <deque>
#include <optional>
#include <utility>

#include "actors/broadcast/core/zab/effects.hpp"

namespace troupe::broadcast::zab {

/// The leader sends ahead, while storage takes one request at a time. A new queue waits for storage
/// to answer `install_begin`.
class chunk_queue {
public:
  /// Both return false if the message breaks the protocol.
  [[nodiscard]] bool add(blob chunk) {
    if (has_end_ || waiting_.size() >= max_unacked_chunks) return false;
    waiting_.push_back(std::move(chunk));
    ++received_;
    return true;
  }
  [[nodiscard]] bool add(const snapshot_end& end) noexcept {
    return end.chunks == received_ && !std::exchange(has_end_, true);
  }

  /// Storage has answered the last request.
  void stored() noexcept { is_storing_ = false; }
  /// Returns the next chunk, if storage is ready for it.
  [[nodiscard]] std::optional<blob> take() {
    if (is_storing_ || waiting_.empty()) return std::nullopt;
    is_storing_ = true;
    std::optional chunk{std::move(waiting_.front())};
    waiting_.pop_front();
    return chunk;
  }
  /// Whether storage has all chunks of the snapshot.
  [[nodiscard]] bool is_complete() const noexcept {
    return has_end_ && !is_storing_ && waiting_.empty();
  }

private:
  std::deque<blob> waiting_;
  std::uint64_t received_ = 0;
  bool is_storing_ = true;
  bool has_end_ = false;
};

}  // namespace troupe::broadcast::zab
