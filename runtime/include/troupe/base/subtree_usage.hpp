/// The result of `troupe du`.
/// @internal Not part of the supported interface (docs/reference/interface.md).
#pragma once

#include <cstddef>
#include <cstdint>
#include <string>
#include <vector>

namespace troupe {

/// The counts of a znode and of all znodes below it.
struct subtree_size {
  std::uint64_t znodes = 0;
  std::uint64_t bytes = 0;    ///< As `max_bytes` counts them, without ACLs.
  std::uint64_t watches = 0;  ///< One for each connection and znode that it watches.

  subtree_size& operator+=(const subtree_size& more) noexcept {
    znodes += more.znodes;
    bytes += more.bytes;
    watches += more.watches;
    return *this;
  }
  bool operator==(const subtree_size&) const = default;
};

struct subtree_usage {
  static constexpr std::uint32_t default_limit = 20;
  static constexpr std::uint32_t max_limit = 1000;
  static constexpr std::size_t max_name_bytes = 1024;

  struct child {
    std::string name;
    bool is_name_cut = false;  ///< `name` has only the first `max_name_bytes`.
    subtree_size size = {};
  };

  subtree_size total = {};          ///< Includes the znode itself.
  std::vector<child> largest = {};  ///< The child with the most bytes is first.
  std::uint64_t other_children = 0;
  subtree_size others = {};  ///< The sum of the children that are not in `largest`.
};

}  // namespace troupe
