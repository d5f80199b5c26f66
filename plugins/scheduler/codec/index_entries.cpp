#include "codec/index_entries.hpp"

#include <algorithm>
#include <array>
#include <cstdint>
#include <span>

#include <troupe/base/check.hpp>

namespace scheduler {
namespace {

/// Returns the end of what it has written.
char* write_with_length(char* to, std::string_view text) {
  TROUPE_CHECK(text.size() <= UINT8_MAX, "a byte holds the length of an index's key or value");
  *to++ = static_cast<char>(text.size());
  return to + text.copy(to, text.size());
}

/// Returns the offset behind the text whose length is at `offset`. It exceeds the size of `bytes`
/// if they lack the length or a part of the text.
std::size_t offset_after_text(std::string_view bytes, std::size_t offset) {
  if (offset >= bytes.size()) return bytes.size() + 1;
  return offset + 1 + static_cast<unsigned char>(bytes[offset]);
}

/// For valid bytes, in which `offset` is that of a length.
std::string_view text_at_offset(std::string_view bytes, std::size_t offset) {
  return {bytes.data() + offset + 1, static_cast<unsigned char>(bytes[offset])};
}

}  // namespace

index_entries::index_entries(std::initializer_list<entry> entries) {
  for (const auto& [key, value] : entries)
    set(key, value);
}

index_entries::entry index_entries::at(std::size_t position) const {
  const auto offset = offsets_.at(position);
  const auto key = text_at_offset(bytes_, offset);
  return {key, text_at_offset(bytes_, offset + 1 + key.size())};
}

std::size_t index_entries::lower_bound(std::string_view key) const {
  const auto key_at = [this](std::size_t offset) { return text_at_offset(bytes_, offset); };
  const auto found = std::ranges::lower_bound(offsets_, key, {}, key_at);
  return static_cast<std::size_t>(found - offsets_.begin());
}

std::size_t index_entries::find(std::string_view key) const {
  const auto position = lower_bound(key);
  return position < size() && at(position).first == key ? position : size();
}

void index_entries::set(std::string_view key, std::string_view value) {
  std::array<char, 2 * (1 + UINT8_MAX)> buffer;  // NOLINT(*-member-init): it is written next.
  const std::string_view encoded_entry{
      buffer.data(), write_with_length(write_with_length(buffer.data(), key), value)};
  const auto position = lower_bound(key);
  splice(position, position < size() && at(position).first == key ? 1 : 0, encoded_entry);
}

void index_entries::erase(std::size_t position) { splice(position, 1, {}); }

index_entries index_entries::take_first(std::size_t count) {
  index_entries first;
  first.assign(bytes().substr(0, offset_of(count)));
  splice(0, count, {});
  return first;
}

bool index_entries::assign(std::string_view stored) {
  bytes_.clear();
  offsets_.clear();
  constexpr std::size_t small_entry_bytes = 16;
  offsets_.reserve(stored.size() / small_entry_bytes);
  std::string_view previous;
  for (std::size_t offset = 0; offset < stored.size();) {
    const auto end = offset_after_text(stored, offset_after_text(stored, offset));
    if (end > stored.size() || (offset > 0 && text_at_offset(stored, offset) <= previous)) {
      offsets_.clear();
      return false;
    }
    previous = text_at_offset(stored, offset);
    offsets_.push_back(std::exchange(offset, end));
  }
  bytes_.reserve(stored.size() + 8 * small_entry_bytes);  // A new entry then needs no copy.
  bytes_ = stored;
  return true;
}

void index_entries::splice(std::size_t position, std::size_t count,
                           std::string_view encoded_entry) {
  TROUPE_CHECK(position + count <= size(), "the replaced entries exist");
  const auto start = offset_of(position);
  const auto removed = offset_of(position + count) - start;
  bytes_.replace(start, removed, encoded_entry);
  if (count == 1 && removed == encoded_entry.size()) return;
  for (auto& offset : std::span{offsets_}.subspan(position + count))
    offset = offset - removed + encoded_entry.size();
  const auto first = offsets_.begin() + static_cast<std::ptrdiff_t>(position);
  const auto next = offsets_.erase(first, first + static_cast<std::ptrdiff_t>(count));
  if (!encoded_entry.empty()) offsets_.insert(next, start);
}

std::size_t index_entries::offset_of(std::size_t position) const {
  return position < size() ? offsets_[position] : bytes_.size();
}

}  // namespace scheduler
