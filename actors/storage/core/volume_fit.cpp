#include "actors/storage/core/volume_fit.hpp"

#include <algorithm>

namespace troupe::storage {
namespace {

constexpr log_sizes smallest_log_sizes{1 << 20, 2 << 20};
/// The start of the oldest needed segment, the rest of the newest, the next one, and two spares.
constexpr std::uint64_t overhead_segments = 5;

}  // namespace

volume_fit fit_volume(log_sizes configured, const volume_usage& volume) {
  // The oldest snapshot and its log go only when one more snapshot is complete.
  const std::uint64_t generations = volume.snapshots_kept + 1;
  const auto overhead = [](log_sizes sizes) { return overhead_segments * sizes.segment_bytes; };
  const auto records = [&](log_sizes sizes) { return generations * sizes.snapshot_log_bytes; };
  const log_sizes floor{
      std::min(configured.segment_bytes, smallest_log_sizes.segment_bytes),
      std::min(configured.snapshot_log_bytes, smallest_log_sizes.snapshot_log_bytes)};
  const auto snapshots = generations * volume.snapshot_bytes;
  const auto min_room = snapshots + overhead(floor) + records(floor);
  if (volume.room < min_room) return {floor, UINT64_MAX, min_room};

  const auto log_room = volume.room - snapshots;
  auto sizes = configured;
  while (sizes != floor && overhead(sizes) + records(sizes) > log_room / 2) {
    const bool halves_segments =
        sizes.snapshot_log_bytes == floor.snapshot_log_bytes ||
        (sizes.segment_bytes > floor.segment_bytes && overhead(sizes) > records(sizes));
    if (halves_segments)
      sizes.segment_bytes = std::max(sizes.segment_bytes / 2, floor.segment_bytes);
    else
      sizes.snapshot_log_bytes = std::max(sizes.snapshot_log_bytes / 2, floor.snapshot_log_bytes);
  }
  return {sizes, (log_room - overhead(sizes)) / generations, min_room};
}

}  // namespace troupe::storage
