/// The sizes of the simulations' wall clock steps.
#pragma once

#include <cstdint>

#include <troupe/base/time.hpp>

namespace troupe::test::inline safety {

/// Spreads a random number between -10,000,000 and 10,000,000 over seconds, hours and years.
inline milliseconds clock_step_of(std::int64_t random) {
  if (random % 3 == 0) return milliseconds{random / 1000};
  return milliseconds{random % 2 == 0 ? random : random * 10'000};
}

}  // namespace troupe::test::inline safety
