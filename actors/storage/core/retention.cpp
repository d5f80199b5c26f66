#include "actors/storage/core/retention.hpp"

#include <algorithm>
#include <chrono>
#include <utility>

#include <troupe/base/check.hpp>

namespace troupe::storage {
namespace {

constexpr int retention_steps = 4;

std::uint64_t history_allowance(std::span<const history_base> bases,
                                const retention_settings& settings, std::uint64_t free_bytes) {
  auto used = bases.front().log_bytes - bases.back().log_bytes;
  for (const auto& base : bases.first(bases.size() - 1))
    used += base.snapshot_bytes;
  // Neither term changes when history is removed, so the allowance does not oscillate.
  const auto room = used + std::min(free_bytes, UINT64_MAX - used);
  const auto reserve = settings.log_reserve + (2 * bases.back().snapshot_bytes);
  return room > reserve ? std::min(settings.max_bytes, (room - reserve) / 2) : 0;
}

struct thinned_history {
  std::vector<zxid> kept;
  std::uint64_t bytes = 0;  ///< Without the files that recovery needs.
};

thinned_history thin_history(std::span<const history_base> bases, std::int64_t step_ms,
                             std::uint64_t step_bytes) {
  thinned_history thinned{{}, bases.front().log_bytes - bases.back().log_bytes};
  const history_base* previous = nullptr;
  for (const auto& base : bases.first(bases.size() - 1)) {
    if (previous != nullptr && previous->log_bytes - base.log_bytes < step_bytes &&
        base.time < wall_time{previous->time.ms + step_ms})
      continue;
    thinned.kept.push_back(base.at);
    thinned.bytes += base.snapshot_bytes;
    previous = &base;
  }
  thinned.kept.push_back(bases.back().at);
  return thinned;
}

}  // namespace

retention_plan plan_retention(std::span<const history_base> bases,
                              const retention_settings& settings, std::optional<wall_time> now,
                              std::uint64_t free_bytes) {
  TROUPE_CHECK(!bases.empty(), "retention starts from a snapshot that recovery needs");
  if (settings.age <= nanoseconds{0}) return {{bases.back().at}, 0};
  const auto age_ms = std::chrono::ceil<milliseconds>(settings.age).count();
  const auto allowance = history_allowance(bases, settings, free_bytes);
  while (now && bases.size() > 1 && bases[1].time <= wall_time{now->ms - age_ms})
    bases = bases.subspan(1);
  const auto step_bytes = now ? allowance / retention_steps : 0;
  for (; bases.size() > 1; bases = bases.subspan(1)) {
    auto thinned = thin_history(bases, age_ms / retention_steps, step_bytes);
    if (thinned.bytes > allowance) continue;
    // A history near its allowance frees many segments at once, and soon needs as many again.
    const bool is_near_limit = thinned.bytes > allowance / 2;
    return {std::move(thinned.kept), is_near_limit ? allowance - thinned.bytes : 0};
  }
  return {{bases.back().at}, 0};
}

}  // namespace troupe::storage
