/// What a deployment can choose about the tree.
#pragma once

#include "actors/tree/core/state/acl_schemes.hpp"

#include <cstddef>
#include <cstdint>

#include <troupe/base/time.hpp>

namespace troupe::tree {

/// How much of the work of listing children is done at a time. A child takes 20 ns, or a few times
/// that when nothing of it is in the caches, so a step takes some tenths of a millisecond.
struct listing_limits {
  /// A list of so few is made with its read, whatever else is done.
  std::size_t children_at_once = 256;
  /// Of longer lists, as many together are made with the reads of one message. What is more waits
  /// in the line, where a step makes as many and about as many bytes.
  std::size_t children_per_step = 4096;
  std::size_t bytes_per_step = 256 * 1024;
  /// Names that went while lists wait; over it, these are given up.
  std::size_t removed_bytes = 16 << 20;
};

struct tree_options {
  bool extended_types = false;  ///< TTL nodes
  bool enforce_quota = false;   ///< Only for plain quotas; the others are always enforced.
  bool skip_acl = false;  ///< Every ACL grants every permission to every client.
  scheme_set schemes;
  /// A container that never had a child goes after this time; zero: never.
  milliseconds container_never_used{0};
  listing_limits listings;
  /// What a transaction may have, about. Every link between servers carries twice as much, so what
  /// is in the history can be told to everybody.
  std::size_t transaction_bytes = 128 << 20;
  /// Limits the ephemeral znodes of one session, so that one transaction could delete them all.
  std::size_t session_end_bytes = 32 << 20;
  /// A session with more ephemeral znodes ends in steps, because no other request is served while
  /// one transaction is prepared or applied.
  std::size_t atomic_session_end = 10'000;
  std::size_t session_end_step = 1'000;  ///< The znodes that one such step deletes.
  /// How often a decision, a script or a guard may look at the tree or change it.
  std::size_t decision_accesses = 20'000;
  /// Of memory for the newest changes, for those who follow the tree; zero: none are kept.
  std::size_t change_window_bytes = 0;
  /// The limit of `state::size_bytes`. Zero: none.
  std::uint64_t max_bytes = 0;
  /// A retry record lives at least so long.
  milliseconds retry_window{120'000};
  /// The memory for retry records.
  std::size_t max_retry_bytes = std::size_t{256} << 20U;
  /// The memory for the watches of this server's clients. Zero: no limit.
  std::uint64_t max_watch_bytes = 0;
  /// A leader that finds no access policy stores one with the mode `on`.
  bool initial_access_control = false;
};

}  // namespace troupe::tree
