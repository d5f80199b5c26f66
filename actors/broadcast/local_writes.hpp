/// The writes of this server's gateways, from their submission until their outcome is delivered.
#pragma once

#include <cstddef>
#include <vector>

#include "actors/broadcast/core/unresolved_writes.hpp"
#include "actors/broadcast/core/zab/effects.hpp"
#include "actors/broadcast/core/zab/history.hpp"

namespace troupe::broadcast {

/// Gives each write one outcome, also when leaders change: the write is rejected here, sent to the
/// next leader again, or reported as having an unknown outcome.
class local_writes {
public:
  struct submission {
    std::vector<zab::proposal> rejected;   ///< Verdicts for this server's tree.
    std::vector<write_request> untracked;  ///< No client waits for these, so they are not kept.
  };

  /// At most `max_sent_bytes` of writes are with the leader at a time.
  local_writes(server_id self, std::size_t max_sent_bytes)
      : self_(self), unresolved_(max_sent_bytes) {}

  /// The tree has recovered everything up to `committed`.
  void start_at(zxid committed) noexcept { last_delivered_ = committed; }
  /// Moves from `requests`. A decision is accepted only if this server `leads`.
  [[nodiscard]] submission submit(std::vector<write_request>& requests, bool leads);
  /// Returns the writes that the current leader can be sent now, followed by `untracked`.
  [[nodiscard]] std::vector<write_request> take_unsent(std::vector<write_request> untracked);
  /// Returns verdicts for the unsent decisions. Call it if another server leads.
  [[nodiscard]] std::vector<zab::proposal> reject_decisions();
  /// Forgets the writes whose outcomes are in `committed`, and inserts the lost outcomes.
  void resolve(std::vector<zab::proposal>& committed);

  void leader_lost() noexcept { unresolved_.leader_lost(); }
  /// This server has a leader again, and `history` is synchronised with it.
  void leader_found(const zab::history& history);
  /// The snapshot at `base` has replaced the tree. It may contain the outcome of any write.
  void tree_replaced(zxid base) noexcept;

  [[nodiscard]] bool may_send() const noexcept { return unresolved_.may_send(); }
  [[nodiscard]] std::size_t size() const noexcept { return unresolved_.size(); }

private:
  [[nodiscard]] verdict reject(const write_request& request, error_code error) const;
  void advance(zxid delivered);

  const server_id self_;
  unresolved_writes unresolved_;
  zxid last_delivered_;  ///< The tree has been sent this transaction. Verdicts stand behind it.
};

}  // namespace troupe::broadcast
