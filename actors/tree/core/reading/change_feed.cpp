#include "actors/tree/core/reading/change_feed.hpp"

#include <algorithm>

#include <troupe/base/check.hpp>
#include <troupe/base/znode_path.hpp>

namespace troupe::tree {
namespace {

constexpr std::size_t small_values = 0, large_values = 1, first_mount = 2;
/// Readers of further or longer paths use the shared windows only.
constexpr std::size_t max_followed = 8192, max_followed_path_bytes = 1024;
/// A connected reader asks again within a second of any transaction.
constexpr std::uint64_t sweep_period_ms = 300'000, crowded_sweep_period_ms = 2'000;

}  // namespace

change_feed::change_feed(std::size_t window_bytes) : window_bytes_(window_bytes) {
  begin_after({});
}

void change_feed::begin_after(zxid at) {
  shared_.clear();
  while (shared_.size() < first_mount)
    shared_.push_back({"/", change_window{window_bytes_, true}});
  followed_.clear();
  followed_bytes_ = 0;
  open_shared_.clear();
  open_followed_.clear();
  before_ = {};
  before_.add({"/", true, at});
  last_ = last_acl_change_ = at;
}

// ---------------------------------------------------------------- writing

void change_feed::begin_txn(zxid at, wall_time time) {
  last_ = at;
  time_ = time;
  next_index_ = 0;
}

void change_feed::add(kept_change&& change, const mount_table::mount* mount) {
  change.index = next_index_++;
  if (change.what == kept_change::kind::acl_changed) last_acl_change_ = last_;
  auto slot = change.long_data.is_null() ? small_values : large_values;
  if (mount != nullptr) {
    slot = first_mount + mount->index;
    while (shared_.size() <= slot)
      shared_.push_back({{}, change_window{window_bytes_, true}});
    if (shared_[slot].top.empty()) shared_[slot].top = mount->path;
  }
  auto& window = shared_[slot].window;
  if (window.begin_txn(last_, time_)) open_shared_.push_back(&window);
  window.add(change);
  if (!followed_.empty()) add_to_followed(change);
}

void change_feed::add_to_followed(const kept_change& change) {
  for (std::size_t length = 1;;) {
    const auto ancestor = change.path.substr(0, length);
    const auto found = length == 1 ? followed_.begin() : followed_.lower_bound(ancestor);
    if (found == followed_.end() || !found->first.starts_with(ancestor)) return;
    if (found->first.size() == ancestor.size()) {
      auto& window = found->second.window;
      if (window.begin_txn(last_, time_)) open_followed_.push_back(&window);
      window.add(change);
    }
    if (length >= change.path.size()) return;
    length = change.path.find('/', length + 1);
  }
}

void change_feed::end_txn() {
  for (auto* const window : open_shared_)
    window->end_txn();
  open_shared_.clear();
  if (followed_.empty()) return;
  for (auto* const window : open_followed_) {
    followed_bytes_ -= window->bytes();
    window->end_txn();
    followed_bytes_ += window->bytes();
  }
  open_followed_.clear();
  if (followed_bytes_ > 2 * window_bytes_) shrink_followed();
  const auto since = static_cast<std::uint64_t>(time_.ms) - static_cast<std::uint64_t>(swept_.ms);
  if (since >= (followed_.size() < max_followed ? sweep_period_ms : crowded_sweep_period_ms))
    sweep();
}

void change_feed::sweep() {
  swept_ = time_;
  for (auto entry = followed_.begin(); entry != followed_.end();) {
    if (std::exchange(entry->second.used, false)) {
      ++entry;
    } else {
      followed_bytes_ -= entry->second.window.bytes();
      entry = followed_.erase(entry);
    }
  }
  TROUPE_CHECK(!followed_.empty() || followed_bytes_ == 0,
               "the change feed counts no bytes for watched subtrees if none is watched");
}

/// Changes that were read go first, and the largest windows pay first.
void change_feed::shrink_followed() {
  std::vector<followed_window*> by_size;
  for (auto& [path, entry] : followed_)
    by_size.push_back(&entry);
  for (const bool unread : {false, true}) {
    std::ranges::stable_sort(by_size, std::greater{},
                             [](const followed_window* entry) { return entry->window.bytes(); });
    for (auto* const entry : by_size) {
      if (followed_bytes_ <= window_bytes_ + window_bytes_ / 2) return;
      followed_bytes_ -= entry->window.bytes();
      entry->window.drop_through(unread ? last_ : entry->position);
      followed_bytes_ += entry->window.bytes();
    }
  }
}

// ---------------------------------------------------------------- reading

void change_feed::follow(std::string_view path, zxid position) {
  auto found = followed_.find(path);
  if (found == followed_.end()) {
    if (window_bytes_ == 0 || followed_.size() >= max_followed ||
        path.size() > max_followed_path_bytes || !is_valid_path(path))
      return;
    // The empty window is complete back to the subtree's newest change.
    auto newest = before_.newest(path);
    for (const auto& [top, window] : shared_)
      newest = std::max(newest, window.newest(path));
    found = followed_.emplace(path, followed_window{change_window{window_bytes_}}).first;
    found->second.window.begin_after(newest);
  }
  found->second.used = true;
  found->second.position = std::max(found->second.position, std::min(position, last_));
}

zxid change_feed::select(std::string_view path, zxid after,
                         std::vector<const change_window*>& windows) const {
  const auto found = followed_.find(path);
  const auto* const own = found == followed_.end() ? nullptr : &found->second.window;
  auto complete = after;
  if (own == nullptr || own->floor() > after) {
    complete = std::max(complete, before_.newest(path));
    for (const auto& [top, window] : shared_)
      if (window.floor() > complete) complete = std::max(complete, window.lost().newest(path));
  }
  if (own != nullptr && own->floor() <= complete) {
    windows.push_back(own);
    return std::max(after, own->floor());
  }
  for (const auto& [top, window] : shared_) {
    const bool overlaps = !top.empty() && (is_at_or_below(top, path) || is_at_or_below(path, top));
    if (overlaps && std::ranges::count(windows, &window) == 0) windows.push_back(&window);
  }
  return complete;
}

zxid change_feed::floor() const noexcept {
  auto newest = before_.newest("/");
  for (const auto& [top, window] : shared_)
    newest = std::max(newest, window.floor());
  return newest;
}

std::size_t change_feed::bytes() const noexcept {
  auto sum = followed_bytes_;
  for (const auto& [top, window] : shared_)
    sum += window.bytes();
  return sum;
}

// ---------------------------------------------------------------- snapshots

change_feed::contents change_feed::save() const {
  contents saved{before_, {}};
  for (const auto& [top, window] : shared_)
    saved.history.add(window.history());
  saved.followed.reserve(followed_.size());
  for (const auto& [path, entry] : followed_)
    saved.followed.emplace_back(path, entry.window);
  return saved;
}

void change_feed::restore_history(change_summary history) { before_ = std::move(history); }

void change_feed::restore_followed(std::string path, change_window window) {
  if (window_bytes_ == 0 || !is_valid_path(path)) return;
  const auto size = window.bytes();
  if (followed_.emplace(std::move(path), followed_window{std::move(window)}).second)
    followed_bytes_ += size;
}

}  // namespace troupe::tree
