/// Moves the leadership to a voter that can serve more recipes.
#pragma once

#include <chrono>
#include <memory>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include <troupe/sdk/mount_board.hpp>

#include "actors/broadcast/core/zab/member.hpp"

namespace troupe::broadcast {

/// Recipes run only on the leader. The heir serves all that the leader serves and more, so the
/// leadership cannot move in a cycle. Quarantines are not on the board, and move nothing.
class recipe_handover {
public:
  struct plan {
    server_id heir;
    std::string mount;  ///< One that the heir serves, and this server does not.
  };
  static constexpr nanoseconds first_delay = std::chrono::seconds{2};
  static constexpr nanoseconds max_delay = std::chrono::minutes{5};
  /// A server that could not lead declines a handover for this long.
  static constexpr nanoseconds decline_time = std::chrono::minutes{1};

  /// `board` is null in tests without a deployment.
  explicit recipe_handover(std::shared_ptr<const sdk::mount_board> board)
      : board_(std::move(board)) {}

  /// Starts a handover if one is due. `is_busy`: the members are being changed.
  void tick(zab::member& core, bool is_busy, monotonic_time now);
  /// Returns the handover that a leader with these learners must start now, and backs off.
  [[nodiscard]] std::optional<plan> take_due(const zab::overview& ensemble, monotonic_time now);

  void withdrew(monotonic_time now) noexcept { declines_until_ = now + decline_time; }
  void stamp(zab::message& message, monotonic_time now) const noexcept {
    if (auto* const answer = std::get_if<zab::pong>(&message.body))
      answer->declines_lead = now < declines_until_;
  }
  /// Names the mounts that other members have and this one lacks.
  void add_facts(std::vector<std::pair<std::string, std::string>>& facts) const;

private:
  const std::shared_ptr<const sdk::mount_board> board_;
  nanoseconds delay_{0};
  monotonic_time next_attempt_;
  monotonic_time declines_until_;
};

}  // namespace troupe::broadcast
