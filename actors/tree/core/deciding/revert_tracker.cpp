#include "actors/tree/core/deciding/revert_tracker.hpp"

#include <algorithm>
#include <type_traits>
#include <variant>

#include <troupe/base/znode_path.hpp>

#include "actors/tree/core/deciding/revert_run.hpp"

namespace troupe::tree {
namespace {

/// Null if the change writes no znode.
const std::string* written_path(const txn_change& any_change) {
  return std::visit(
      []<class Change>(const Change& change) -> const std::string* {
        if constexpr (requires { change.path; } && !std::is_same_v<Change, change::checked>)
          return &change.path;
        return nullptr;
      },
      any_change);
}

}  // namespace

error_code revert_tracker::track(session_id session, const revert_op& revert, zxid last) {
  forget(session);
  if (subtrees_.size() == max_subtrees) return error_code::throttled;
  subtrees_.push_back({session, revert.path, revert.untracked, last});
  return error_code::ok;
}

void revert_tracker::observe(const txn& decided, const overlay& pending) {
  if (decided.kind == txn_kind::close_session) return forget(decided.session);
  if (decided.kind == txn_kind::reap) return;
  for (auto& tracked : subtrees_) {
    if (tracked.session == decided.session) continue;
    for (const auto& change : decided.changes) {
      const auto* const path = written_path(change);
      if (path == nullptr || !is_at_or_below(*path, tracked.path)) continue;
      const auto contains_path = [path](const auto& top) { return is_at_or_below(*path, top); };
      if (std::ranges::any_of(tracked.untracked, contains_path)) continue;
      // A deleted znode that is in flight still has its kind.
      if (pending.look(*path).kind == node_kind::ephemeral) continue;
      tracked.unchanged_after = decided.zxid;
      tracked.changed_path = *path;
      break;
    }
  }
}

std::optional<write_result> revert_tracker::check(session_id session,
                                                  const revert_op& revert) const {
  using enum revert_op::refusal;
  const auto tracked = std::ranges::find(subtrees_, session, &subtree::session);
  if (tracked == subtrees_.end() || tracked->path != revert.path)
    return revert_refusal(error_code::fenced, not_tracked);
  if (tracked->unchanged_after <= revert.since) return std::nullopt;
  return revert_refusal(error_code::fenced,
                        tracked->changed_path.empty() ? not_tracked : subtree_changed,
                        tracked->changed_path);
}

void revert_tracker::forget(session_id session) {
  std::erase_if(subtrees_,
                [session](const subtree& tracked) { return tracked.session == session; });
}

}  // namespace troupe::tree
