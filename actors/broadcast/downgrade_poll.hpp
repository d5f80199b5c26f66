/// When a leader makes an empty write, so that a downgrade can proceed.
#pragma once

#include "actors/broadcast/core/empty_write.hpp"
#include "actors/broadcast/core/zab/member.hpp"

namespace troupe::broadcast {

/// Polls while the history excludes older releases, although a member needs one of them.
class downgrade_poll {
public:
  /// Returns true if `leader` must prepare an `empty_write` now.
  [[nodiscard]] bool take_due(const zab::member& leader, monotonic_time now) {
    if (leader.hands_over() || !leader.excludes_older_releases() ||
        leader.retry_support() != member_support::not_all || now < next_)
      return false;
    next_ = now + downgrade_poll_interval;
    return true;
  }

private:
  monotonic_time next_;
};

}  // namespace troupe::broadcast
