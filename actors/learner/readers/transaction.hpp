/// Decodes the transactions of ZooKeeper 3.4 to 3.9 and applies them to a `data_tree`.
#pragma once

#include <cstdint>
#include <optional>
#include <string_view>
#include <vector>

#include "actors/learner/readers/data_tree.hpp"

namespace troupe::zk_data {

struct applied_transaction {
  session_id session;
  std::int32_t xid = 0;  ///< The number of the client's request.
  wall_time time;
  txn_kind kind = txn_kind::reap;
  /// Empty unless ZooKeeper has refused the request. A multi has one entry for each operation.
  std::vector<error_code> errors;
  bool is_reconfig = false;
  bool changed_znodes = false;
  std::optional<std::uint64_t> digest;  ///< Of ZooKeeper's tree after the transaction.
};

/// Both functions take a result of `log_file::next`, and throw `read_error` if it is invalid.
zxid zxid_of(std::string_view transaction);
applied_transaction apply_transaction(std::string_view transaction, data_tree& tree);

}  // namespace troupe::zk_data
