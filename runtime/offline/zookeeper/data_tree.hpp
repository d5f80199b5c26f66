/// ZooKeeper's znodes and sessions while a snapshot and the log after it are read.
#pragma once

#include <cstdint>
#include <limits>
#include <map>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include <troupe/base/acl.hpp>
#include <troupe/base/ids.hpp>

#include "actors/tree/core/state/node_store.hpp"

namespace troupe::offline::zookeeper {

/// A znode as ZooKeeper stores it. `cversion` counts the children that were ever created.
struct stored_node {
  std::optional<std::string_view> data;
  std::uint32_t acl = 0;  ///< From `data_tree::number_of`.
  zxid czxid, mzxid, pzxid;
  std::int64_t ctime_ms = 0, mtime_ms = 0;
  std::int32_t version = 0, cversion = 0, aversion = 0;
  std::uint64_t owner = 0;  ///< A session, or the mark of a container or a TTL znode.
};

/// A ZooKeeper snapshot is fuzzy: each znode is from some moment at or after the snapshot's zxid.
/// Every change therefore accepts a tree that already has it, or later ones. A change that finds a
/// later state may undo that state, because the rest of the log repeats it.
class data_tree {
public:
  /// The ACL of a znode that was created after its snapshot's ACL table was written.
  static constexpr std::uint32_t unknown_acl = std::numeric_limits<std::uint32_t>::max();
  static constexpr std::uint32_t open_acl = 0;

  /// Has only the root.
  data_tree();

  std::uint32_t number_of(acl list);
  /// Adds a znode of a snapshot. Throws `read_error` if it is there or its parent is not.
  void restore(std::string_view path, const stored_node& stored);
  /// Adds `/zookeeper` and its two children where they are missing.
  void add_built_in_nodes();

  /// `parent_cversion` is -1 in the oldest logs, which do not record it.
  void create(std::string_view path, const stored_node& stored, std::int32_t parent_cversion);
  void remove(std::string_view path, zxid at);
  void set_data(std::string_view path, std::optional<std::string_view> data, std::int32_t version,
                zxid at, std::int64_t time_ms);
  void set_acl(std::string_view path, std::uint32_t number, std::int32_t aversion);
  void open_session(session_id session, std::int32_t timeout_ms);
  /// Also removes the session's ephemeral znodes.
  void close_session(session_id session, zxid at);

  /// Removes ephemeral znodes without a session, as ZooKeeper's start does, and resets what differs
  /// between members. Throws `read_error` if a znode's ACL is unknown.
  void finish(zxid last);

  [[nodiscard]] const tree::node_store& nodes() const noexcept { return nodes_; }
  /// Timeouts in milliseconds.
  [[nodiscard]] const std::map<session_id, std::int32_t>& sessions() const noexcept {
    return sessions_;
  }
  /// Indexed by `tree::node::acl`.
  [[nodiscard]] const std::vector<acl>& acls() const noexcept { return acls_; }
  /// The path of the first change that did not fit the tree; empty if all did. Only a fuzzy
  /// snapshot or missing transactions explain such a change.
  [[nodiscard]] const std::string& first_misfit() const noexcept { return first_misfit_; }

private:
  tree::node* parent_of(std::string_view path);
  void insert(tree::node& parent, std::string_view path, const stored_node& stored);
  void assign(tree::node& node, const stored_node& stored);
  void erase_subtree(tree::node& top);
  void reset_local_state();
  void note_misfit(std::string_view path);

  tree::node_store nodes_;
  std::map<session_id, std::int32_t> sessions_;
  /// Every ephemeral znode by its owner, and paths that the session has deleted since.
  std::map<session_id, std::vector<std::string>> ephemerals_;
  std::vector<acl> acls_;
  std::map<acl, std::uint32_t> acl_numbers_;
  std::string first_misfit_;
  std::string cached_parent_path_;
  tree::node* cached_parent_ = nullptr;  ///< The znode at `cached_parent_path_`, or null.
};

}  // namespace troupe::offline::zookeeper
