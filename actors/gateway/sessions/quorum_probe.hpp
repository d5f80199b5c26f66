/// Lets a stopping gateway find out that its unanswered writes cannot commit.
#pragma once

#include <troupe/roles/broadcast.hpp>
#include <troupe/sdk/ports.hpp>

namespace troupe::gateways {

/// A stopping gateway waits for the replies to its writes, which is pointless without a quorum. The
/// probe polls the broadcast, because the quorum can also be lost after the stop has begun.
class quorum_probe {
public:
  explicit quorum_probe(sdk::timers& timers) : timers_(timers) {}

  /// Sends `inspect` regularly until `stop`. A gateway that stops promptly sends none.
  void start(const role::broadcast::actor& broadcast, const role::broadcast::asker& gateway);
  /// Call when the actor exits.
  void stop() noexcept { timer_.reset(); }
  /// Whether `answer` belongs to a probe and reports that there is no quorum.
  [[nodiscard]] static bool found_no_quorum(const role::broadcast::inspection& answer) noexcept;

private:
  sdk::timers& timers_;
  sdk::timer timer_;  ///< Holds the handles, so that `stop` releases the gateway.
};

}  // namespace troupe::gateways
