/// The peer links' side of the fault board (docs/extend/plugin-faults.md).
#pragma once

#include <cstdint>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <utility>

#include <troupe/sdk/fault_board.hpp>

#include "actors/peer/fault_courier.hpp"

namespace troupe::peer {

/// Takes in the other members' notices, and knows which of this server's stored notices each member
/// still has to get.
class fault_exchange {
public:
  /// Without a board, it does nothing.
  explicit fault_exchange(std::shared_ptr<sdk::fault_board> board) : board_(std::move(board)) {}

  /// A handler that runs for `limit` could cost this server its links.
  void limit_stalls(nanoseconds limit);
  /// Replaces the board's courier. The simulator gets none, because it has no real sockets.
  void set_courier(fault_courier courier);

  /// `sender` has proven itself in a handshake that carried these bytes.
  void receive(server_id sender, std::string_view notice);

  /// Returns the next encoded notice for a member that has a link, and counts the attempt.
  [[nodiscard]] std::optional<std::string> next_for(server_id member);
  /// The member has taken the last notice that `next_for` returned for it.
  void delivered(server_id member);
  /// The member's links are gone, so it may restart without its notices.
  void forget(server_id member) { progress_.erase(member); }

private:
  /// A member may refuse every attempt, for example after a change of its secret.
  static constexpr int max_attempts = 3;

  struct member_progress {
    std::map<std::uint64_t, int> attempts;  ///< By notice. `max_attempts` once it is delivered.
    std::uint64_t current = 0;
  };

  const std::shared_ptr<sdk::fault_board> board_;
  std::map<server_id, member_progress> progress_;
};

}  // namespace troupe::peer
