/// The keys of `encryption_key_file`, which wrap the data key of each file.
#pragma once

#include <cstddef>
#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include <troupe/base/result.hpp>

#include "actors/storage/core/cipher.hpp"

namespace troupe::storage {

inline constexpr std::size_t max_key_file_bytes = 32 * 1024;
/// An envelope is the id of a key, and a data key that is encrypted with that key.
inline constexpr std::size_t envelope_size = 8 + key_size + encryption_overhead;

/// Returns so many unpredictable bytes. Worker threads call it concurrently.
using random_source = std::function<std::string(std::size_t)>;

/// The id of the key that opens an envelope of `envelope_size` bytes.
std::uint64_t key_id_of(std::string_view envelope);

/// The key of one new file.
struct data_key {
  storage::cipher cipher;
  std::string envelope;  ///< Goes into the file.
};

/// At least one key. Immutable, so threads can share it.
class key_ring {
public:
  /// Parses a key file. An error names the line, but never its content.
  static result<std::shared_ptr<const key_ring>> parse(std::string_view text);

  key_ring() = default;
  key_ring(const key_ring&) = delete;
  key_ring& operator=(const key_ring&) = delete;
  ~key_ring();

  /// The id of the first key, which encrypts new files.
  [[nodiscard]] std::uint64_t current_id() const { return keys_.front().id; }
  [[nodiscard]] bool has(std::uint64_t id) const { return find(id) != nullptr; }
  /// All ids, for a message.
  [[nodiscard]] std::string list_ids() const;

  /// Makes a data key for the file that `file_header` identifies.
  [[nodiscard]] data_key make_data_key(std::string_view file_header,
                                       const random_source& random) const;
  /// Returns nothing if the envelope needs another key, or is not authentic for `file_header`.
  [[nodiscard]] std::optional<cipher> open_envelope(std::string_view file_header,
                                                    std::string_view envelope) const;

private:
  struct entry {
    std::uint64_t id = 0;
    std::string key;
  };
  [[nodiscard]] const entry* find(std::uint64_t id) const;

  std::vector<entry> keys_;
};

/// Null without encryption.
using shared_keys = std::shared_ptr<const key_ring>;

}  // namespace troupe::storage
