#include "actors/tree/change_reader.hpp"

#include <vector>

#include <troupe/base/znode_path.hpp>

#include "actors/tree/core/state/access.hpp"

namespace troupe::tree {
namespace {

using role::tree::tree_change;

/// Adds what somebody asked for of a transaction. Returns what its paths and data come to.
std::size_t pick(const kept_txn& from, const role::tree::read_changes& asked,
                 known_permissions& known, std::vector<tree_change>& into) {
  std::size_t bytes = 0;
  const auto before = into.size();
  for (const auto& one : from.changes) {
    if (!is_at_or_below(one.path, asked.prefix)) continue;
    if (one.readers && !known.allow(*one.readers, permission_read, asked.who)) continue;
    auto& told = into.emplace_back();
    told.what = static_cast<tree_change::kind>(one.what);
    told.path = one.path;
    if (one.data) told.data = blob{*one.data};
    told.stat = one.stat;
    told.zxid = from.zxid;
    told.time = from.time;
    told.open = !one.readers;
    bytes += told.path.size() + told.data.size();
  }
  if (into.size() > before) into.back().last = true;
  return bytes;
}

// The tree has names of its own for these, because its core knows no roles.
static_assert(static_cast<int>(tree_change::kind::created) ==
                  static_cast<int>(kept_change::kind::created) &&
              static_cast<int>(tree_change::kind::acl_changed) ==
                  static_cast<int>(kept_change::kind::acl_changed));

}  // namespace

role::tree::changes read_contents(const state& from, const role::tree::read_changes& asked) {
  role::tree::changes answer;
  answer.token = asked.token;
  answer.through = from.applied();
  const auto& nodes = from.nodes();
  known_permissions known;
  const node* const top = from.find(asked.prefix);
  std::size_t bytes = 0;
  for (const node* n = top; n; n = nodes.next_in_preorder(*n, top)) {
    bytes += bytes_of_a_node + nodes.data(*n).size();
    if (bytes > asked.most_bytes) {
      answer.changes.clear();
      answer.too_large = true;
      return answer;
    }
    const auto& entry = from.acl_of(*n);
    const bool open = (entry.anyone_may & permission_read) != 0;
    if (!open && !known.allow(*entry.list, permission_read, asked.who)) continue;
    auto& one = answer.changes.emplace_back();
    one.what = tree_change::kind::present;
    one.path = nodes.path_of(*n);
    bytes += one.path.size();  // the tree has a long name once, and this for each node below it
    one.data = from.data_of(*n);
    one.stat = from.stat_of(*n);
    one.zxid = n->mzxid;
    one.time = {n->mtime_ms};
  }
  if (!answer.changes.empty()) answer.changes.back().last = true;
  return answer;
}

role::tree::changes read_changes(const change_window& all, const role::tree::read_changes& asked) {
  role::tree::changes answer;
  answer.token = asked.token;
  answer.oldest = all.floor();
  answer.through = asked.after;
  answer.overrun = asked.after < all.floor();
  if (answer.overrun) return answer;
  change_window::walk rest{all, asked.after};
  kept_txn one;
  known_permissions known;
  std::size_t bytes = 0;
  for (std::size_t looked_at = 0; rest.next(one); ++looked_at) {
    answer.more = looked_at >= most_changes_looked_at || bytes >= asked.most_bytes;
    if (answer.more) break;
    bytes += pick(one, asked, known, answer.changes);
    answer.through = one.zxid;
  }
  return answer;
}

}  // namespace troupe::tree
