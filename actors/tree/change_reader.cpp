#include "actors/tree/change_reader.hpp"

#include <algorithm>
#include <iterator>
#include <vector>

#include <troupe/base/restore_info.hpp>
#include <troupe/base/znode_path.hpp>

#include "actors/tree/core/reading/stream_filter.hpp"

namespace troupe::tree {
namespace {

using role::tree::tree_change;

/// A subtree, and the zxid after which its changes are wanted.
using wanted_subtree = std::pair<std::string_view, zxid>;

/// Goes through several windows at once, and joins the parts of each transaction.
class merged_walk {
public:
  merged_walk(const std::vector<const change_window*>& windows, zxid after) {
    sources_.reserve(windows.size());
    for (const auto* const window : windows) {
      auto& added = sources_.emplace_back(source{{*window, after}, {}});
      if (!added.rest.next(added.head)) sources_.pop_back();
    }
  }

  [[nodiscard]] bool next(kept_txn& into) {
    const source* oldest = nullptr;
    for (const auto& one : sources_)
      if (!one.ended && (!oldest || one.head.zxid < oldest->head.zxid)) oldest = &one;
    if (!oldest) return false;
    into.zxid = oldest->head.zxid;
    into.time = oldest->head.time;
    into.changes.clear();
    for (auto& one : sources_) {
      if (one.ended || one.head.zxid != into.zxid) continue;
      std::ranges::move(one.head.changes, std::back_inserter(into.changes));
      one.ended = !one.rest.next(one.head);
    }
    if (sources_.size() == 1) return true;
    std::ranges::sort(into.changes, {}, &kept_change::index);
    // Debian's clang, which builds the fuzz targets, cannot compile std::ranges::unique.
    const auto same = [](const auto& a, const auto& b) { return a.index == b.index; };
    // NOLINTNEXTLINE(modernize-use-ranges)
    into.changes.erase(std::unique(into.changes.begin(), into.changes.end(), same),
                       into.changes.end());
    return true;
  }

private:
  struct source {
    change_window::walk rest;
    kept_txn head;
    bool ended = false;
  };
  std::vector<source> sources_;
};

std::function<bool(const identities&)> reader_check(std::vector<acl_pointer> barriers) {
  if (barriers.empty()) return nullptr;
  return [barriers = std::move(barriers)](const identities& caller) {
    return std::ranges::all_of(barriers, [&](const acl_pointer& list) {
      return is_allowed(*list, permission_read, caller);
    });
  };
}

tree_change closed_znode(std::string_view path, zxid created) {
  tree_change report;
  report.what = tree_change::kind::skipped;
  report.path = path;
  report.stat.czxid = created;
  return report;
}

/// Adds what somebody asked for of a transaction. Returns what its paths and data come to.
/// `anyone` is the filter of an anonymous reader, or null unless the request is `for_others`.
/// Unless it is null, `closed` gets the znodes whose new ACL the reader does not see.
std::size_t pick(const kept_txn& from, const std::vector<wanted_subtree>& wanted,
                 stream_filter& filter, stream_filter* anyone, std::vector<tree_change>& into,
                 std::vector<tree_change>* closed) {
  std::size_t bytes = 0;
  const auto before = into.size();
  for (const auto& one : from.changes) {
    const auto contains = [&](const wanted_subtree& subtree) {
      return from.zxid > subtree.second && is_at_or_below(one.path, subtree.first);
    };
    const auto subtree = std::ranges::find_if(wanted, contains);
    if (subtree == wanted.end()) continue;
    if (!filter.shows(one, from.zxid, subtree->first)) {
      if (closed != nullptr && one.what == kept_change::kind::acl_changed &&
          filter.reaches(one, from.zxid, subtree->first)) {
        closed->push_back(closed_znode(one.path, one.stat.czxid));
        bytes += one.path.size();
      }
      continue;
    }
    auto& told = into.emplace_back();
    told.what = static_cast<tree_change::kind>(one.what);
    told.path = one.path;
    if (one.data) told.data = one.long_data.is_null() ? blob{*one.data} : one.long_data;
    told.index = one.index;
    told.stat = one.stat;
    told.zxid = from.zxid;
    told.time = from.time;
    told.open = !one.readers;
    if (anyone != nullptr) {
      told.deleted_ancestors_admit =
          reader_check(anyone->deleted_barriers(one.path, from.zxid, subtree->first));
    }
    bytes += told.path.size() + told.data.size();
  }
  if (into.size() > before) into.back().last = true;
  return bytes;
}

void report_skipped(const stream_filter& filter, role::tree::changes& answer) {
  for (const auto& path : filter.skipped()) {
    auto& report = answer.changes.emplace_back();
    report.what = tree_change::kind::skipped;
    report.path = path;
  }
}

/// Empty if the reader has a grant for each of its subtrees.
std::string missing_grant_of(const state& current, const role::tree::read_changes& request) {
  const auto denial = [&](const std::string& prefix) {
    const access_request needed{request.who, permission_read, prefix};
    return current.access().allows(needed) ? std::string{} : current.access().denial(needed);
  };
  auto reason = denial(request.prefix);
  for (const auto& prefix : request.more_prefixes)
    if (reason.empty()) reason = denial(prefix);
  return reason;
}

/// A restore is the only transaction of its epoch, which a lost ensemble may have just begun.
bool is_lost_position(const state& current, zxid position) {
  if (position.epoch() >= current.applied().epoch() || position.counter() <= 1) return false;
  const node* const record = current.find(restores_path);
  if (record == nullptr) return false;
  const auto restores = decode_restores(current.nodes().data(*record));
  return !restores.empty() && restores.back().epoch == position.epoch();
}

/// The znode that follows the subtree of `root` in the preorder of the subtree of `top`.
const node* next_after_subtree(const node_store& nodes, const node* root, const node* top) {
  while (root != top && nodes.next_sibling(*root) == nullptr)
    root = nodes.parent(*root);
  return root == top ? nullptr : nodes.next_sibling(*root);
}

// The tree has names of its own for these, because its core knows no roles.
static_assert(static_cast<int>(tree_change::kind::created) ==
                  static_cast<int>(kept_change::kind::created) &&
              static_cast<int>(tree_change::kind::acl_changed) ==
                  static_cast<int>(kept_change::kind::acl_changed));

}  // namespace

role::tree::changes read_contents(const state& from, const role::tree::read_changes& asked,
                                  closed_znodes closed) {
  role::tree::changes answer;
  answer.token = asked.token;
  answer.through = from.applied();
  answer.denial = missing_grant_of(from, asked);
  if (!answer.denial.empty()) return answer;
  const auto& nodes = from.nodes();
  stream_filter filter{from, asked.who};
  const node* const top = from.find(asked.prefix);
  std::size_t bytes = 0;
  for (const node* n = top; n;) {
    bytes += bytes_of_a_node + nodes.data(*n).size();
    if (bytes > asked.most_bytes) {
      answer.changes.clear();
      answer.too_large = true;
      return answer;
    }
    if (!filter.may_read(*n)) {
      if (nodes.first_child(*n) != nullptr) filter.skip(nodes.path_of(*n));
      n = next_after_subtree(nodes, n, top);
      continue;
    }
    auto& one = answer.changes.emplace_back();
    one.what = tree_change::kind::present;
    one.path = nodes.path_of(*n);
    bytes += one.path.size();  // the tree has a long name once, and this for each node below it
    one.data = from.data_of(*n);
    one.stat = from.stat_of(*n);
    one.zxid = n->mzxid;
    one.time = {n->mtime_ms};
    n = asked.children_only && n != top ? next_after_subtree(nodes, n, top)
                                        : nodes.next_in_preorder(*n, top);
  }
  if (!answer.changes.empty()) answer.changes.back().last = true;
  report_skipped(filter, answer);
  // Without this entry, a closed top without children would look like a missing one.
  if (closed == closed_znodes::reported && top != nullptr && answer.changes.empty())
    answer.changes.push_back(closed_znode(asked.prefix, top->czxid));
  return answer;
}

role::tree::changes read_changes(const state& current, const change_feed& all,
                                 const role::tree::read_changes& asked, closed_znodes closed) {
  role::tree::changes answer;
  answer.token = asked.token;
  answer.through = asked.after;
  answer.denial = missing_grant_of(current, asked);
  if (!answer.denial.empty()) return answer;
  std::vector<const change_window*> windows;
  std::vector<wanted_subtree> wanted;
  const bool is_lost = is_lost_position(current, asked.after);
  const auto select = [&](const std::string& prefix) {
    const auto complete = is_lost ? current.applied() : all.select(prefix, asked.after, windows);
    if (complete > asked.after) answer.lost.push_back({prefix, complete});
    wanted.emplace_back(prefix, complete);
  };
  select(asked.prefix);
  std::ranges::for_each(asked.more_prefixes, select);
  answer.oldest = std::ranges::min(wanted, {}, &wanted_subtree::second).second;
  answer.overrun = answer.oldest > asked.after;
  if (answer.overrun) return answer;
  merged_walk rest{windows, asked.after};
  kept_txn one;
  stream_filter filter{current, asked.who, {windows, asked.after, all.last_acl_change()}};
  const identities anonymous;
  stream_filter anyone{current, anonymous, {windows, asked.after, all.last_acl_change()}};
  std::vector<tree_change> closings;
  std::size_t bytes = 0;
  for (std::size_t looked_at = 0; rest.next(one); ++looked_at) {
    answer.more = looked_at >= most_changes_looked_at || bytes >= asked.most_bytes;
    if (answer.more) break;
    bytes += pick(one, wanted, filter, asked.for_others ? &anyone : nullptr, answer.changes,
                  closed == closed_znodes::reported ? &closings : nullptr);
    answer.through = one.zxid;
  }
  if (!answer.more) answer.through = std::max(answer.through, all.last());
  std::ranges::move(closings, std::back_inserter(answer.changes));
  report_skipped(filter, answer);
  return answer;
}

}  // namespace troupe::tree
