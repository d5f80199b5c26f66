/// A worker is stalled once it has not started a task in time. That happens if it goes on
/// offering the slot of a handler that hangs.
#pragma once

#include <algorithm>
#include <cstdint>

#include "core/znodes/records.hpp"

namespace scheduler {

/// For so long, a stalled worker gets no more tasks than it was working on.
inline constexpr duration stall_pause = 300'000;
/// A stall ends after this time, if the worker gets no task that confirms or ends it.
inline constexpr duration max_stall = 3'600'000;

inline bool is_in_stall_pause(const holding_record& worker, instant at) noexcept {
  return worker.stalled_at != 0 && at >= worker.stalled_at && at < worker.stalled_at + stall_pause;
}

/// Returns how many of its `slots` the worker is known to use.
inline std::uint32_t proven_slots(const holding_record& worker, std::uint32_t slots) noexcept {
  return worker.stalled_at == 0 ? slots : std::min(slots, worker.working_slots);
}

/// After the pause, all slots get tasks again, which shows whether the worker has recovered.
inline std::uint32_t usable_slots(const holding_record& worker, std::uint32_t slots,
                                  instant now) noexcept {
  return now < worker.stalled_at + stall_pause ? proven_slots(worker, slots) : slots;
}

/// A task has waited too long while the worker was using only `working_slots`.
inline void note_stall(holding_record& worker, std::uint32_t working_slots, instant now) noexcept {
  if (is_in_stall_pause(worker, now) && working_slots >= worker.working_slots) return;
  worker.stalled_at = now;
  worker.working_slots = working_slots;
}

inline void end_stall(holding_record& worker) noexcept {
  worker.stalled_at = 0;
  worker.working_slots = 0;
}

}  // namespace scheduler
