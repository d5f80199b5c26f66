/// Scales the log down to the space that its volume has for it.
#pragma once

#include <cstddef>
#include <cstdint>

namespace troupe::storage {

struct log_sizes {
  std::uint64_t segment_bytes = 0;
  std::uint64_t snapshot_log_bytes = 0;
  bool operator==(const log_sizes&) const = default;

  /// The free space that the log needs until the next snapshot.
  [[nodiscard]] std::uint64_t reserve() const noexcept {
    return snapshot_log_bytes + (2 * segment_bytes);
  }
};

struct volume_usage {
  std::uint64_t room = 0;  ///< The free space, plus the space of the segments and snapshots.
  std::uint64_t snapshot_bytes = 0;  ///< The size of the newest snapshot's file.
  std::size_t snapshots_kept = 1;
};

struct volume_fit {
  log_sizes sizes;
  /// After this much log, a snapshot is due however large the tree is.
  std::uint64_t max_snapshot_gap = UINT64_MAX;
  /// The room that the smallest sizes need. With less, the log can fill the volume.
  std::uint64_t min_room = 0;
};

/// Halves the configured sizes until the log that recovery needs takes at most half of the room
/// beside the snapshots. The other half is for retained history and for the growth of the tree.
volume_fit fit_volume(log_sizes configured, const volume_usage& volume);

}  // namespace troupe::storage
