/// Whether a member serves, and what its gateways may know of that.
#pragma once

#include <cstddef>
#include <cstdint>
#include <utility>

#include <troupe/roles/broadcast.hpp>

#include "actors/broadcast/core/zab/member.hpp"
#include "actors/broadcast/peer_outbox.hpp"
#include "actors/broadcast/serving_deadline.hpp"

namespace troupe::broadcast {

/// Gateways learn at once that the member stops serving. They learn that it serves only when the
/// tree and its listeners have everything that was delivered before. An empty `load` serves as the
/// barrier for that.
class serving_state {
public:
  /// See `serving_changed::unnoticed` for `max_unnoticed`.
  serving_state(server_id self, nanoseconds max_unnoticed)
      : self_(self), max_unnoticed_(max_unnoticed) {}

  /// The core serves. The caller sends a barrier to the tree.
  void begin(bool leads, monotonic_time now);
  void end() noexcept { serves_ = leads_ = announced_ = began_ = false; }
  /// Returns true once after `begin`.
  [[nodiscard]] bool take_began() noexcept { return std::exchange(began_, false); }

  [[nodiscard]] bool awaits_barrier() const noexcept { return barriers_ > 0; }
  /// The tree has answered a barrier. Returns true if the gateways must be notified now.
  [[nodiscard]] bool barrier_passed();
  /// Returns true if the gateways must be notified now. A member that serves loses its links
  /// because of the doubt, and notifies them then.
  [[nodiscard]] bool doubt_history(bool in_doubt) noexcept {
    return std::exchange(history_in_doubt_, in_doubt) != in_doubt && !announced_;
  }
  void tree_replaced() noexcept { replaced_ = true; }
  /// Returns true once after `tree_replaced`.
  [[nodiscard]] bool take_replaced() noexcept { return std::exchange(replaced_, false); }

  [[nodiscard]] bool serves() const noexcept { return serves_; }
  [[nodiscard]] bool leads() const noexcept { return leads_; }
  [[nodiscard]] bool announced() const noexcept { return announced_; }
  [[nodiscard]] monotonic_time since() const noexcept { return since_; }
  /// Whether no write can commit over the links that are up.
  [[nodiscard]] bool lacks_quorum(const zab::member& core, const peer_outbox& peers) const;
  /// The gateways' view. `core` is null until the history is recovered.
  [[nodiscard]] role::broadcast::server_mode mode(const zab::member* core) const;
  [[nodiscard]] role::broadcast::serving_changed
  announcement(const zab::member* core, std::uint32_t start, const serving_deadline& limit) const;

private:
  const server_id self_;
  const nanoseconds max_unnoticed_;
  bool serves_ = false;
  bool leads_ = false;      ///< Implies `serves_`.
  bool announced_ = false;  ///< The gateways know that the member serves. Implies `serves_`.
  bool began_ = false;
  bool replaced_ = false;
  bool history_in_doubt_ = false;
  std::size_t barriers_ = 0;  ///< Sent to the tree, and not answered yet.
  monotonic_time since_;
};

}  // namespace troupe::broadcast
