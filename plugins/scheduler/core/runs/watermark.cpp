#include "core/runs/watermark.hpp"

#include <algorithm>
#include <cstddef>

#include <troupe/base/check.hpp>

namespace scheduler {
namespace {

/// The limits of the list, before and behind the backfill's position. A follower needs the second
/// part, because up to 100 runs of a backfill end in any order.
constexpr std::ptrdiff_t max_listed_ahead = 1'000, max_listed_behind = 128;

}  // namespace

instant watermark_for(const eviction_record& record, instant due) {
  if (due > record.listed_until) return record.fire_time;
  return std::min(record.listed_after, record.fire_time);
}

bool is_listed_as_evicted(const eviction_record& record, instant due) {
  return std::ranges::binary_search(record.listed, due);
}

bool can_record_eviction(const eviction_record& record, instant due, backfill_range backfill) {
  if (due < backfill.from || due > backfill.until || backfill.until != record.listed_until)
    return true;
  return record.listed.end() - std::ranges::lower_bound(record.listed, backfill.from) <
         max_listed_ahead;
}

void record_eviction(eviction_record& record, instant due, backfill_range backfill) {
  TROUPE_CHECK(can_record_eviction(record, due, backfill), "too many fire times are listed");
  auto& listed = record.listed;
  if (backfill.until != 0 && backfill.until != record.listed_until) {
    record.listed_after = record.fire_time;
    record.listed_until = backfill.until;
    listed.clear();
  }
  record.fire_time = std::max(record.fire_time, due);
  if (due <= record.listed_until) listed.insert(std::ranges::upper_bound(listed, due), due);
  const auto position =
      backfill.until == 0 ? listed.end() : std::ranges::lower_bound(listed, backfill.from);
  if (position - listed.begin() <= max_listed_behind) return;
  const auto kept = position - max_listed_behind;
  record.listed_after = std::max(record.listed_after, *(kept - 1));
  listed.erase(listed.begin(), kept);
}

}  // namespace scheduler
