/// When a leader consults its tree although no client writes, so that the level can change.
#pragma once

#include <optional>
#include <vector>

#include "actors/broadcast/core/empty_write.hpp"
#include "actors/broadcast/core/zab/member.hpp"

namespace troupe::broadcast {

class level_poll {
public:
  /// Returns the offer for a message to the tree.
  [[nodiscard]] level_status take_offer(const zab::member& leader) {
    sent_ = leader.lowest_offer();
    return sent_;
  }

  /// Returns the requests of a batch that `leader` must prepare now: an `empty_write` while a
  /// downgrade waits for retry records to expire, or no request if only the offer has changed.
  [[nodiscard]] std::optional<std::vector<write_request>> take_due(const zab::member& leader,
                                                                   monotonic_time now) {
    if (leader.hands_over()) return std::nullopt;
    const auto offer = leader.lowest_offer();
    if (offer.level < feature_level::v0_3 && leader.required_level() == feature_level::v0_3 &&
        now >= next_write_) {
      next_write_ = now + downgrade_poll_interval;
      return std::vector<write_request>{empty_write()};
    }
    if (offer == sent_) return std::nullopt;
    return std::vector<write_request>{};
  }

private:
  level_status sent_;
  monotonic_time next_write_;
};

}  // namespace troupe::broadcast
