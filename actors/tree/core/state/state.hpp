/// The replicated state: what every server agrees on after the same transactions.
#pragma once

#include <cstdint>
#include <set>
#include <string>
#include <string_view>

#include <absl/container/flat_hash_set.h>

#include <troupe/base/clock_steps.hpp>
#include <troupe/base/stat.hpp>
#include <troupe/base/txn.hpp>

#include "actors/tree/core/policy/authorizer.hpp"
#include "actors/tree/core/state/acl_table.hpp"
#include "actors/tree/core/state/child_order.hpp"
#include "actors/tree/core/state/level_record.hpp"
#include "actors/tree/core/state/mount_table.hpp"
#include "actors/tree/core/state/node_store.hpp"
#include "actors/tree/core/state/quota.hpp"
#include "actors/tree/core/state/retry_store.hpp"
#include "actors/tree/core/state/session_table.hpp"

namespace troupe::tree {

/// Sees nodes just before they change. Snapshots and lists of children use it.
class change_observer {
public:
  virtual ~change_observer() = default;
  /// The node is about to change or, if `vanishes`, to be erased.
  virtual void about_to_change(node& which, bool vanishes) = 0;
};

/// Nodes, sessions and the key of passwords, with everything derived from them: digest, quota
/// usage, counters, indexes. Changes come one by one from decided transactions and cannot be
/// refused for reasons of content; a change that does not fit the state returns what is wrong,
/// which means that the transaction was not made for this state.
class state {
public:
  /// A new tree: the root and the built-in nodes.
  state();

  using fault = const char*;  ///< null if all is well
  /// Those that leave a node give it in `which`, so that nobody needs to look for it again.
  fault apply(const change::create_node& c, zxid at, wall_time now, const node*& which);
  /// `list` becomes the node's, if not everybody may read under it.
  fault apply(const change::delete_node& c, zxid at, acl_pointer& list);
  fault apply(const change::set_data& c, zxid at, wall_time now, const node*& which);
  fault apply(const change::set_acl& c, const node*& which);
  fault apply(const change::create_session& c);
  fault apply(const change::close_session& c);
  fault apply(const change::set_secret& c);
  /// Makes the passwords that ZooKeeper gave to imported sessions invalid.
  void forget_imported_passwords();
  /// A client has made this transaction.
  void note_write(const txn& decided) {
    sessions_.wrote(decided.session, decided.origin.server, decided.zxid, decided.user);
  }
  /// The session remembers the answer to this request. Nothing happens if it is gone.
  void remember(session_id session, remembered_request request);
  /// Counts the bytes of a recipe's mount from now on.
  void set_mount(const std::string& path, mount_limits limits);
  void remove_mount(const std::string& path);
  void stop_enforcing_acls() {
    acls_.stop_enforcing();
    access_.stop_enforcing_acls();
  }
  /// Takes the time and the clock step of the transaction that is being applied.
  void advance_time(const txn& decided);
  /// The transaction is complete.
  void set_applied(zxid at) noexcept { applied_ = at; }

  [[nodiscard]] zxid applied() const noexcept { return applied_; }
  [[nodiscard]] const node* find(std::string_view path) const { return nodes_.find(path); }
  [[nodiscard]] const acl_table::entry& acl_of(const node& which) const { return acls_[which.acl]; }
  /// The list as a value that may outlive its users.
  [[nodiscard]] acl_pointer shared(const acl& list) const { return acls_.shared(list); }
  /// What clients read as the node's data: usage for quota stats nodes, else what was written.
  [[nodiscard]] blob data_of(const node& which) const;
  [[nodiscard]] stat stat_of(const node& which) const;
  [[nodiscard]] const session_table& sessions() const noexcept { return sessions_; }
  [[nodiscard]] const std::string& secret() const noexcept { return secret_; }
  [[nodiscard]] const quota_table& quotas() const noexcept { return quotas_; }
  [[nodiscard]] const mount_table& mounts() const noexcept { return mounts_; }
  [[nodiscard]] const retry_store& retries() const noexcept { return retries_; }
  [[nodiscard]] retry_store& retries() noexcept { return retries_; }
  [[nodiscard]] const level_record& level() const noexcept { return level_; }
  [[nodiscard]] level_record& level() noexcept { return level_; }
  /// The time of the newest transaction. Zero after a snapshot from below feature level 4.
  [[nodiscard]] wall_time time() const noexcept { return time_; }
  [[nodiscard]] const clock_steps& steps() const noexcept { return steps_; }
  /// The time of the newest step's transaction; zero if that step may have been downtime.
  [[nodiscard]] wall_time stepped_at() const noexcept { return stepped_at_; }
  [[nodiscard]] const authorizer& access() const noexcept { return access_; }
  [[nodiscard]] authorizer& access() noexcept { return access_; }
  [[nodiscard]] const node_store& nodes() const noexcept { return nodes_; }
  /// A cache, which readers of the state may fill.
  [[nodiscard]] child_order& order() const noexcept { return order_; }
  /// Containers and TTL nodes, in no order.
  [[nodiscard]] const auto& reapable() const noexcept { return reapable_; }
  /// The paths of the znodes that have a recipe's closed child `.sdk`.
  [[nodiscard]] const std::set<std::string>& recipe_roots() const noexcept { return recipe_roots_; }

  [[nodiscard]] std::uint64_t digest() const noexcept { return digest_; }
  /// The digest computed from nothing; equal to `digest` unless there is a mistake.
  [[nodiscard]] std::uint64_t recomputed_digest() const;
  [[nodiscard]] std::uint64_t ephemeral_count() const noexcept { return ephemeral_count_; }
  /// Lengths of all paths and data.
  [[nodiscard]] std::uint64_t approximate_bytes() const noexcept { return approximate_bytes_; }
  /// What a znode takes besides its path and data: its record and its entries in indexes.
  static constexpr std::int64_t node_bytes = 160;
  /// The memory that znodes and ACLs take, estimated. Equal on all servers.
  [[nodiscard]] std::uint64_t size_bytes() const noexcept {
    return approximate_bytes_ + nodes_.size() * node_bytes + acls_.bytes();
  }
  [[nodiscard]] const acl_table& acls() const noexcept { return acls_; }

private:
  friend class listing_line;
  friend class snapshot_loader;
  friend class snapshot_source;
  friend class subtree_walk;

  /// Changes fields of a node between leaving and entering the digest.
  class edit;

  void clear();
  void insert_built_in(std::string_view path, std::int32_t permissions, std::int32_t aversion);
  /// Indexes and counts a node that was just linked or is about to go.
  void enrol(node& which, std::string_view path);
  void dismiss(const node& which, const std::string& path);
  [[nodiscard]] std::uint64_t node_hash(std::uint64_t place, const node& which) const;
  /// The znode at `path` has changed, and may be the limits or stats node of a quota.
  void refresh_quota(std::string_view path);
  [[nodiscard]] bool is_access_record(std::string_view path, const node& which) const {
    return path.starts_with(access_path) && is_policy_acl(*acl_of(which).list);
  }
  /// `clear` keeps the old policy, so that access control never lapses while a snapshot loads.
  void rebuild_access();
  /// What a quota stats node shows instead of its data; null for other nodes.
  [[nodiscard]] const quota_usage* usage_shown_by(const node& which) const;

  node_store nodes_;
  mutable child_order order_{nodes_};
  acl_table acls_;
  session_table sessions_;
  std::string secret_;
  mount_table mounts_;
  quota_table quotas_{nodes_, mounts_, acls_};
  retry_store retries_;
  level_record level_;
  wall_time time_;
  clock_steps steps_;
  wall_time stepped_at_;
  authorizer access_;
  absl::flat_hash_set<const node*> reapable_;
  std::set<std::string> recipe_roots_;
  zxid applied_;
  std::uint64_t digest_ = 0;
  std::uint64_t ephemeral_count_ = 0;
  std::uint64_t approximate_bytes_ = 0;
  change_observer* observer_ = nullptr;    ///< the snapshot in progress, if any
  change_observer* listings_ = nullptr;    ///< lists being made, if any; sees only what vanishes
  change_observer* walk_ = nullptr;        ///< A `subtree_walk`, if any; sees only what vanishes.
  std::uint8_t snapshot_mark_ = 0;         ///< of new nodes: number of the last snapshot, mod 256
  std::uint8_t unfinished_snapshots_ = 0;  ///< since the last that came to its end
};

}  // namespace troupe::tree
