/// A chunk of a `packed_index`, in its stored form.
#pragma once

#include <cstddef>
#include <initializer_list>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include <troupe/base/blob.hpp>

namespace scheduler {

/// A small sorted map. Its bytes have each key and each value after a byte with its length, in the
/// order of the keys. Reading and writing a chunk therefore allocate nothing for an entry, which
/// matters to a decision that changes one entry in each of many chunks.
class index_entries {
public:
  /// The views end with the next change.
  using entry = std::pair<std::string_view, std::string_view>;

  index_entries() = default;
  index_entries(std::initializer_list<entry> entries);

  [[nodiscard]] std::size_t size() const noexcept { return offsets_.size(); }
  [[nodiscard]] bool empty() const noexcept { return offsets_.empty(); }
  [[nodiscard]] std::string_view bytes() const noexcept { return bytes_; }
  [[nodiscard]] entry at(std::size_t position) const;
  /// Returns the position of the first key that is not below `key`.
  [[nodiscard]] std::size_t lower_bound(std::string_view key) const;
  /// Returns `size()` if the key is missing.
  [[nodiscard]] std::size_t find(std::string_view key) const;

  /// Keys and values have at most 255 bytes.
  void set(std::string_view key, std::string_view value);
  void erase(std::size_t position);
  /// Removes and returns the first `count` entries.
  index_entries take_first(std::size_t count);
  /// Returns false, and is then empty, if the bytes are invalid.
  bool assign(std::string_view stored);

  bool operator==(const index_entries&) const = default;

private:
  /// Replaces the `count` entries from `position` on with one encoded entry, or with none.
  void splice(std::size_t position, std::size_t count, std::string_view encoded_entry);
  [[nodiscard]] std::size_t offset_of(std::size_t position) const;

  std::string bytes_;
  std::vector<std::size_t> offsets_;  ///< Where each entry begins in `bytes_`.
};

inline troupe::blob encode(const index_entries& entries) { return troupe::blob{entries.bytes()}; }
inline bool decode(std::string_view bytes, index_entries& to) { return to.assign(bytes); }

}  // namespace scheduler
