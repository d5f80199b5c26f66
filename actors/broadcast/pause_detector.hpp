/// Notices that a serving member's process was paused.
#pragma once

#include <atomic>
#include <memory>

#include <troupe/base/time.hpp>

namespace troupe::broadcast {

/// After a long pause, the other members may have dropped this one, and may be about to expire its
/// clients' sessions. Their older messages still wait in the sockets, and would make this member
/// believe for another `sync_limit` that it is in the quorum.
class pause_detector {
public:
  using deadline = std::shared_ptr<std::atomic<monotonic_time>>;

  pause_detector(nanoseconds sync_limit, nanoseconds tick_interval)
      : sync_limit_(sync_limit), tick_interval_(tick_interval) {}

  /// The member begins to serve. Makes a new deadline, so that an expired one stays expired.
  void watch(bool leads);
  void stop_watching() noexcept { serves_until_.reset(); }
  /// Call before every step of the core. Extends the deadline, unless the last step is too old.
  void step(monotonic_time now);

  [[nodiscard]] monotonic_time last_step() const noexcept { return last_step_; }
  /// Whether the member must look for its leader again.
  [[nodiscard]] bool paused() const noexcept { return serves_until_ && paused_; }
  /// For `serving_changed::valid_until`. Null unless the detector watches.
  [[nodiscard]] const deadline& serves_until() const noexcept { return serves_until_; }
  /// The time that a leader allows for a member to pause and then notice its isolation.
  [[nodiscard]] nanoseconds max_unnoticed() const noexcept { return 2 * sync_limit_; }

private:
  const nanoseconds sync_limit_, tick_interval_;
  nanoseconds max_pause_{0};
  monotonic_time last_step_;
  deadline serves_until_;
  bool paused_ = false;  ///< A pause has happened since `watch`, so the deadline no longer moves.
};

}  // namespace troupe::broadcast
