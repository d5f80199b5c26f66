/// Notices a disk that hangs while a server promises or claims an epoch.
#pragma once

#include <algorithm>
#include <optional>
#include <utility>

#include "actors/broadcast/core/zab/settings.hpp"

namespace troupe::broadcast::zab {

/// An idle server cannot know that its disk hangs, so it takes part in an election as a healthy
/// one. The write of the new epoch is the first that shows the fault.
///
/// A slow disk looks the same at first. The watch therefore fires only once until the server has
/// served again: if all disks are slow, each voter causes at most one more election.
class epoch_write_watch {
public:
  explicit epoch_write_watch(const settings& fixed)
      : limit_(std::max(fixed.sync_limit / 4, 2 * fixed.ping_interval)) {}

  void write_began() noexcept { is_writing_ = true; }
  void write_ended() noexcept {
    is_writing_ = false;
    waiting_since_.reset();
  }
  void served() noexcept { has_fired_ = false; }

  /// Call it at each tick. Only time in which the other voters could do without this server counts,
  /// so a voter that has just returned takes part in the election that follows.
  [[nodiscard]] bool fires(monotonic_time now, bool is_dispensable) noexcept {
    if (!is_writing_ || !is_dispensable) {
      waiting_since_.reset();
      return false;
    }
    if (!waiting_since_) waiting_since_ = now;
    return now - *waiting_since_ >= limit_ && !std::exchange(has_fired_, true);
  }

private:
  nanoseconds limit_;
  bool is_writing_ = false;
  bool has_fired_ = false;
  std::optional<monotonic_time> waiting_since_;
};

}  // namespace troupe::broadcast::zab
