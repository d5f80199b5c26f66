#include "actors/tree/core/reading/change_summary.hpp"

#include <algorithm>

#include <troupe/base/znode_path.hpp>

namespace troupe::tree {
namespace {

constexpr std::size_t max_block_entries = 8, max_history_entries = 64;
constexpr std::size_t max_summary_path_bytes = 256;

/// `first` sorts before `second`.
std::string_view common_subtree(std::string_view first, std::string_view second) {
  if (is_at_or_below(second, first)) return first;
  const auto equal = std::ranges::mismatch(first, second).in1 - first.begin();
  return equal == 0 ? "/" : parent_path(first.substr(0, static_cast<std::size_t>(equal)));
}

}  // namespace

void change_summary::add_change(std::string_view path, zxid at) {
  // Backwards, to find the narrowest entry.
  for (auto known = entries_.rbegin(); known != entries_.rend(); ++known) {
    if (known->subtree ? !is_at_or_below(path, known->path) : path != known->path) continue;
    known->last = at;
    return;
  }
  const bool is_long = path.size() > max_summary_path_bytes;
  if (is_long) path = parent_path(path.substr(0, max_summary_path_bytes));
  insert({std::string{path}, is_long, at});
  shrink_to(max_block_entries);
}

void change_summary::add(const entry& more) {
  insert(more);
  shrink_to(max_history_entries);
}

void change_summary::add(const change_summary& more) {
  for (const auto& other : more.entries_)
    add(other);
}

void change_summary::insert(const entry& more) {
  const auto place = std::ranges::lower_bound(entries_, more.path, {}, &entry::path);
  if (place == entries_.end() || place->path != more.path) {
    entries_.insert(place, more);
  } else {
    place->subtree = place->subtree || more.subtree;
    place->last = std::max(place->last, more.last);
  }
}

/// Among equally close pairs, the oldest is merged.
void change_summary::shrink_to(std::size_t size) {
  while (entries_.size() > size) {
    std::size_t best = 0;
    std::string_view top;
    zxid last;
    for (std::size_t i = 0; i + 1 < entries_.size(); ++i) {
      const auto common = common_subtree(entries_[i].path, entries_[i + 1].path);
      const auto newer = std::max(entries_[i].last, entries_[i + 1].last);
      if (i > 0 && (common.size() < top.size() || (common.size() == top.size() && newer >= last)))
        continue;
      best = i;
      top = common;
      last = newer;
    }
    entry merged{std::string{top}, true, last};
    const auto pair = entries_.begin() + static_cast<std::ptrdiff_t>(best);
    entries_.erase(pair, pair + 2);
    // Siblings follow at once, so that a busy subtree costs one comparison for each change.
    std::erase_if(entries_, [&](const entry& other) {
      if (merged.path == "/" || !is_at_or_below(other.path, merged.path)) return false;
      merged.last = std::max(merged.last, other.last);
      return true;
    });
    insert(merged);
  }
}

zxid change_summary::newest(std::string_view prefix) const noexcept {
  zxid last;
  for (const auto& known : entries_) {
    if (known.last > last && (is_at_or_below(known.path, prefix) ||
                              (known.subtree && is_at_or_below(prefix, known.path))))
      last = known.last;
  }
  return last;
}

}  // namespace troupe::tree
