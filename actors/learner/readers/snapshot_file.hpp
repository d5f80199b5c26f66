/// Reads the snapshots of ZooKeeper 3.4 to 3.9.
#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <optional>

#include "actors/learner/readers/buffered_input.hpp"
#include "actors/learner/readers/data_tree.hpp"

namespace troupe::zk_data {

/// ZooKeeper's digest of its tree after a transaction.
struct recorded_digest {
  zxid at;
  std::uint64_t value = 0;
};

struct snapshot_info {
  zxid newest;  ///< The newest transaction that has left a trace in the snapshot.
  std::optional<recorded_digest> digest;
};

/// Reads the sessions, ACLs and znodes of a snapshot into a new tree, one record at a time. A file
/// has a header before them, and checksums behind them. A leader sends them bare.
class snapshot_body {
public:
  explicit snapshot_body(data_tree& into) : tree_(into) {}

  /// Reads one record, and returns whether it was a znode. If `input` fails, nothing has changed,
  /// and the call can be repeated with more bytes. Throws `read_error` for an invalid record.
  bool read(zk::jute_reader& input);
  [[nodiscard]] bool is_complete() const noexcept { return part_ == part::end; }
  /// The newest transaction that has left a trace in the znodes.
  [[nodiscard]] zxid newest() const noexcept { return newest_; }

private:
  enum class part : std::uint8_t { session_count, sessions, acl_count, acls, znodes, end };

  bool read_node(zk::jute_reader& input);

  data_tree& tree_;
  part part_ = part::session_count;
  std::int32_t remaining_ = 0;  ///< Sessions or ACLs.
  std::map<std::int64_t, std::uint32_t> acl_numbers_{{-1, data_tree::open_acl}};
  zxid newest_;
};

/// Fills a new `data_tree` and verifies the checksums. After a `read_error`, `input` is at the
/// error and the tree is useless. `on_node` is called after each znode.
snapshot_info read_snapshot(buffered_input& input, data_tree& into,
                            const std::function<void()>& on_node);

}  // namespace troupe::zk_data
