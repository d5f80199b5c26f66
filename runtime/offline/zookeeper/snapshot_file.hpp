/// Reads the snapshots of ZooKeeper 3.4 to 3.9.
#pragma once

#include <cstdint>
#include <functional>
#include <optional>

#include "runtime/offline/zookeeper/buffered_input.hpp"
#include "runtime/offline/zookeeper/data_tree.hpp"

namespace troupe::offline::zookeeper {

/// ZooKeeper's digest of its tree after a transaction.
struct recorded_digest {
  zxid at;
  std::uint64_t value = 0;
};

struct snapshot_info {
  zxid newest;  ///< The newest transaction that has left a trace in the snapshot.
  std::optional<recorded_digest> digest;
};

/// Fills a new `data_tree` and verifies the checksums. After a `read_error`, `input` is at the
/// error and the tree is useless. `on_node` is called after each znode.
snapshot_info read_snapshot(buffered_input& input, data_tree& into,
                            const std::function<void()>& on_node);

}  // namespace troupe::offline::zookeeper
