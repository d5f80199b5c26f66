#include "actors/tree/core/reading/change_summary.hpp"

#include <algorithm>
#include <array>

#include <xxhash.h>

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

/// Returns the slots of the child of `top` that leads to `path`. Snapshots store them.
std::array<std::size_t, 2> slots_towards(std::string_view top, std::string_view path) noexcept {
  path.remove_prefix(top.size() == 1 ? 1 : top.size() + 1);
  const auto name = path.substr(0, path.find('/'));
  const auto hash = XXH3_64bits(name.data(), name.size());
  return {hash % change_summary::child_slots, (hash >> 32U) % change_summary::child_slots};
}

/// Makes `into` a subtree with slots, without a change of its meaning.
void give_slots(change_summary::entry& into) {
  if (!into.children.empty()) return;
  into.children.assign(change_summary::child_slots, into.subtree ? into.last : zxid{});
  into.subtree = true;
}

/// Adds changes at `path`, which is at or below that of `into`. Below it, they may be deeper too.
void note_in_entry(change_summary::entry& into, std::string_view path, zxid at) {
  if (path.size() > into.path.size()) {
    give_slots(into);
    for (const auto slot : slots_towards(into.path, path))
      into.children[slot] = std::max(into.children[slot], at);
  }
  into.last = std::max(into.last, at);
}

void absorb_entry(change_summary::entry& into, const change_summary::entry& other) {
  if (other.subtree && other.path == into.path) {
    give_slots(into);
    for (std::size_t slot = 0; slot < into.children.size(); ++slot) {
      into.children[slot] =
          std::max(into.children[slot], other.children.empty() ? other.last : other.children[slot]);
    }
  }
  note_in_entry(into, other.path, other.last);
}

}  // namespace

void change_summary::add_change(std::string_view path, zxid at) {
  // Backwards, to find the narrowest entry.
  for (auto known = entries_.rbegin(); known != entries_.rend(); ++known) {
    if (known->subtree ? !is_at_or_below(path, known->path) : path != known->path) continue;
    return note_in_entry(*known, path, at);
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
    absorb_entry(*place, more);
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
    entry merged{std::string{top}, false, {}};
    const auto pair = entries_.begin() + static_cast<std::ptrdiff_t>(best);
    absorb_entry(merged, pair[0]);
    absorb_entry(merged, pair[1]);
    entries_.erase(pair, pair + 2);
    // Siblings follow at once, so that a busy subtree costs one comparison for each change.
    std::erase_if(entries_, [&](const entry& other) {
      if (merged.path == "/" || !is_at_or_below(other.path, merged.path)) return false;
      absorb_entry(merged, other);
      return true;
    });
    insert(merged);
  }
}

zxid change_summary::newest(std::string_view prefix) const noexcept {
  zxid last;
  for (const auto& known : entries_) {
    if (known.last <= last) continue;
    if (is_at_or_below(known.path, prefix)) {
      last = known.last;
    } else if (known.subtree && is_at_or_below(prefix, known.path)) {
      const auto [first, second] = slots_towards(known.path, prefix);
      last = known.children.empty()
                 ? known.last
                 : std::max(last, std::min(known.children[first], known.children[second]));
    }
  }
  return last;
}

}  // namespace troupe::tree
