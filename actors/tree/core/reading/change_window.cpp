#include "actors/tree/core/reading/change_window.hpp"

#include <algorithm>
#include <array>
#include <cstring>

#include <absl/container/flat_hash_set.h>

#include "actors/tree/core/state/access.hpp"

namespace troupe::tree {
namespace {

/// A smaller part of a small window, so that its floor never moves by much.
constexpr std::size_t largest_block = 64 * 1024, least_blocks = 32;
/// Blocks grow with their window, because most followed subtrees change seldom.
constexpr std::size_t smallest_block = 256;

/// A transaction begins with its length, so that it can be passed over.
using length = std::uint32_t;

/// Each number has seven bits in a byte, and small ones need one byte.
template <std::size_t N>
void put(std::string& to, const std::array<std::uint64_t, N>& numbers) {
  char bytes[10 * N];
  char* end = bytes;
#pragma GCC unroll 16
  for (auto number : numbers) {
    for (; number >= 0x80; number >>= 7)
      *end++ = static_cast<char>(number | 0x80);
    *end++ = static_cast<char>(number);
  }
  to.append(bytes, static_cast<std::size_t>(end - bytes));
}

/// Reads what was written above.
class window_cursor {
public:
  explicit window_cursor(std::string_view bytes) noexcept : rest_(bytes) {}

  template <std::size_t N>
  std::array<std::uint64_t, N> numbers() noexcept {
    std::array<std::uint64_t, N> all{};
    for (auto& one : all)
      one = number();
    return all;
  }
  std::string_view text(std::size_t size) noexcept {
    const auto taken = rest_.substr(0, size);
    rest_.remove_prefix(size);
    return taken;
  }
  [[nodiscard]] bool at_end() const noexcept { return rest_.empty(); }

private:
  std::uint64_t number() noexcept {
    std::uint64_t value = 0;
    for (unsigned shift = 0;; shift += 7) {
      const auto byte = static_cast<unsigned char>(rest_.front());
      rest_.remove_prefix(1);
      value |= std::uint64_t{byte & 0x7fU} << shift;
      if (byte < 0x80) return value;
    }
  }

  std::string_view rest_;
};

/// Zxids and times are written as how long ago they were, which is mostly a small number.
using stat_numbers = std::array<std::uint64_t, 11>;

std::uint64_t ago(std::int64_t then_ms, wall_time now) noexcept {
  return static_cast<std::uint64_t>(now.ms) - static_cast<std::uint64_t>(then_ms);
}
std::uint64_t plain(std::int32_t number) noexcept { return static_cast<std::uint32_t>(number); }

stat_numbers numbers_of(const stat& s, zxid at, wall_time now) noexcept {
  return {at.value - s.czxid.value, at.value - s.mzxid.value, at.value - s.pzxid.value,
          ago(s.ctime_ms, now),     ago(s.mtime_ms, now),     plain(s.version),
          plain(s.cversion),        plain(s.aversion),        plain(s.data_length),
          plain(s.num_children),    s.ephemeral_owner.value};
}

stat stat_from(const stat_numbers& n, zxid at, wall_time now) noexcept {
  stat s;
  s.czxid = {at.value - n[0]};
  s.mzxid = {at.value - n[1]};
  s.pzxid = {at.value - n[2]};
  s.ctime_ms = static_cast<std::int64_t>(static_cast<std::uint64_t>(now.ms) - n[3]);
  s.mtime_ms = static_cast<std::int64_t>(static_cast<std::uint64_t>(now.ms) - n[4]);
  s.version = static_cast<std::int32_t>(n[5]);
  s.cversion = static_cast<std::int32_t>(n[6]);
  s.aversion = static_cast<std::int32_t>(n[7]);
  s.data_length = static_cast<std::int32_t>(n[8]);
  s.num_children = static_cast<std::int32_t>(n[9]);
  s.ephemeral_owner = {n[10]};
  return s;
}

}  // namespace

change_window::change_window(std::size_t most_bytes, bool summarises)
    : most_bytes_(most_bytes), block_bytes_(std::min(most_bytes / least_blocks, largest_block)),
      summarises_(summarises) {}

void change_window::begin_after(zxid at) {
  blocks_.clear();
  uses_.clear();
  lost_ = {};
  bytes_ = list_bytes_ = 0;
  floor_ = at;
}

// ---------------------------------------------------------------- writing

bool change_window::begin_txn(zxid at, wall_time time) {
  if (!draft_.empty()) return false;
  at_ = at;
  time_ = time;
  draft_.resize(sizeof(length));
  put<2>(draft_, {at.value, static_cast<std::uint64_t>(time.ms)});
  return true;
}

void change_window::add(const kept_change& one) {
  const bool attaches = one.readers || !one.long_data.is_null();
  const bool copies = one.data && one.long_data.is_null();
  // The window needs only the paths of a transaction that is too large to keep.
  const bool fits = draft_.size() + draft_attached_bytes_ <= most_bytes_;
  if (fits) {
    put<4>(draft_, {std::uint64_t{one.index} << 2 | static_cast<std::uint64_t>(one.what),
                    attaches ? next_attachment_ + draft_attachments_.size() : 0, one.path.size(),
                    copies ? one.data->size() + 1 : 0});
    if (one.what != kept_change::kind::deleted) put(draft_, numbers_of(one.stat, at_, time_));
  }
  if (summarises_) draft_paths_.emplace_back(draft_.size(), one.path.size());
  draft_.append(one.path);
  if (fits && copies) draft_.append(*one.data);
  if (fits && attaches) {
    draft_attachments_.push_back({one.readers, one.long_data});
    draft_attached_bytes_ += one.long_data.size();
  }
}

void change_window::summarise_draft(change_summary& into) const {
  for (const auto& [offset, size] : draft_paths_)
    into.add_change({draft_.data() + offset, size}, at_);
}

void change_window::end_txn() {
  if (draft_.size() + draft_attached_bytes_ <= most_bytes_) {
    store_draft();
  } else {
    change_summary paths;
    summarise_draft(paths);
    lost_.add(paths);
    floor_ = at_;
  }
  if (draft_.capacity() > std::clamp(bytes_, smallest_block, largest_block)) {
    std::string{}.swap(draft_);
    decltype(draft_paths_){}.swap(draft_paths_);
    decltype(draft_attachments_){}.swap(draft_attachments_);
  }
  draft_.clear();
  draft_paths_.clear();
  draft_attachments_.clear();
  draft_attached_bytes_ = 0;
}

void change_window::store_draft() {
  const auto size = static_cast<length>(draft_.size());
  std::memcpy(draft_.data(), &size, sizeof size);
  auto& to = block_for_draft();
  std::memcpy(to.bytes.get() + to.used, draft_.data(), size);
  to.used += size;
  to.last = at_;
  summarise_draft(to.summary);
  for (auto& one : draft_attachments_) {
    if (one.readers && uses_[one.readers.get()]++ == 0) list_bytes_ += bytes_of(*one.readers);
    to.attachments.push_back(std::move(one));
    ++next_attachment_;
  }
  to.attached_bytes += draft_attached_bytes_;
  bytes_ += draft_attached_bytes_;
  while (bytes_ > most_bytes_ || list_bytes_ > most_bytes_)
    drop_oldest();
}

change_window::block& change_window::block_for_draft() {
  if (!blocks_.empty()) {
    auto& newest = *blocks_.back();
    if (newest.size - newest.used >= draft_.size() &&
        newest.attached_bytes + draft_attached_bytes_ <= block_bytes_)
      return newest;
  }
  auto& made = *blocks_.emplace_back(std::make_shared<block>());
  const auto usual = draft_attached_bytes_ > block_bytes_ ? 0
                     : draft_attached_bytes_ > 0          ? block_bytes_ / 16
                                                          : block_bytes_;
  made.size = std::max(draft_.size(), std::min(usual, std::max(bytes_, smallest_block)));
  made.bytes = std::make_unique_for_overwrite<char[]>(made.size);
  made.first_attachment = next_attachment_;
  bytes_ += made.size;
  return made;
}

void change_window::drop_oldest() {
  const auto& oldest = *blocks_.front();
  bytes_ -= oldest.size + oldest.attached_bytes;
  for (const auto& one : oldest.attachments) {
    if (!one.readers || --uses_[one.readers.get()] > 0) continue;
    list_bytes_ -= bytes_of(*one.readers);
    uses_.erase(one.readers.get());
  }
  lost_.add(oldest.summary);
  floor_ = std::max(floor_, oldest.last);
  blocks_.pop_front();
}

void change_window::drop_through(zxid at) {
  while (!blocks_.empty() && blocks_.front()->last <= at)
    drop_oldest();
}

change_summary change_window::history() const {
  auto all = lost_;
  for (const auto& one : blocks_)
    all.add(one->summary);
  return all;
}

zxid change_window::newest(std::string_view path) const noexcept {
  auto found = lost_.newest(path);
  for (auto one = blocks_.rbegin(); one != blocks_.rend() && (*one)->last > found; ++one)
    found = std::max(found, (*one)->summary.newest(path));
  return found;
}

// ---------------------------------------------------------------- reading

void change_window::visit_closed_deletions(
    zxid after, const std::function<bool(const acl&)>& denies,
    const std::function<void(zxid, const kept_change&)>& visit) const {
  absl::flat_hash_set<const acl*> denying;
  for (const auto& [list, count] : uses_)
    if (denies(*list)) denying.insert(list);
  if (denying.empty()) return;
  const auto is_closed = [&](const auto& entry) { return denying.contains(entry.readers.get()); };
  kept_txn txn;
  for (const auto& stored : blocks_) {
    if (stored->last <= after) continue;
    if (std::ranges::any_of(stored->attachments, is_closed)) {
      for (walk rest{*this, after}; txn.zxid < stored->last && rest.next(txn);) {
        for (const auto& change : txn.changes)
          if (change.what == kept_change::kind::deleted && is_closed(change))
            visit(txn.zxid, change);
      }
    }
    after = stored->last;
  }
}

change_window::walk::walk(const change_window& all, zxid after) : all_(all) {
  const auto first = std::ranges::partition_point(
      all.blocks_, [&](const auto& one) { return one->last <= after; });
  block_ = static_cast<std::size_t>(first - all.blocks_.begin());
  for (auto one = ahead(); !one.empty(); one = ahead()) {
    if (zxid{window_cursor{one.substr(sizeof(length))}.numbers<1>()[0]} > after) return;
    at_ += one.size();
  }
}

std::string_view change_window::walk::ahead() {
  while (block_ < all_.blocks_.size() && at_ == all_.blocks_[block_]->used) {
    ++block_;
    at_ = 0;
  }
  if (block_ == all_.blocks_.size()) return {};
  const char* const from = all_.blocks_[block_]->bytes.get() + at_;
  length size = 0;
  std::memcpy(&size, from, sizeof size);
  return {from, size};
}

bool change_window::walk::next(kept_txn& into) {
  const auto bytes = ahead();
  if (bytes.empty()) return false;
  at_ += bytes.size();
  window_cursor from{bytes.substr(sizeof(length))};
  const auto [at, time] = from.numbers<2>();
  into.zxid = {at};
  into.time = {static_cast<std::int64_t>(time)};
  into.changes.clear();
  while (!from.at_end()) {
    auto& one = into.changes.emplace_back();
    const auto [what, attached, path, data] = from.numbers<4>();
    one.what = static_cast<kept_change::kind>(what & 3);
    one.index = static_cast<std::uint32_t>(what >> 2);
    if (attached != 0) {
      const auto& in = *all_.blocks_[block_];
      const auto& [readers, long_data] = in.attachments[attached - in.first_attachment];
      one.readers = readers;
      one.long_data = long_data;
      if (!long_data.is_null()) one.data = long_data.view();
    }
    if (one.what != kept_change::kind::deleted)
      one.stat = stat_from(from.numbers<11>(), into.zxid, into.time);
    one.path = from.text(path);
    if (data != 0) one.data = from.text(data - 1);
  }
  return true;
}

}  // namespace troupe::tree
