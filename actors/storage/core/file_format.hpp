/// The format that the options select for new files, and the format of an existing file.
#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string_view>

#include "actors/storage/core/key_ring.hpp"
#include "actors/storage/core/log_format.hpp"

namespace troupe::storage {

/// The default is format 1.
struct file_format {
  bool compress = false;      ///< Log batches are compressed. Snapshots always are.
  shared_keys keys = {};      ///< Segments and snapshots are encrypted, unless this is null.
  random_source random = {};  ///< Set whenever `keys` is.

  /// Whether a batch's transactions share one record.
  [[nodiscard]] bool packs_batches() const noexcept { return compress || keys != nullptr; }
  [[nodiscard]] std::uint32_t segment_version() const noexcept {
    return packs_batches() ? packed_log_version : log_version;
  }
};

/// What the first bytes of a segment or snapshot say about the file.
struct file_info {
  std::uint32_t version = 1;
  bool has_data = true;                      ///< False for a segment that ends behind its header.
  std::optional<std::uint64_t> key_id = {};  ///< Nothing for a plain file.

  /// Whether the file lacks the protection of `format`, or has a version that `format` excludes.
  [[nodiscard]] bool is_outdated(const file_format& format) const;
};

/// `inspect_file` needs so many bytes, or the whole file.
inline constexpr std::size_t inspected_bytes = 256;
/// Returns nothing for a file that is unused, corrupt at its start, or of a newer version.
std::optional<file_info> inspect_file(std::string_view first_bytes);

}  // namespace troupe::storage
