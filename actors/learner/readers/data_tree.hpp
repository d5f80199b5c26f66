/// ZooKeeper's znodes and sessions while a snapshot and the log after it are read.
#pragma once

#include <array>
#include <cstdint>
#include <limits>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include <troupe/base/acl.hpp>
#include <troupe/base/ids.hpp>
#include <troupe/base/txn.hpp>

#include "actors/tree/core/state/node_store.hpp"

namespace troupe::zk_data {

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

  /// A `live` tree follows a running ensemble. It updates its digests with every change.
  enum class use : std::uint8_t { import, live };

  /// Has only the root.
  explicit data_tree(use purpose = use::import);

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
  /// A check in a multi, which changes nothing.
  void check(std::string_view path);
  void open_session(session_id session, std::int32_t timeout_ms);
  /// Also removes the session's ephemeral znodes.
  void close_session(session_id session, zxid at);

  /// Removes ephemeral znodes without a session, as ZooKeeper's start does, and resets what differs
  /// between members. Throws `read_error` if a znode's ACL is unknown.
  void finish(zxid last);
  /// Ends the fuzzy part of a live tree; `take_changes` begins here. An ephemeral znode without a
  /// session counts in ZooKeeper's digest, so it gets one. Throws as `finish` does.
  void settle();

  /// Troupe's form of the changes since the last call. A Troupe tree that was equal to this one can
  /// apply them, unless there is a misfit.
  std::vector<txn_change> take_changes() { return std::exchange(changes_, {}); }
  /// Frees the ACLs that no znode has, when enough have gathered. That changes the ACLs' numbers.
  void drop_unused_acls();

  [[nodiscard]] bool is_live() const noexcept { return is_live_; }
  [[nodiscard]] bool is_settled() const noexcept { return is_settled_; }
  /// Whether a live tree has this digest of ZooKeeper's, in any encoding of its paths.
  [[nodiscard]] bool has_digest(std::uint64_t digest) const noexcept;
  /// The digest of a Troupe tree that is equal to this live tree.
  [[nodiscard]] std::uint64_t troupe_digest() const noexcept { return troupe_digest_; }
  /// One znode's share of such a digest.
  [[nodiscard]] std::uint64_t troupe_hash(std::string_view path, const tree::node& node) const;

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
  tree::node& insert(tree::node& parent, std::string_view path, const stored_node& stored);
  void assign(tree::node& node, const stored_node& stored);
  void erase_subtree(tree::node& top);
  void reset_local_state();
  void check_acls() const;
  [[nodiscard]] std::vector<session_id> owners_without_session() const;
  /// Adds a znode to the digests of a live tree, or with a `sign` of -1 takes it out.
  void count(std::string_view path, const tree::node& node, std::int64_t sign);
  void set_children_changed(tree::node& parent, std::string_view child, std::int32_t created,
                            zxid at);
  void note_misfit(std::string_view path);

  tree::node_store nodes_;
  std::map<session_id, std::int32_t> sessions_;
  std::map<session_id, std::set<std::string>> ephemerals_;  ///< No set is empty.
  std::vector<acl> acls_;
  std::vector<std::uint64_t> acl_hashes_;
  std::size_t used_acls_ = 0;  ///< After the last `drop_unused_acls`.
  std::map<acl, std::uint32_t> acl_numbers_;
  std::string first_misfit_;
  std::string cached_parent_path_;
  tree::node* cached_parent_ = nullptr;  ///< The znode at `cached_parent_path_`, or null.
  const bool is_live_;
  bool is_settled_ = false;
  std::vector<txn_change> changes_;
  std::array<std::uint64_t, 3> digests_{};  ///< By `path_encoding`.
  std::uint64_t troupe_digest_ = 0;
};

}  // namespace troupe::zk_data
