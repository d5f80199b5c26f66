/// Taking locks, one or several at once: decisions of the leader.
#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "core/claims.hpp"
#include "core/ranks.hpp"

namespace locks {

/// What a mount is: fixed by its options.
struct mount_rules {
  std::string path;  ///< the mount; every lock is below it
  dialect how = dialect::curator;
  std::size_t max_claims = 10'000;   ///< of one lock, holders and waiters together
  std::int32_t max_permits = 1'000;  ///< of one semaphore
  /// After the session of a holder has expired, so long nobody else gets what it had.
  troupe::milliseconds lock_delay{0};
};

/// What a caller may name. The leader keeps it for each call that waits, and much for each lease.
inline constexpr std::size_t most_path_bytes = 4096, most_path_components = 100;
inline constexpr std::size_t most_owner_bytes = 1024, most_data_bytes = 64 << 10;

struct wanted_lock {
  std::string path;
  claim_kind kind = claim_kind::mutex;
  candidacy as = {};  ///< of a `leader`
  auto operator<=>(const wanted_lock&) const = default;
};

/// A wish for locks: all of them or none. `request` names it: a retry with the same number, by the
/// same party, finds what the first one made, on whatever server.
struct acquire_ask {
  std::vector<wanted_lock> locks;  ///< see `canonical`
  party who;
  std::uint64_t request = 0;
  std::string data;                ///< of the nodes: what other clients see of the caller
  bool wait = false;               ///< whether to stand in line if one of them is not free
  troupe::identities rights = {};  ///< of the caller, for access control lists
  bool detached = false;           ///< The caller receives no lease, and releases by token.
  bool takes_back = false;         ///< The caller only drops what its earlier attempts have made.
  /// The paths of znodes that the caller cannot release before the call returns.
  std::vector<std::string> holding = {};
};

/// Whether the attempt takes a lease back. A renewal does not: it looks like a delayed attempt.
[[nodiscard]] inline bool may_end_lease(const acquire_ask& ask) noexcept {
  return !ask.detached && ask.takes_back;
}

/// One lock of an ask, after a decision.
struct taken {
  std::string path;
  std::string name;    ///< of the node
  troupe::zxid token;  ///< zero unless held
  bool held = false;
  bool made = false;  ///< by this very decision
  /// There are claims to be made anew, or somebody is to be elected: see `lock_state`.
  bool stale = false;
  std::vector<holder> holders;  ///< unless held: who has it now
  bool shared = false;          ///< See `is_shared`. Set only in a call for several locks.
};

/// Sorts the locks of an ask by path, so that everybody takes them in the same order, and refuses
/// what contradicts itself: no lock, two kinds for one path, a lock below another, paths that are
/// not below the mount.
answer_or_refusal<acquire_ask> canonical(const mount_rules& rules, acquire_ask ask);

/// Makes a node for each lock of which the party has none yet, all in one transaction, if they are
/// all free or if the caller waits. A party that holds a lock holds it again (and with the same
/// token); one that holds the write lock may read too, one that reads may not write.
///
/// Who does not wait is refused. But if an earlier try of the same request has made claims, which
/// would stay in the line for nobody, these are what is given, with empty names where there is
/// none: the caller takes them back. Only a new claim needs the permission to create it.
///
/// A request whose lock was released makes no claim again. A take-back of a lease on several locks
/// after such a release gives the remaining claims, again with empty names for the others.
/// @param ask as `canonical` gave it.
answer_or_refusal<std::vector<taken>> acquire(troupe::decision_tree& tree, const mount_rules& rules,
                                              const acquire_ask& ask);

bool all_held(const std::vector<taken>& locks) noexcept;

/// What the party holds of all that was asked for; nothing unless that is everything. Changes
/// nothing.
std::optional<std::vector<taken>> held_already(troupe::decision_tree& tree,
                                               const mount_rules& rules, const acquire_ask& ask);

/// Whether `path` is one of a node below the mount.
bool is_below(const mount_rules& rules, std::string_view path);
/// Refuses a path that is no node's, or not below the mount.
std::optional<refusal> check_below(const mount_rules& rules, std::string_view path);
/// And one that is too long or too deep. Not for giving back: what is held has to go in any case.
std::optional<refusal> check_path(const mount_rules& rules, std::string_view path);
/// Refuses an owner or data that are too long.
std::optional<refusal> check_claimant(const party& who, std::string_view data);

}  // namespace locks
