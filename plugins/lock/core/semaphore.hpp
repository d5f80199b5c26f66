/// Semaphores: decisions of the leader.
///
/// Every child of the semaphore's `leases` is a permit that is taken. Who waits stands in line for
/// the exclusive lock beside them, just as the clients of the dialects do; whoever is first there
/// takes permits as soon as there are enough.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "core/acquire.hpp"
#include "core/release.hpp"

namespace locks {

struct permits_ask {
  std::string path;
  std::int32_t count = 1;  ///< how many are wanted, all or none
  /// How many the semaphore has. Zero: as it was set before. Another number than was set before is
  /// refused; see `resize`.
  std::int32_t permits = 0;
  party who;
  std::uint64_t request = 0;
  std::string data;
  bool wait = false;
  troupe::identities rights = {};  ///< of the caller, for access control lists
  bool detached = false;           ///< The caller receives no lease, and releases by token.
  bool takes_back = false;         ///< The caller only drops what its earlier attempts have made.
  /// The paths of znodes that the caller cannot release before the call returns.
  std::vector<std::string> holding = {};
};

struct permits_taken {
  bool held = false;
  troupe::zxid token;               ///< if held: zxid that created the leases
  std::vector<std::string> leases;  ///< paths of their nodes
  std::string queued;               ///< path of the node in the line; empty if held
  // Unless held, and if somebody waits:
  std::int32_t permits = 0;                ///< that the semaphore has
  std::vector<std::string> taken_by = {};  ///< names of all leases
  bool made = false;                       ///< This decision took the permits.
};

/// Refuses what contradicts itself.
std::optional<refusal> check(const mount_rules& rules, const permits_ask& ask);

/// Takes permits if nobody is before the caller and enough are free; otherwise the caller gets a
/// place in the line. Asked again with the same request id, it finds what it has, and takes the
/// permits as soon as it can: whoever waits in the line gets its turn by this very decision. Who
/// does not wait any longer is told of that place, to give it up. Who has permits or a place
/// needs no permission for them any more.
answer_or_refusal<permits_taken> acquire_permits(troupe::decision_tree& tree,
                                                 const mount_rules& rules, const permits_ask& ask);

/// Gives all permits back that were taken with this token. As with `release`, a second time is no
/// error. Returns whether they were held until now.
answer_or_refusal<bool> release_permits(troupe::decision_tree& tree, const mount_rules& rules,
                                        const release_ask& ask);

/// The end of a wait: the permits, if they were free after all, or the place in the line is given
/// up, if all of `only_if` is still so. `even_if_held` gives them back too. Returns what is held,
/// or the place that is kept.
answer_or_refusal<permits_taken> withdraw_permits(troupe::decision_tree& tree,
                                                  const mount_rules& rules, const permits_ask& ask,
                                                  bool even_if_held,
                                                  const std::vector<blocking>& only_if = {});

/// The number of permits that is set; zero if there is none.
std::int32_t permits_of(troupe::decision_tree& tree, const std::string& path);
/// The same for the data of a semaphore's znode.
std::int32_t parse_permits(std::string_view text);

/// Sets how many permits there are. Those that are taken stay so, even if they are too many.
/// Refuses a node with other content than a number of permits.
std::optional<refusal> resize(troupe::decision_tree& tree, const mount_rules& rules,
                              const std::string& path, std::int32_t permits,
                              const troupe::identities& rights = {});

/// Whether `acquire_permits` has created this semaphore or parent, so that it may expire. The data
/// belongs to the dialect, so the stat carries the mark: the creating transaction writes the znode
/// once more than necessary. Any later write removes the mark.
bool is_implicit(const troupe::tree_view::node_facts& node);

/// The znode with the `expired_names` of the mount's semaphores, whose numbers are their sizes. It
/// is not below a closed `.sdk`, so that clients can still delete the whole mount.
std::string expired_sizes_path(const mount_rules& rules);
/// Refuses a path at or below that znode. `path` must be below the mount.
std::optional<refusal> check_not_reserved(const mount_rules& rules, std::string_view path);

}  // namespace locks
