#include "core/guard.hpp"

#include <troupe/base/text.hpp>
#include <troupe/base/znode_path.hpp>

#include "core/access.hpp"
#include "core/folders.hpp"
#include "core/holding.hpp"
#include "core/release.hpp"
#include "core/semaphore.hpp"
#include "core/token_floor.hpp"

namespace locks {
namespace {

/// Deleting another session's claim revokes it by force, and replacing a size resizes a semaphore.
void authorize_direct_write(troupe::tree_view& tree, const troupe::mount_guard::write& write) {
  using kind = troupe::mount_guard::write::kind;
  if (write.what != kind::remove && write.what != kind::set_data) return;
  const auto node = tree.node(write.path);
  if (!node) return;
  if (const auto owner = node->stat.ephemeral_owner) {
    if (owner != write.session && write.data != revoke_request)
      require_admin(tree, troupe::parent_path(write.path), write.writer);
    return;
  }
  // Two kazoo clients that use a new semaphore at once both store its size.
  const auto permits = parse_permits(node->data.view());
  if (permits != 0 && parse_permits(write.data) != permits)
    require_admin(tree, write.path, write.writer);
}

}  // namespace

std::string_view to_string(dialect how) noexcept {
  switch (how) {
  case dialect::curator:
    return "curator";
  case dialect::kazoo:
    return "kazoo";
  case dialect::native:
    return "native";
  }
  return "unknown";
}

dialect_guard::dialect_guard(mount_rules rules, std::vector<guarded_subtree> subtrees)
    : rules_(std::move(rules)), subtrees_(std::move(subtrees)),
      name_("recipe.lock at " + rules_.path) {}

std::vector<std::string> dialect_guard::elsewhere() const {
  std::vector<std::string> paths;
  for (const auto& one : subtrees_)
    paths.push_back(one.path);
  return paths;
}

/// A number of one's own choice would jump the line. Curator gives a writer that reads the number
/// of its own claim.
bool dialect_guard::copies_own_place(troupe::tree_view& tree, const write& what,
                                     const claim_name& parsed) const {
  if (parsed.kind != claim_kind::read) return false;
  const auto path = troupe::parent_path(what.path);
  for (const auto& name : tree.children(path)) {
    const auto other = parse_claim(rules_.how, name);
    if (!other || other->kind != claim_kind::write || other->sequence != parsed.sequence) continue;
    const auto node = tree.node(below(path, name));
    if (node && node->stat.ephemeral_owner == what.session) return true;
  }
  return false;
}

std::optional<std::string> dialect_guard::check_claim(troupe::tree_view& tree,
                                                      const write& what) const {
  const auto name = troupe::base_name(what.path);
  const auto path = troupe::parent_path(what.path);
  const auto parsed = parse_claim(rules_.how, name);
  if (!parsed && parse_lease(rules_.how, name)) return std::nullopt;
  if (!parsed)
    return troupe::formatted("{} is not named like a holder or waiter in the dialect {} of the "
                             "locks at {}: use a client of that dialect, or a path outside of {}",
                             what.path, to_string(rules_.how), rules_.path, rules_.path);
  if (!what.sequential && !copies_own_place(tree, what, *parsed))
    return troupe::formatted(
        "{} would choose its own place in the lock's queue: create it as a sequential znode",
        what.path);
  const bool stale = has_stale(tree, rules_.how, std::string{path});
  if (stale && is_ranked(tree, std::string{path}))
    return troupe::formatted("{} is an election whose candidates have priorities, which ZooKeeper "
                             "clients do not support: use another path, or a Troupe client",
                             path);
  if (stale)
    return troupe::formatted(
        "{} was just granted ahead of its waiters, whose tokens are being renewed: retry", path);
  const auto lock = tree.node(path);
  if (!lock || lock->stat.pzxid != tree.next_zxid()) return std::nullopt;
  for (const auto& other : tree.children(path)) {
    if (other == name || !parse_claim(rules_.how, other)) continue;
    const auto node = tree.node(below(path, other));
    if (node && node->stat.czxid == tree.next_zxid())
      return troupe::formatted(
          "{} would get two lock znodes with the same token: create them in two transactions",
          path);
  }
  return std::nullopt;
}

std::optional<std::string> dialect_guard::objection(troupe::tree_view& tree,
                                                    const write& what) const {
  for (const auto& one : subtrees_)
    if (auto why = fence_off(tree, rules_, one, what)) return why;
  if (!is_below(rules_, what.path)) return std::nullopt;
  authorize_direct_write(tree, what);
  if (what.what == write::kind::create || what.what == write::kind::set_data)
    if (const auto reserved = check_not_reserved(rules_, what.path)) return reserved->why;
  if (what.what == write::kind::set_data) {
    const auto node = tree.node(what.path);
    if (!node || !parse_floor(node->data.view())) return std::nullopt;
    return troupe::formatted(
        "{} holds the lock's internal state and cannot be written: store the data in another znode",
        what.path);
  }
  if (what.what != write::kind::create) return std::nullopt;
  const auto name = troupe::base_name(what.path);
  const bool claim_like = what.sequential || what.node == troupe::node_kind::ephemeral ||
                          parse_claim(rules_.how, name).has_value();
  if (claim_like) return check_claim(tree, what);
  if (!is_in_use(tree, rules_, troupe::parent_path(what.path))) return std::nullopt;
  return troupe::formatted(
      "{} would be a child of a lock or semaphore that is in use: create it elsewhere", what.path);
}

std::optional<bool> dialect_guard::is_holder(troupe::tree_view& tree, std::string_view path,
                                             troupe::zxid token) const {
  return is_held(tree, rules_, path, token);
}

std::optional<troupe::mount_guard::remnant> dialect_guard::remains(troupe::tree_view& tree,
                                                                   std::string_view path) const {
  if (rules_.lock_delay.count() == 0) return std::nullopt;
  const auto ghost = ghost_name(rules_.how, troupe::base_name(path));
  if (!ghost || !lines_.is_in_the_way(tree, rules_, path)) return std::nullopt;
  return remnant{below(troupe::parent_path(path), *ghost), rules_.lock_delay};
}

}  // namespace locks
