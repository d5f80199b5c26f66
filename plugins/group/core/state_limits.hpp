/// The limits of what is stored for one entity. The recipe and the hosts both check them.
#pragma once

#include <cstddef>
#include <string_view>

namespace troupe::groups {

struct size_limit {
  std::string_view name;
  std::size_t max_bytes = 0;
};

/// Together they fit into a znode.
inline constexpr size_limit state_limit{"the maximum size of an entity's state in bytes",
                                        std::size_t{256} << 10U};
inline constexpr size_limit key_limit{"the maximum size of a stored key in bytes",
                                      std::size_t{512} << 10U};
/// These two apply to the messages and the writes to other recipes of one save together.
inline constexpr size_limit sent_limit{"the maximum size of one save's messages in bytes",
                                       std::size_t{256} << 10U};
inline constexpr size_limit sent_count_limit{"the maximum number of one save's messages", 100};

}  // namespace troupe::groups
