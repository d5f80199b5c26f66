#include "actors/tree/core/reading/change_window.hpp"

#include <algorithm>
#include <array>
#include <cstring>

#include "actors/tree/core/state/access.hpp"

namespace troupe::tree {
namespace {

/// A smaller part of a small window, so that its floor never moves by much.
constexpr std::size_t largest_block = 64 * 1024, least_blocks = 32;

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
class cursor {
public:
  explicit cursor(std::string_view bytes) noexcept : rest_(bytes) {}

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

change_window::change_window(std::size_t most_bytes)
    : most_bytes_(most_bytes), block_bytes_(std::min(most_bytes / least_blocks, largest_block)) {}

void change_window::begin_after(zxid at) {
  blocks_.clear();
  lists_.clear();
  uses_.clear();
  bytes_ = list_bytes_ = 0;
  first_list_ = 0;
  floor_ = last_ = at;
}

// ---------------------------------------------------------------- writing

void change_window::begin_txn(zxid at, wall_time time) {
  at_ = at;
  time_ = time;
  draft_.resize(sizeof(length));
  put<2>(draft_, {at.value, static_cast<std::uint64_t>(time.ms)});
}

void change_window::add(const kept_change& one) {
  if (draft_.size() > most_bytes_) return;  // it will not be kept
  if (one.readers) keep(one.readers);
  put<4>(draft_,
         {static_cast<std::uint64_t>(one.what), one.readers ? first_list_ + lists_.size() : 0,
          one.path.size(), one.data ? one.data->size() + 1 : 0});
  if (one.what != kept_change::kind::deleted) put(draft_, numbers_of(one.stat, at_, time_));
  draft_.append(one.path);
  if (one.data) draft_.append(*one.data);
}

void change_window::end_txn() {
  const auto size = draft_.size();
  if (size > most_bytes_) {
    begin_after(at_);
  } else {
    const auto said = static_cast<length>(size);
    std::memcpy(draft_.data(), &said, sizeof said);
    auto& to = block_for(size);
    std::memcpy(to.bytes.get() + to.used, draft_.data(), size);
    to.used += size;
    to.lists_end = first_list_ + lists_.size();
    last_ = at_;
    while (list_bytes_ > most_bytes_)
      drop_oldest();
  }
  if (draft_.capacity() > largest_block) std::string{}.swap(draft_);
}

change_window::block& change_window::block_for(std::size_t size) {
  if (!blocks_.empty() && blocks_.back().size - blocks_.back().used >= size) return blocks_.back();
  const auto wanted = std::max(size, block_bytes_);
  while (bytes_ + wanted > most_bytes_)
    drop_oldest();
  blocks_.push_back({last_, 0, wanted, 0, std::make_unique_for_overwrite<char[]>(wanted)});
  bytes_ += wanted;
  return blocks_.back();
}

void change_window::drop_oldest() {
  const auto& oldest = blocks_.front();
  bytes_ -= oldest.size;
  while (first_list_ < oldest.lists_end)
    drop_oldest_list();
  blocks_.pop_front();
  floor_ = blocks_.empty() ? last_ : blocks_.front().after;
}

void change_window::keep(const acl_pointer& list) {
  lists_.push_back(list);
  if (uses_[list.get()]++ == 0) list_bytes_ += bytes_of(*list);
}

void change_window::drop_oldest_list() {
  const auto uses = uses_.find(lists_.front().get());
  if (--uses->second == 0) {
    list_bytes_ -= bytes_of(*lists_.front());
    uses_.erase(uses);
  }
  lists_.pop_front();
  ++first_list_;
}

// ---------------------------------------------------------------- reading

change_window::walk::walk(const change_window& all, zxid after) : all_(all) {
  const auto later = [](zxid wanted, const block& one) { return wanted < one.after; };
  const auto behind = std::upper_bound(all.blocks_.begin(), all.blocks_.end(), after, later);
  if (behind != all.blocks_.begin())
    block_ = static_cast<std::size_t>(behind - all.blocks_.begin()) - 1;
  for (auto one = ahead(); !one.empty(); one = ahead()) {
    if (zxid{cursor{one.substr(sizeof(length))}.numbers<1>()[0]} > after) return;
    at_ += one.size();
  }
}

std::string_view change_window::walk::ahead() {
  while (block_ < all_.blocks_.size() && at_ == all_.blocks_[block_].used) {
    ++block_;
    at_ = 0;
  }
  if (block_ == all_.blocks_.size()) return {};
  const char* const from = all_.blocks_[block_].bytes.get() + at_;
  length size = 0;
  std::memcpy(&size, from, sizeof size);
  return {from, size};
}

bool change_window::walk::next(kept_txn& into) {
  const auto bytes = ahead();
  if (bytes.empty()) return false;
  at_ += bytes.size();
  cursor from{bytes.substr(sizeof(length))};
  const auto [at, time] = from.numbers<2>();
  into.zxid = {at};
  into.time = {static_cast<std::int64_t>(time)};
  into.changes.clear();
  while (!from.at_end()) {
    auto& one = into.changes.emplace_back();
    const auto [what, readers, path, data] = from.numbers<4>();
    one.what = static_cast<kept_change::kind>(what);
    if (readers != 0) one.readers = all_.lists_[readers - 1 - all_.first_list_];
    if (one.what != kept_change::kind::deleted)
      one.stat = stat_from(from.numbers<11>(), into.zxid, into.time);
    one.path = from.text(path);
    if (data != 0) one.data = from.text(data - 1);
  }
  return true;
}

}  // namespace troupe::tree
