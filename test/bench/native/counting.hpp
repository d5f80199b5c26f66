/// How the loads that stand on KJ count.
#pragma once

#include <cstdint>

#include <kj/async-io.h>

namespace troupe::bench {

struct counted {
  std::uint64_t done = 0;
  double seconds = 0;
  [[nodiscard]] double per_second() const noexcept { return static_cast<double>(done) / seconds; }
};

/// Runs the loop for `seconds`, and says how much `total()` grew. One slow sync can take all of a
/// short time, so it goes on until something is done, for a minute at most.
template <class Total>
counted count_for(kj::AsyncIoContext& io, double seconds, Total total) {
  auto& timer = io.provider->getTimer();
  const auto before = total();
  const auto began = timer.now();
  do
    timer.afterDelay(static_cast<std::int64_t>(seconds * 1e3) * kj::MILLISECONDS)
        .wait(io.waitScope);
  while (total() == before && timer.now() - began < 60 * kj::SECONDS);
  return {total() - before, static_cast<double>((timer.now() - began) / kj::MICROSECONDS) / 1e6};
}

}  // namespace troupe::bench
