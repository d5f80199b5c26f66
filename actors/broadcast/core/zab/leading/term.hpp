/// The state that all parts of a leader read.
#pragma once

#include <cstdint>
#include <optional>
#include <string>

namespace troupe::broadcast::zab {

enum class leader_phase {
  discovery,        ///< The leader waits for a quorum to report its promises.
  proposing_epoch,  ///< The leader's own promise is being stored.
  promising,        ///< The leader waits for a quorum to promise.
  claiming,         ///< The leader's own claim is being stored.
  synchronization,  ///< The leader waits for a quorum to store its history.
  sharing,          ///< A founder's `shared` flag is being stored.
  broadcast,
};

/// One attempt to lead. Only `epoch_discovery` changes it.
struct leader_term {
  leader_phase phase = leader_phase::discovery;
  std::uint32_t epoch = 0;  ///< Zero during `discovery`.
  bool was_alone = false;   ///< At the start, no other server was known to have this history.
  bool founding = false;    ///< This server alone has committed all that was ever committed.

  [[nodiscard]] bool established() const noexcept { return phase == leader_phase::broadcast; }
};

/// The reason for which the leader must step down, if there is one.
using step_down = std::optional<std::string>;

}  // namespace troupe::broadcast::zab
