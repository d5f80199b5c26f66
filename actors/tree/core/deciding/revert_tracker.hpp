/// Lets the leader tell whether a subtree has changed while a session reverts it.
#pragma once

#include <cstddef>
#include <optional>
#include <string>
#include <vector>

#include <troupe/base/txn.hpp>

#include "actors/tree/core/deciding/overlay.hpp"

namespace troupe::tree {

/// Not replicated: a new leader tracks nothing, and so refuses the batches of a running `undo`.
/// Changes that a revert leaves alone do not count: those of ephemeral znodes, those in `untracked`
/// subtrees, and the removal of containers and TTL znodes by the server.
class revert_tracker {
public:
  static constexpr std::size_t max_subtrees = 64;

  /// Tracks the transactions after `last`, instead of the session's previous subtree. Returns
  /// `throttled` at `max_subtrees`.
  [[nodiscard]] error_code track(session_id session, const revert_op& revert, zxid last);
  /// Takes each transaction that the leader proposes. `pending` includes its changes.
  void observe(const txn& decided, const overlay& pending);
  /// Returns the refusal, unless the subtree is known to be unchanged after `revert.since`.
  [[nodiscard]] std::optional<write_result> check(session_id session,
                                                  const revert_op& revert) const;

  void forget(session_id session);
  void clear() noexcept { subtrees_.clear(); }
  [[nodiscard]] bool empty() const noexcept { return subtrees_.empty(); }

private:
  struct subtree {
    session_id session;
    std::string path;
    std::vector<std::string> untracked;
    zxid unchanged_after;           ///< No later transaction of another session changes it.
    std::string changed_path = {};  ///< What that transaction changed, if anything.
  };

  std::vector<subtree> subtrees_;  ///< At most one for each session.
};

}  // namespace troupe::tree
