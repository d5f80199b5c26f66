/// One key in the tree: its public znode, and its private history (docs/recipes/configuration.md).
#pragma once

#include <cstdint>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include <troupe/sdk/idle_objects.hpp>
#include <troupe/sdk/shared_limit.hpp>
#include <troupe/sdk/typed_recipe.hpp>

#include "core/json_schema.hpp"
#include "schemas/config.capnp.h"

namespace configuration {

namespace sdk = troupe::sdk;
namespace api = troupe::api::configuration;

/// The highest values of two options. One transaction can purge a key of this size.
inline constexpr std::int64_t revisions_limit = 1000, subscribers_limit = 5000;

struct settings {
  std::uint64_t max_keys, max_value_bytes, max_revisions, max_subscribers;
  sdk::counter revised, trimmed, promoted, aborted, adopted, reverted;
  sdk::idle_policy idle = {};
  /// The ACL that a key's znode had when a client last tried to delete it, until `reconcile` has
  /// stored it. Used only inside transactions, which share one thread.
  mutable std::map<std::string, troupe::acl> deleted_acls = {};
};
using shared_settings = std::shared_ptr<const settings>;

[[nodiscard]] sdk::shared_limit key_limit(const sdk::txn& txn, const settings& options);
/// Returns up to `limit` keys that sort behind `after`. The keys below one prefix are adjacent.
std::vector<std::string> keys_after(sdk::txn& txn, std::string_view after, std::size_t limit);
/// Returns the stored key whose public znode is `path`, if there is one.
std::optional<std::string> key_at(sdk::txn& txn, std::string_view path);

struct key_state {
  std::int64_t latest = 0;   ///< The highest revision number so far.
  std::int64_t current = 0;  ///< The revision in the znode. Zero if the key has no value.
  std::int64_t staged = 0;   ///< Zero without a rollout. Otherwise `latest`, and `current` is set.
  std::uint32_t percent = 0;
  std::string label;
  std::uint64_t czxid = 0;  ///< Of the znode that holds `current`.
  /// The revisions up to this one belong to deleted znodes.
  std::int64_t last_deletion = 0;
  std::string reverted_write;  ///< Why a direct write was undone since the last revision.
  bool was_closed = false;     ///< An ACL has kept anonymous clients from reading the key.
};

/// Each change is written to the transaction at once. Permissions are the caller's concern.
class key_store {
public:
  /// Refuses the call if the key is not valid.
  key_store(sdk::txn& txn, const settings& options, std::string_view key);

  [[nodiscard]] const std::string& key() const noexcept { return key_; }
  [[nodiscard]] const key_state& state() const noexcept { return state_; }
  /// The public znode, whose ACL protects the key.
  [[nodiscard]] const sdk::znode& node() const noexcept { return node_; }
  /// The znode of `state`.
  [[nodiscard]] sdk::znode record() const { return private_node("keys"); }
  [[nodiscard]] sdk::znode subscribers() const { return private_node("subscribers"); }
  /// Has a child for each subscriber that has got the staged revision, and has not confirmed it.
  [[nodiscard]] sdk::znode unconfirmed() const { return private_node("unconfirmed"); }

  /// The record is not valid. The key then has the empty state, and can only be purged.
  [[nodiscard]] bool is_corrupt() const noexcept { return corrupt_; }
  /// Whether the key has a value, and no client has deleted its znode since.
  [[nodiscard]] bool has_znode() const;
  /// Refuses a client's write of the znode if `set` would refuse the value. Only reads.
  void check_direct_write(std::string_view data, work_budget& budget) const;
  /// Records a direct write or deletion as a revision. Undoes a write that `set` would refuse,
  /// which a leader without `check_direct_write` may have accepted.
  void reconcile();
  /// Whether the ACL of the deleted znode that held `revision` lets the caller read. If that ACL is
  /// unknown and the key was ever closed, only a super user may.
  [[nodiscard]] bool deleted_acl_allows(std::int64_t revision,
                                        const troupe::identities& caller) const;

  [[nodiscard]] std::vector<std::int64_t> revisions_after(std::int64_t after,
                                                          std::size_t limit) const;
  /// Returns nothing if the revision is missing or corrupt.
  [[nodiscard]] std::optional<sdk::record<api::Revision>> find_info(std::int64_t revision) const;
  /// Both refuse the call if the revision is not retained.
  [[nodiscard]] sdk::record<api::Revision> info(std::int64_t revision) const;
  [[nodiscard]] troupe::blob value(std::int64_t revision) const;
  /// Returns the staged revision if the rollout targets the subscriber, otherwise the current one.
  [[nodiscard]] std::int64_t revision_for(std::string_view subscriber,
                                          capnp::List<capnp::Text>::Reader labels) const;

  /// Returns false if the key has this value already.
  bool set(std::string_view data, api::Kind kind, std::string_view message, work_budget& budget);
  void erase(std::string_view message);
  /// Deletes the private znodes.
  void purge();

  [[nodiscard]] std::string schema() const;
  /// Refuses the call if the current or the staged value does not match, or if a new schema has a
  /// keyword that checks nothing.
  void set_schema(std::string_view text);

  void stage(std::string_view data, std::string_view message);
  void retarget(std::uint32_t percent, std::string_view label);
  void promote();
  void abort();

private:
  [[nodiscard]] sdk::znode private_node(std::string_view parent) const;
  [[nodiscard]] sdk::znode revision_node(std::string_view parent, std::int64_t revision) const;
  void require_no_rollout() const;
  void require_acceptable(std::string_view data, work_budget& budget) const;
  void require_leaf() const;
  std::int64_t append(std::string_view data, api::Kind kind, std::string_view author,
                      std::string_view message);
  void adopt(const troupe::tree_view::node_facts& found);
  /// `list` is the ACL of the deleted znode, or empty if it is unknown.
  void record_deletion(std::string_view author, std::string_view message, troupe::acl list);
  void end_rollout(api::Kind outcome);
  void trim();
  void save();

  sdk::txn& txn_;
  const settings& options_;
  std::string key_;
  sdk::znode node_;
  key_state state_;
  bool corrupt_ = false;
};

}  // namespace configuration
