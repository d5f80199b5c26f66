#include "actors/tree/core/reading/stream_filter.hpp"

#include <algorithm>

#include <troupe/base/znode_path.hpp>

namespace troupe::tree {

bool stream_filter::may_read(const acl& list) {
  return state_.access().passes_acl(list, permission_read, reader_, known_);
}

bool stream_filter::may_read(const node& which) {
  const auto& entry = state_.acl_of(which);
  return (entry.anyone_may & permission_read) != 0 || may_read(*entry.list);
}

void stream_filter::skip(std::string_view path) {
  constexpr std::size_t max_skipped = 64;
  if (skipped_.size() < max_skipped && path != access_path && !skipped_.contains(path))
    skipped_.emplace(path);
}

auto stream_filter::closed_deletions_of(std::string_view path) -> std::span<const closed_deletion> {
  if (!closed_deletions_) {
    auto& by_path = closed_deletions_.emplace();
    for (const auto* const window : past_.windows) {
      window->visit_closed_deletions(
          past_.after, [this](const acl& list) { return !may_read(list); },
          [&](zxid deleted_at, const kept_change& deletion) {
            auto& known = by_path[std::string{deletion.path}];
            const auto same = std::ranges::find(known, deletion.readers, &closed_deletion::readers);
            if (same == known.end())
              known.push_back({deleted_at, deletion.readers});
            else
              same->at = std::max(same->at, deleted_at);
          });
    }
  }
  if (closed_deletions_->empty()) return {};
  const auto found = closed_deletions_->find(std::string{path});
  if (found == closed_deletions_->end()) return {};
  return found->second;
}

bool stream_filter::was_deleted_closed(std::string_view path, zxid at) {
  return std::ranges::any_of(closed_deletions_of(path),
                             [at](const closed_deletion& deletion) { return deletion.at >= at; });
}

std::vector<acl_pointer> stream_filter::deleted_barriers(std::string_view path, zxid at,
                                                         std::string_view top) {
  std::vector<acl_pointer> barriers;
  while (path.size() > top.size()) {
    path = parent_path(path);
    // The ancestors of an older znode cannot have been deleted.
    if (const auto* const current = state_.find(path); current != nullptr && current->czxid < at)
      break;
    for (const auto& deletion : closed_deletions_of(path))
      if (deletion.at >= at) barriers.push_back(deletion.readers);
  }
  return barriers;
}

auto stream_filter::locate(const kept_change& change, zxid at, std::string_view top)
    -> std::optional<location> {
  const auto& nodes = state_.nodes();
  const auto path = change.path;
  const bool is_deletion = change.what == kept_change::kind::deleted;
  const node* current = &nodes.root();  // The znode at the first `length` bytes of `path`, or null.
  const node* deepest = current;        // The last one that was not null.
  for (std::size_t length = 1; length < path.size();) {
    if (length >= top.size()) {
      const auto ancestor = path.substr(0, length);
      const bool is_newer =
          current == nullptr || current->czxid > at || (current->czxid == at && is_deletion);
      if ((current != nullptr && !may_read(*current)) ||
          (is_newer && was_deleted_closed(ancestor, at))) {
        skip(ancestor);
        return std::nullopt;
      }
    }
    const auto start = length == 1 ? length : length + 1;
    length = std::min(path.find('/', start), path.size());
    if (current != nullptr) current = nodes.child(*current, path.substr(start, length - start));
    if (current != nullptr) deepest = current;
  }
  return location{current, deepest};
}

bool stream_filter::reaches(const kept_change& change, zxid at, std::string_view top) {
  return locate(change, at, top).has_value();
}

bool stream_filter::shows(const kept_change& change, zxid at, std::string_view top) {
  const auto found = locate(change, at, top);
  if (!found) return false;
  const auto [current, deepest] = *found;
  if (change.readers && !may_read(*change.readers)) return false;
  if (change.what == kept_change::kind::deleted) return true;
  if (current != nullptr && !may_read(*current)) return false;
  if (current != nullptr && current->czxid == change.stat.czxid) return true;
  // The znode is gone. Even a stream that starts at or below its parent must not show its data if
  // the znode, or the nearest ancestor that is left, has been closed since.
  return at > past_.last_acl_change || (may_read(*deepest) && !was_deleted_closed(change.path, at));
}

}  // namespace troupe::tree
