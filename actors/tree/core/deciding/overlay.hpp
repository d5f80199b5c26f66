/// What the tree will be once everything in flight is applied, as far as prepare needs to know.
#pragma once

#include <cstdint>
#include <deque>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include <absl/container/btree_set.h>
#include <absl/container/flat_hash_map.h>
#include <absl/container/flat_hash_set.h>

#include <troupe/base/decision.hpp>

#include "actors/tree/core/deciding/size_budget.hpp"
#include "actors/tree/core/state/access.hpp"
#include "actors/tree/core/state/acl_table.hpp"
#include "actors/tree/core/state/state.hpp"
#include "actors/tree/core/state/text_hash.hpp"

namespace troupe::tree {

/// The fields of a node that checks look at.
struct node_view {
  bool exists = false;
  node_kind kind = node_kind::persistent;
  session_id owner;
  std::int32_t version = 0;
  std::int32_t aversion = 0;
  std::int32_t children_created = 0;
  std::int32_t num_children = 0;
  std::int64_t data_length = 0;
  /// Counters of the transactions in flight that made the node, wrote its data and changed its list
  /// of children last. Zero: what is committed holds.
  std::uint32_t created_at = 0, data_at = 0, children_at = 0;
  blob data;  ///< written by `data_at`; null if that is zero
  /// Of a node that exists. The committed list as long as nothing in flight changes it, and so at
  /// least as long as this view is what the overlay says; else `own_acl`, or the list in it.
  const troupe::acl* acl = nullptr;
  acl_pointer own_acl;  ///< given by a request in flight; null for a committed list

  void give_acl(acl_pointer list) {
    own_acl = std::move(list);
    acl = own_acl.get();
  }
};

/// The committed state plus the changes in flight. Changes are made in a *draft*, the effects of
/// one request, which is then either merged with the zxid that it got, or dropped without a trace:
/// so a failed multi leaves nothing behind, not even a child counter. What a zxid put here goes
/// when it is applied, because the committed state says it then. The size is bounded by what those
/// who submit may have outstanding.
class overlay {
public:
  explicit overlay(const state& committed) : committed_(committed), access_(&committed.access()) {}

  /// The draft that is made next would get this zxid and this time.
  void begin(zxid at, wall_time now) noexcept {
    if (now != draft_time_) counted_nodes_ = 0;
    permissions_.clear();
    denial_.clear();
    needs_admin_ = false;
    draft_at_ = at;
    draft_time_ = now;
    draft_bytes_ = 0;
    draft_growth_.clear();
  }
  [[nodiscard]] zxid draft_at() const noexcept { return draft_at_; }
  [[nodiscard]] wall_time draft_time() const noexcept { return draft_time_; }
  /// The clock steps, with those in flight.
  [[nodiscard]] const clock_steps& steps() const noexcept {
    return steps_ ? *steps_ : committed_.steps();
  }
  /// The draft makes this step, and is certain to be merged.
  void step_clock(milliseconds size) {
    auto all = steps();
    all.add({draft_at_, size});
    steps_ = std::move(all);
  }
  /// Counts what the transaction of the draft gets. Returns its bytes so far, about.
  std::size_t add_bytes(std::size_t more) noexcept { return draft_bytes_ += more; }
  /// Counts by how much the draft changes `state::size_bytes`. ACLs that it frees do not count.
  void grow(std::int64_t bytes) noexcept { draft_growth_.total += bytes; }
  /// The same for the bytes of a znode, which also count for its mount.
  void grow(std::string_view path, std::int64_t bytes) {
    if (bytes != 0) draft_growth_.add(committed_.mounts().find(path), bytes);
  }
  void note_deletion() noexcept { draft_growth_.deletes = true; }
  [[nodiscard]] const tree_growth& growth() const noexcept { return draft_growth_; }
  [[nodiscard]] tree_growth& growth() noexcept { return draft_growth_; }
  /// Calls `visit(quota, is_checked)` for each quota that counts the znode at `path`, whose data is
  /// `data`.
  template <class Visitor>
  void for_each_quota(std::string_view path, std::string_view data, Visitor visit) const {
    std::optional<tree_view::node_facts> part;
    const auto data_of = [&](std::string_view top) {
      if (top.size() == path.size()) return data;
      part = facts(top, committed_.find(top));
      return part ? part->data.view() : std::string_view{};
    };
    committed_.quotas().for_each_counting(path, data_of, visit);
  }
  /// Counts the nodes that every server will go through when it applies the drafts of this moment.
  /// Returns how many these were before.
  std::size_t add_counted_nodes(std::size_t more) noexcept {
    return std::exchange(counted_nodes_, counted_nodes_ + more);
  }
  /// Of the lists that the draft has looked at.
  [[nodiscard]] known_permissions& permissions() noexcept { return permissions_; }
  /// The access policy with the changes in flight.
  [[nodiscard]] const authorizer& access() const noexcept { return *access_; }
  /// The draft, which is about to be merged, has these changes of the policy's znodes.
  void change_access(const std::vector<txn_change>& changes);
  /// Why the draft's newest check has answered `no_auth`. Empty if there is nothing to add.
  [[nodiscard]] std::string& denial() noexcept { return denial_; }
  [[nodiscard]] const std::string& denial() const noexcept { return denial_; }
  /// A guard has required the grant `admin` for a write of the draft.
  void note_admin_write() noexcept { needs_admin_ = true; }
  [[nodiscard]] bool needs_admin() const noexcept { return needs_admin_; }

  /// The node as the draft sees it.
  [[nodiscard]] node_view look(std::string_view path) const;
  /// The same for a caller that has the committed node at `path`, or null if there is none.
  [[nodiscard]] node_view look(std::string_view path, const node* committed) const;
  /// Whether it is there, as the draft sees it.
  [[nodiscard]] bool exists(std::string_view path) const;
  /// Whether the session exists and is not closing, as the draft sees it.
  [[nodiscard]] bool is_open(session_id session) const;
  /// The session's ephemeral nodes as the draft sees them, sorted.
  [[nodiscard]] std::vector<std::string> ephemerals_of(session_id session) const;

  /// Everything about the node as the draft sees it: with its data, and with the zxids and times
  /// that it will have. Nothing if there is none. `committed` is as for `look`.
  [[nodiscard]] std::optional<tree_view::node_facts> facts(std::string_view path,
                                                           const node* committed) const;
  /// The bare names of the node's children as the draft sees them, sorted.
  [[nodiscard]] std::vector<std::string> children_of(std::string_view path) const;
  /// The first `limit` of those names that sort after `after`. `parent` is the committed node at
  /// `path`, or null if there is none.
  [[nodiscard]] std::vector<std::string> children_after(std::string_view path, const node* parent,
                                                        std::string_view after,
                                                        std::size_t limit) const;

  void put(std::string_view path, node_view&& view) { (void)hold(path, std::move(view)); }
  /// The same for a node that begins or ends to exist, and for its parent, whose list changes.
  void put_child(std::string_view parent_path, node_view&& parent, std::string_view path,
                 node_view&& child);
  void open(session_id session) { draft_sessions_.emplace_back(session, true); }
  void close(session_id session) { draft_sessions_.emplace_back(session, false); }

  /// The id of the session's newest write that changed something, once everything in flight is
  /// applied; zero if there is none.
  [[nodiscard]] std::uint64_t newest_request(session_id session) const;
  /// The draft, which is about to be merged, will be remembered.
  void remember(session_id session, std::uint64_t request);

  /// The draft happens.
  void merge();
  /// The draft does not happen.
  void drop();
  /// Everything up to `at` is in the committed state.
  void applied(zxid at);
  /// Nothing is in flight.
  void clear();

  [[nodiscard]] std::size_t size() const noexcept { return nodes_.size(); }

private:
  struct pending_node {
    std::string path;
    std::size_t hash = 0;  ///< Of `path`, so that the path is hashed once while it is in flight.
    node_view view;
    zxid at;  ///< the newest that changes it; what a draft alone made has none
    /// Children in flight that begin or end to exist are in a list of their parent. As long as
    /// there is one, its parent is in flight, too.
    pending_node *parent = nullptr, *first_child = nullptr;
    pending_node *next_sibling = nullptr, *previous_sibling = nullptr;
  };
  using pending_pointer = std::unique_ptr<pending_node>;
  struct hashed_path {
    std::string_view path;
    std::size_t hash = 0;
  };
  struct pending_hash : text_hash {
    using text_hash::operator();
    std::size_t operator()(const pending_pointer& p) const noexcept { return p->hash; }
    std::size_t operator()(const hashed_path& key) const noexcept { return key.hash; }
  };
  struct pending_equal {
    using is_transparent = void;
    static std::string_view key(std::string_view text) noexcept { return text; }
    static std::string_view key(const pending_pointer& p) noexcept { return p->path; }
    static std::string_view key(const hashed_path& hashed) noexcept { return hashed.path; }
    template <class A, class B>
    bool operator()(const A& a, const B& b) const noexcept {
      return key(a) == key(b);
    }
  };
  /// How to take a part of the draft back.
  struct undo {
    pending_node* node = nullptr;
    bool is_new = false;  ///< else the last of `befores_` that is not used yet is what it was
  };
  struct pending_session {
    bool open = false;
    zxid at;
  };
  /// What to look at when `at` is applied.
  struct mark {
    zxid at;
    pending_node* node = nullptr;  ///< or null, and then a session opened or closed
    session_id session;            ///< with a node: its owner, if it is ephemeral
  };

  pending_node& hold(std::string_view path, node_view&& view);
  [[nodiscard]] bool in_flight(std::uint32_t counter) const noexcept {
    return counter != 0 && zxid::of(draft_at_.epoch(), counter) > committed_.applied();
  }
  [[nodiscard]] std::int64_t time_of(std::uint32_t counter) const noexcept;
  void use_committed_access();
  void forget(const mark& done);
  void remove(pending_node& which);
  static void link(pending_node& parent, pending_node& child) noexcept;
  static void unlink(pending_node& child) noexcept;

  const state& committed_;
  absl::flat_hash_set<pending_pointer, pending_hash, pending_equal> nodes_;
  std::vector<pending_pointer> spare_;  ///< with their strings' memory; there are never many
  absl::flat_hash_map<session_id, pending_session> sessions_;
  /// Paths in flight that are or were ephemeral nodes of a session.
  absl::flat_hash_map<session_id, absl::btree_set<std::string>> owned_;
  std::deque<mark> marks_;
  std::deque<std::int64_t> times_;  ///< of all in flight, without gaps
  zxid times_end_;                  ///< whose time is the last of them
  zxid draft_at_;
  wall_time draft_time_;
  std::optional<clock_steps> steps_;  ///< Set once this leader has made a step.
  std::size_t draft_bytes_ = 0;
  tree_growth draft_growth_;
  std::size_t counted_nodes_ = 0;
  known_permissions permissions_;
  std::string denial_;
  bool needs_admin_ = false;
  const authorizer* access_;  ///< `pending_access_`, or else the committed one.
  std::unique_ptr<authorizer> pending_access_;  ///< Null unless a change of it is in flight.
  zxid pending_access_at_;                      ///< The newest such change.
  struct request_in_flight {
    std::uint64_t id = 0;
    zxid at;
  };
  absl::flat_hash_map<session_id, request_in_flight> requests_;  ///< the newest of each session
  std::deque<std::pair<zxid, session_id>> request_marks_;
  std::vector<undo> draft_;
  std::vector<node_view> befores_;
  std::vector<std::pair<session_id, bool>> draft_sessions_;
};

}  // namespace troupe::tree
