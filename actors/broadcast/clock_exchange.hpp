/// Carries the ensemble's time in the broadcast's heartbeats.
#pragma once

#include <cstdint>
#include <memory>
#include <optional>

#include <troupe/sdk/component_context.hpp>
#include <troupe/sdk/ensemble_clock.hpp>

#include "actors/broadcast/core/member_clocks.hpp"
#include "actors/broadcast/core/zab/member.hpp"
#include "actors/broadcast/observer_staleness.hpp"

namespace troupe::broadcast {

/// A ping gives a learner the leader's time, and a pong gives the leader the learner's wall clock.
/// A join gives both to a new leader that has just started. The same messages date an observer's
/// copy.
class clock_exchange {
public:
  /// A ping's round trip includes the leader's wait for that ping, up to a quarter of `sync_limit`.
  clock_exchange(const sdk::component_context& context, nanoseconds sync_limit)
      : local_(context.ports.clock), self_(context.deployment.server),
        time_(sdk::ensemble_clock_of(context)), filter_(sync_limit / 3), staleness_(context) {}

  void stamp(zab::message& outgoing);
  void receive(const zab::member& core, server_id from, const zab::message& incoming);
  /// Gives the quorum's skew to the tree, which steers the clock while this server leads.
  /// Call it also before the tree begins to lead.
  void tick(const zab::member& core);
  /// `is_timely` says whether this member serves with a current proof of a quorum.
  void note_link(bool is_timely) { time_->set_may_lag(!is_timely); }
  [[nodiscard]] observer_staleness& staleness() noexcept { return staleness_; }

private:
  /// Returns an uptime at which the leader had not sent the message yet, if one is known.
  [[nodiscard]] std::optional<monotonic_time> sent_after(const zab::message& incoming) const;

  const sdk::clock& local_;
  const server_id self_;
  const std::shared_ptr<sdk::ensemble_clock> time_;
  std::uint64_t conversation_ = 0;  ///< Of this server's newest `join`.
  monotonic_time joined_at_;
  leader_time_filter filter_;
  skew_table skews_;
  observer_staleness staleness_;
};

}  // namespace troupe::broadcast
