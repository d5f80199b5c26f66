/// Tells a handler that hangs from a machine that swaps, is overloaded or is being debugged.
#pragma once

#include <cstdint>

#include <troupe/base/time.hpp>

#include "runtime/sdk/faults/thread_slot.hpp"

namespace troupe::sdk::faults {

/// What the kernel reports of a thread. Values that it does not report keep their defaults.
struct thread_activity {
  char state = 'S';  ///< As in proc(5): `R` runs or could, `S` sleeps, `D` waits for a disk.
  nanoseconds processor_time{0};
  std::uint64_t process_page_faults = 0;  ///< Those of all threads that needed a disk.
};

/// Allocates nothing. The caller has pinned a scope of the thread.
thread_activity activity_of(const thread_slot& thread) noexcept;

/// Returns how much of the time between two readings the thread's own code answers for.
nanoseconds busy_time(const thread_activity& before, const thread_activity& after,
                      nanoseconds elapsed) noexcept;

}  // namespace troupe::sdk::faults
