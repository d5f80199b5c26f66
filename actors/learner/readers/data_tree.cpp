#include "actors/learner/readers/data_tree.hpp"

#include <algorithm>
#include <utility>

#include <troupe/base/check.hpp>
#include <troupe/base/text.hpp>
#include <troupe/base/znode_path.hpp>

#include "actors/learner/readers/buffered_input.hpp"
#include "actors/learner/readers/znodes.hpp"
#include "actors/tree/core/state/acl_table.hpp"
#include "actors/tree/core/state/digest.hpp"
#include "actors/tree/core/state/quota.hpp"

namespace troupe::zk_data {

data_tree::data_tree(use purpose) : is_live_(purpose == use::live) {
  number_of({{permission_all, {"world", "anyone"}}});
  nodes_.set_data(nodes_.root(), std::string_view{""});
  count("/", nodes_.root(), 1);
}

std::uint64_t data_tree::troupe_hash(std::string_view path, const tree::node& node) const {
  const auto place = tree::place_hash(path);
  const auto acl_hash = node.acl == unknown_acl ? 0 : acl_hashes_[node.acl];
  return tree::fields_hash(place, nodes_, node, acl_hash) +
         tree::data_hash(place, nodes_.data(node), !nodes_.has_data(node));
}

void data_tree::count(std::string_view path, const tree::node& node, std::int64_t sign) {
  if (!is_live_) return;
  const auto factor = static_cast<std::uint64_t>(sign);
  troupe_digest_ += factor * troupe_hash(path, node);
  const bool is_ascii = std::ranges::all_of(path, [](char byte) { return (byte & 0x80) == 0; });
  std::uint32_t share = 0;
  for (const auto encoding : path_encodings) {
    if (encoding == path_encodings[0] || !is_ascii)
      share = node_digest(nodes_, node, path, encoding);
    digests_.at(static_cast<std::size_t>(encoding)) += factor * share;
  }
}

bool data_tree::has_digest(std::uint64_t digest) const noexcept {
  return std::ranges::find(digests_, digest) != digests_.end();
}

std::uint32_t data_tree::number_of(acl list) {
  const auto [entry, is_new] =
      acl_numbers_.try_emplace(std::move(list), static_cast<std::uint32_t>(acls_.size()));
  if (is_new) {
    acls_.push_back(entry->first);
    acl_hashes_.push_back(tree::hash_of(entry->first));
  }
  return entry->second;
}

void data_tree::drop_unused_acls() {
  // The new ACLs pay for the walk.
  if (acls_.size() < (2 * used_acls_) + (nodes_.size() / 8) + 64) return;
  const auto old = std::exchange(acls_, {});
  acl_hashes_.clear();
  acl_numbers_.clear();
  std::vector<std::uint32_t> numbers(old.size(), unknown_acl);
  numbers[open_acl] = number_of(old[open_acl]);
  for (auto* node = &nodes_.root(); node != nullptr; node = nodes_.next_in_preorder(*node)) {
    if (node->acl == unknown_acl) continue;
    if (numbers[node->acl] == unknown_acl) numbers[node->acl] = number_of(old[node->acl]);
    node->acl = numbers[node->acl];
  }
  used_acls_ = acls_.size();
}

tree::node* data_tree::parent_of(std::string_view path) {
  if (!path.starts_with('/') || path.ends_with('/') || path.find("//") != std::string_view::npos ||
      base_name(path).size() > tree::node::max_name_size)
    throw read_error{"a znode has an invalid path"};
  const auto parent = parent_path(path);
  if (cached_parent_ == nullptr || cached_parent_path_ != parent) {
    cached_parent_path_ = parent;
    cached_parent_ = nodes_.find(parent);
  }
  return cached_parent_;
}

void data_tree::assign(tree::node& node, const stored_node& stored) {
  node.czxid = stored.czxid;
  node.mzxid = stored.mzxid;
  node.ctime_ms = stored.ctime_ms;
  node.mtime_ms = stored.mtime_ms;
  node.version = stored.version;
  node.aversion = stored.aversion;
  node.acl = stored.acl;
  nodes_.set_children_changed(node, stored.cversion, stored.pzxid);
  if (stored.data)
    nodes_.set_data(node, *stored.data);
  else
    nodes_.set_data(node, blob{});
}

tree::node& data_tree::insert(tree::node& parent, std::string_view path,
                              const stored_node& stored) {
  auto kind = node_kind::ephemeral;
  auto number = stored.owner;
  const auto mark = stored.owner & ~ttl_mask;
  if (stored.owner == 0) {
    kind = node_kind::persistent;
  } else if (stored.owner == container_owner) {
    kind = node_kind::container;
  } else if ((mark == ttl_owner || mark == container_owner) && !sessions_.contains({number})) {
    kind = node_kind::ttl;  // ZooKeeper 3.5.3 used the container's bit for these.
    number &= ttl_mask;
  } else {
    ephemerals_[{number}].emplace(path);
  }
  auto& node = nodes_.insert(parent, base_name(path), kind, number);
  assign(node, stored);
  count(path, node, 1);
  return node;
}

void data_tree::restore(std::string_view path, const stored_node& stored) {
  if (path.empty()) {
    count("/", nodes_.root(), -1);
    assign(nodes_.root(), stored);
    return count("/", nodes_.root(), 1);
  }
  auto* const parent = parent_of(path);
  if (parent == nullptr || nodes_.child(*parent, base_name(path)) != nullptr)
    throw read_error{
        formatted("the znode {}{}", path, parent == nullptr ? " has no parent" : " appears twice")};
  insert(*parent, path, stored);
}

void data_tree::add_built_in_nodes() {
  for (const std::string_view path : {"/zookeeper", "/zookeeper/quota", "/zookeeper/config"}) {
    if (nodes_.find(path) != nullptr) continue;
    stored_node stored;
    stored.data = "";
    if (path == config_path) {
      stored.acl = number_of({{permission_read, {"world", "anyone"}}});
      stored.aversion = -1;
    }
    restore(path, stored);
  }
}

void data_tree::erase_subtree(tree::node& top) {
  cached_parent_ = nullptr;
  for (auto* node = &top;;) {
    while (auto* const child = nodes_.first_child(*node))
      node = child;
    auto* const parent = nodes_.parent(*node);
    const bool is_top = node == &top;
    if (is_live_ || node->owner()) {
      const auto path = nodes_.path_of(*node);
      count(path, *node, -1);
      const auto owned = ephemerals_.find(node->owner());
      if (owned != ephemerals_.end() && owned->second.erase(path) > 0 && owned->second.empty())
        ephemerals_.erase(owned);
      if (is_settled_ && !is_top) note_misfit(path);
    }
    nodes_.erase(*node);
    if (is_top) return;
    node = parent;
  }
}

void data_tree::note_misfit(std::string_view path) {
  if (first_misfit_.empty()) first_misfit_ = path.empty() ? "an empty path" : path;
}

void data_tree::set_children_changed(tree::node& parent, std::string_view child,
                                     std::int32_t created, zxid at) {
  count(parent_path(child), parent, -1);
  nodes_.set_children_changed(parent, created, std::max(nodes_.pzxid(parent), at));
  count(parent_path(child), parent, 1);
}

void data_tree::create(std::string_view path, const stored_node& stored,
                       std::int32_t parent_cversion) {
  auto* const parent = parent_of(path);
  if (parent == nullptr) return note_misfit(path);
  const auto pzxid = nodes_.pzxid(*parent);
  const auto before = static_cast<std::uint32_t>(nodes_.children_created(*parent));
  if (parent_cversion == -1)
    parent_cversion = static_cast<std::int32_t>(before + (pzxid < stored.czxid ? 1U : 0U));
  else if (static_cast<std::uint32_t>(parent_cversion) != before + 1)
    note_misfit(path);
  if (nodes_.child(*parent, base_name(path)) != nullptr) {
    if (is_settled_) note_misfit(path);
    erase_subtree(*nodes_.find(path));
  }
  const auto& node = insert(*parent, path, stored);
  set_children_changed(*parent, path, parent_cversion, stored.czxid);
  if (!is_settled_) return;
  if (node.kind() == node_kind::ephemeral && !sessions_.contains(node.owner())) note_misfit(path);
  changes_.emplace_back(change::create_node{std::string{path}, nodes_.share_data(node),
                                            acls_[node.acl], node.kind(), node.ttl_ms(),
                                            node.owner(), parent_cversion});
}

void data_tree::remove(std::string_view path, zxid at) {
  auto* const parent = parent_of(path);
  if (parent == nullptr) return note_misfit(path);
  if (auto* const node = nodes_.find(path))
    erase_subtree(*node);
  else
    note_misfit(path);
  set_children_changed(*parent, path, nodes_.children_created(*parent), at);
  if (is_settled_) changes_.emplace_back(change::delete_node{std::string{path}});
}

void data_tree::set_data(std::string_view path, std::optional<std::string_view> data,
                         std::int32_t version, zxid at, std::int64_t time_ms) {
  auto* const node = nodes_.find(path);
  if (node == nullptr) return note_misfit(path);
  count(path, *node, -1);
  if (data)
    nodes_.set_data(*node, *data);
  else
    nodes_.set_data(*node, blob{});
  node->version = version;
  node->mzxid = at;
  node->mtime_ms = time_ms;
  count(path, *node, 1);
  if (is_settled_)
    changes_.emplace_back(change::set_data{std::string{path}, nodes_.share_data(*node), version});
}

void data_tree::set_acl(std::string_view path, std::uint32_t number, std::int32_t aversion) {
  auto* const node = nodes_.find(path);
  if (node == nullptr) return note_misfit(path);
  count(path, *node, -1);
  node->acl = number;
  node->aversion = aversion;
  count(path, *node, 1);
  if (is_settled_)
    changes_.emplace_back(change::set_acl{std::string{path}, acls_[number], aversion});
}

void data_tree::check(std::string_view path) {
  if (is_settled_) changes_.emplace_back(change::checked{std::string{path}});
}

void data_tree::open_session(session_id session, std::int32_t timeout_ms) {
  if (!session || timeout_ms < 0) throw read_error{"a session has no id or a negative timeout"};
  const milliseconds timeout{timeout_ms};
  if (const auto known = sessions_.find(session); known != sessions_.end())
    troupe_digest_ -= tree::session_hash(session, milliseconds{known->second});
  troupe_digest_ += tree::session_hash(session, timeout);
  sessions_[session] = timeout_ms;
  if (is_settled_) changes_.emplace_back(change::create_session{session, timeout});
}

void data_tree::close_session(session_id session, zxid at) {
  if (const auto owned = ephemerals_.extract(session); !owned.empty()) {
    for (const auto& path : owned.mapped()) {
      const auto* const node = nodes_.find(path);
      if (node != nullptr && node->owner() == session) remove(path, at);
    }
  }
  const auto known = sessions_.extract(session);
  if (known.empty()) return;
  troupe_digest_ -= tree::session_hash(session, milliseconds{known.mapped()});
  if (is_settled_) changes_.emplace_back(change::close_session{session});
}

/// Each member writes the configuration and the usage of quotas without a transaction.
void data_tree::reset_local_state() {
  set_data(config_path, "", 0, {}, 0);
  nodes_.find(config_path)->ctime_ms = 0;
  const auto* const top = nodes_.find(tree::quota_root);
  for (auto* node = nodes_.next_in_preorder(*top, top); node != nullptr;
       node = nodes_.next_in_preorder(*node, top)) {
    if (node->name() == tree::quota_stats_name)
      nodes_.set_data(*node, std::string_view{"count=0,bytes=0"});
  }
}

std::vector<session_id> data_tree::owners_without_session() const {
  std::vector<session_id> owners;
  for (const auto& [owner, paths] : ephemerals_)
    if (!sessions_.contains(owner)) owners.push_back(owner);
  return owners;
}

void data_tree::finish(zxid last) {
  for (const auto owner : owners_without_session())
    close_session(owner, last);
  add_built_in_nodes();
  reset_local_state();
  check_acls();
}

void data_tree::settle() {
  TROUPE_CHECK(is_live_ && !is_settled_, "a live tree settles once");
  check_acls();
  for (const auto owner : owners_without_session())
    open_session(owner, 1);
  first_misfit_.clear();
  is_settled_ = true;
}

void data_tree::check_acls() const {
  for (const auto* node = &nodes_.root(); node != nullptr; node = nodes_.next_in_preorder(*node)) {
    if (node->acl == unknown_acl)
      throw read_error{
          formatted("the ACL of {} is in neither the snapshot nor the log", nodes_.path_of(*node))};
  }
}

}  // namespace troupe::zk_data
