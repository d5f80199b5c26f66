/// Decodes the transactions of ZooKeeper 3.4 to 3.9 and applies them to a `data_tree`.
#pragma once

#include <cstdint>
#include <optional>
#include <string_view>

#include "runtime/offline/zookeeper/data_tree.hpp"

namespace troupe::offline::zookeeper {

struct applied_transaction {
  bool changed_znodes = false;
  std::optional<std::uint64_t> digest;  ///< Of ZooKeeper's tree after the transaction.
};

/// Both functions take a result of `log_file::next`, and throw `read_error` if it is invalid.
zxid zxid_of(std::string_view transaction);
applied_transaction apply_transaction(std::string_view transaction, data_tree& tree);

}  // namespace troupe::offline::zookeeper
