#include "actors/tree/core/state/audit.hpp"

#include <algorithm>
#include <bit>
#include <cstddef>
#include <cstdint>
#include <map>
#include <string>
#include <string_view>
#include <vector>

#include <troupe/base/check.hpp>

namespace troupe::tree {
namespace {

/// The results of one walk over all znodes.
struct znode_census {
  std::uint64_t bytes = 0;
  std::uint64_t ephemerals = 0;
  std::size_t reapable = 0;
  bool lists_all_reapable = true;
  std::vector<std::int64_t> mount_bytes;             ///< By the mount's index.
  std::map<std::uint32_t, std::uint64_t> acl_users;  ///< By the ACL's number.
  std::map<std::string, quota_table::entry> quotas;  ///< By subject, without the usage.
};

void audit_child_counts(const node_store& nodes, const node& parent) {
  std::int32_t children = 0;
  std::uint64_t name_bytes = 0;
  std::uint32_t descendants = 0;
  for (const node* child = nodes.first_child(parent); child; child = nodes.next_sibling(*child)) {
    ++children;
    name_bytes += child->name().size();
    descendants += 1 + nodes.num_descendants(*child);
  }
  TROUPE_AUDIT(children == nodes.num_children(parent) && name_bytes == nodes.name_bytes(parent),
               "a znode counts its children and the bytes of their names");
  TROUPE_AUDIT(descendants == nodes.num_descendants(parent), "a znode counts its descendants");
}

znode_census take_znode_census(const state& tree) {
  const auto& nodes = tree.nodes();
  znode_census census;
  census.mount_bytes.resize(tree.mounts().all().size());
  for (const node* znode = &nodes.root(); znode; znode = nodes.next_in_preorder(*znode)) {
    const node* const parent = nodes.parent(*znode);
    TROUPE_AUDIT(!parent || nodes.child(*parent, znode->name()) == znode,
                 "a lookup by name finds each child");
    const auto path = nodes.path_of(*znode);
    const auto bytes = path.size() + nodes.data(*znode).size();
    census.bytes += bytes;
    if (const auto* const mount = tree.mounts().find(path))
      census.mount_bytes[mount->index] += state::node_bytes + static_cast<std::int64_t>(bytes);
    ++census.acl_users[znode->acl];
    if (znode->kind() == node_kind::ephemeral) ++census.ephemerals;
    if (znode->kind() == node_kind::container || znode->kind() == node_kind::ttl) {
      ++census.reapable;
      if (!tree.reapable().contains(znode)) census.lists_all_reapable = false;
    }
    if (const auto place = quota_place_of(path)) {
      auto& quota = census.quotas[std::string{place->subject}];
      (place->kind == quota_node::limits ? quota.has_limits : quota.has_stats) = true;
    }
  }
  return census;
}

void audit_session_indexes(const state& tree, const znode_census& census) {
  const auto& sessions = tree.sessions();
  std::uint64_t indexed = 0;
  std::vector<session_id> ending;
  for (const auto& [id, session] : sessions.all()) {
    for (const auto& path : session.ephemerals) {
      const node* const znode = tree.find(path);
      TROUPE_AUDIT(znode && znode->owner() == id, "a session owns each znode in its index");
      ++indexed;
    }
    if (session.ending()) ending.push_back(id);
  }
  TROUPE_AUDIT(indexed == census.ephemerals && tree.ephemeral_count() == census.ephemerals,
               "each ephemeral znode is counted and indexed");
  TROUPE_AUDIT(std::ranges::equal(ending, sessions.ending()),
               "exactly the ending sessions are listed as ending");
}

struct audited_znode {
  const node* stored;
  std::string path;
  std::string part = {}, object = {};  ///< Empty unless the znode is in a part of an object.
};

std::vector<audited_znode> list_for_quotas(const state& tree) {
  const auto& nodes = tree.nodes();
  std::vector<audited_znode> all;
  if (tree.quotas().empty()) return all;
  for (const node* znode = &nodes.root(); znode; znode = nodes.next_in_preorder(*znode)) {
    auto& listed = all.emplace_back(audited_znode{znode, nodes.path_of(*znode)});
    if (const auto part = tree.mounts().part_of(listed.path)) {
      listed.part = part.top;
      listed.object = part.object(nodes.data(*tree.find(part.top)));
    }
  }
  return all;
}

void audit_quota_table(const state& tree, const znode_census& census) {
  const auto& nodes = tree.nodes();
  const auto is_registered = [&](const auto& expected) {
    const auto* const quota = tree.quotas().find(expected.first);
    return quota && quota->has_limits == expected.second.has_limits &&
           quota->has_stats == expected.second.has_stats;
  };
  TROUPE_AUDIT(tree.quotas().size() == census.quotas.size() &&
                   std::ranges::all_of(census.quotas, is_registered),
               "the quota table has exactly the quotas below /zookeeper/quota");
  std::map<const quota_table::account*, quota_usage> sums;
  const auto znodes = list_for_quotas(tree);
  for (const auto& [subject, quota] : tree.quotas().all()) {
    quota_usage usage;
    decltype(quota.acl_users) acl_users;
    for (const auto& [znode, path, part, object] : znodes) {
      const int is_covered = quota.covers(path) ? 1 : 0;
      const int is_owned = !part.empty() && quota.covers(object) && !quota.covers(part) ? 1 : 0;
      const auto times = is_covered + is_owned;
      if (times == 0) continue;
      const auto overhead = quota.limits.is_plain() ? 0 : state::node_bytes + std::ssize(path);
      usage += {times, times * (overhead + std::ssize(nodes.data(*znode)))};
      if (is_covered != 0 && !quota.limits.is_plain()) ++acl_users[znode->acl];
    }
    TROUPE_AUDIT(quota.usage == usage, "a quota's usage is that of its subtree");
    TROUPE_AUDIT(quota.acl_users == acl_users, "a quota counts the ACLs of its subtree");
    sums[quota.shared.get()] += usage;
  }
  for (const auto& [shared, sum] : sums)
    TROUPE_AUDIT(shared->usage == sum, "a group's usage is the sum of its quotas");
}

bool has_exactly_used_acls(const acl_table& acls, const znode_census& census) {
  const acl_table empty{};
  std::uint64_t bytes = 0;
  for (const auto& [number, users] : census.acl_users) {
    if (acls[number].users != users) return false;
    bytes += empty.bytes_to_add(*acls[number].list);
  }
  return acls.size() == census.acl_users.size() && acls.bytes() == bytes;
}

}  // namespace

void audit_state(const state& tree) {
  if (!audits_enabled()) return;
  const auto& nodes = tree.nodes();
  for (const node* znode = &nodes.root(); znode; znode = nodes.next_in_preorder(*znode))
    audit_child_counts(nodes, *znode);
  const auto census = take_znode_census(tree);
  audit_session_indexes(tree, census);
  TROUPE_AUDIT(census.lists_all_reapable && tree.reapable().size() == census.reapable,
               "exactly the containers and TTL znodes are listed for the reaper");
  TROUPE_AUDIT(tree.approximate_bytes() == census.bytes,
               "the tree counts the bytes of all paths and data");
  for (const auto& mount : tree.mounts().all())
    TROUPE_AUDIT(mount.bytes == census.mount_bytes[mount.index],
                 "a mount counts the bytes of its znodes");
  audit_quota_table(tree, census);
  TROUPE_AUDIT(has_exactly_used_acls(tree.acls(), census),
               "the ACL table counts the users and bytes of exactly the ACLs in use");
  TROUPE_AUDIT(tree.digest() == tree.recomputed_digest(), "the digest is that of the content");
}

void audit_state_if_due(const state& tree) {
  if (!audits_enabled()) return;
  constexpr std::uint64_t min_interval = 16, bytes_per_transaction = 1024;
  constexpr std::uint64_t session_bytes = 2048;  // Stands for a session's remembered requests.
  const auto bytes = tree.size_bytes() + tree.sessions().size() * session_bytes;
  // A power of two keeps a growing tree from outrunning its next audit.
  const auto interval = std::bit_ceil(std::max(min_interval, bytes / bytes_per_transaction));
  if (tree.applied().counter() % interval == 1) audit_state(tree);
}

}  // namespace troupe::tree
