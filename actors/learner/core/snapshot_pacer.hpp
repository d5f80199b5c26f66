/// Limits how often an observer asks ZooKeeper's leader for a snapshot.
#pragma once

#include <algorithm>

#include <troupe/base/time.hpp>

namespace troupe::zk_learner {

/// Each snapshot makes the leader serialise its whole tree, so a pause follows it. The pause
/// doubles while snapshots recur, from `min_wait` up to 64 times that.
class snapshot_pacer {
public:
  explicit snapshot_pacer(nanoseconds min_wait) : min_wait_(min_wait), max_wait_(64 * min_wait) {}

  /// Records a snapshot that begins at `now`.
  void begin(monotonic_time now) {
    const bool is_recent = wait_ > nanoseconds{0} && now - began_at_ < 2 * max_wait_;
    wait_ = is_recent ? std::min(2 * wait_, max_wait_) : min_wait_;
    began_at_ = now;
  }

  /// Records the newest snapshot of an earlier process, and the pause that the process had set.
  void resume(monotonic_time began_at, nanoseconds wait) {
    wait_ = std::clamp(wait, min_wait_, max_wait_);
    began_at_ = began_at;
  }

  /// Returns the pause after the newest snapshot, or zero before the first one.
  [[nodiscard]] nanoseconds wait() const noexcept { return wait_; }
  /// Returns the time at which that pause ends.
  [[nodiscard]] monotonic_time next_at() const { return began_at_ + wait_; }

private:
  nanoseconds min_wait_, max_wait_;
  nanoseconds wait_{0};
  monotonic_time began_at_;
};

}  // namespace troupe::zk_learner
