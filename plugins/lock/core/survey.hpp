/// All locks of a mount at one moment, for people: who has what, who waits, and who does for ever.
#pragma once

#include <cstddef>
#include <cstdint>
#include <map>
#include <string>
#include <string_view>
#include <vector>

#include "core/blocking.hpp"
#include "core/listing.hpp"

namespace locks {

/// A lock or semaphore that somebody uses.
struct used_lock {
  bool is_semaphore = false;
  std::int32_t permits = 0;  ///< of a semaphore; zero: only its clients know
  /// In the order of their turns. With a semaphore, those who hold have a permit each.
  std::vector<listed_claim> claims;
  std::string problem = {};  ///< Why calls for the lock fail, or why `claims` is incomplete.
};

struct survey {
  std::map<std::string, used_lock> locks;  ///< by path
  troupe::wall_time now;
  bool complete = true;  ///< false: there is more than one look may see
};

inline constexpr std::size_t page_accesses = 16'000;

/// Looks at everything below the mount, and first at what is at and below `path`. Changes nothing.
survey look_around(troupe::decision_tree& tree, const mount_rules& rules, const std::string& path,
                   std::size_t accesses = page_accesses,
                   const troupe::identities& reader = nullptr);

/// One page of the locks at and below a path.
struct lock_page {
  survey listed;
  std::string next;                           ///< The next page's `after`. Empty on the last one.
  std::vector<std::vector<blocking>> cycles;  ///< The deadlocks that block the listed locks.
};

/// The default leaves one more access for each claim's ACL within a decision.
inline constexpr std::size_t list_accesses = 15'000;

/// The caller needs READ at `path`. Leaves out the data of a claim if it is large or the caller may
/// not read it. `after` is empty, or a path at or below `path`.
lock_page list_page(troupe::decision_tree& tree, const mount_rules& rules, const std::string& path,
                    const std::string& after, const troupe::identities& caller,
                    std::size_t accesses = list_accesses);

/// Rings of claims, each of which waits for the next: those because of which somebody waits for
/// ever for a lock at or below `path`. Who waits for permits is taken to go on.
std::vector<std::vector<blocking>> find_rings(const survey& of, std::string_view path);

}  // namespace locks
