#include "runtime/reactor/busy_poll.hpp"

#include <sched.h>

#include <algorithm>
#include <utility>

namespace troupe::reactor {
namespace {

// Files belong to no thread: the same one is written by a reactor now and by a worker then.
thread_local io_ring* own_ring = nullptr;

}  // namespace

void poll_policy::stirred() noexcept {
  if (std::exchange(polling_, false)) next_rest_ = 0;
}

bool poll_policy::polls(monotonic_time now) noexcept {
  if (rest_ > 0) {
    --rest_;
    return false;
  }
  if (!std::exchange(polling_, true)) until_ = now + window_;
  if (now < until_) return true;
  polling_ = false;
  rest_ = std::exchange(next_rest_, std::clamp<std::uint32_t>(2 * next_rest_, 1, longest_rest));
  return false;
}

busy_poll::busy_poll(kj::UnixEventPort& port, sdk::clock& clock, nanoseconds window, bool io_uring)
    : port_(port), clock_(clock), wanted_(window.count() > 0),
      ring_(wanted_ && io_uring ? io_ring::make() : nullptr), policy_(window) {
  own_ring = ring_.get();
}

busy_poll::~busy_poll() noexcept { own_ring = nullptr; }

io_ring* busy_poll::ring_of_this_thread() noexcept { return own_ring; }

void busy_poll::stirred() {
  if (!wanted_) return;
  policy_.stirred();
  idle_.arm_last();
}

void busy_poll::poll() {
  if (!policy_.polls(clock_.now())) return;
  ::sched_yield();
  idle_.arm_last();
  // Only the loop's own poll looks at what other threads have left for KJ, so it has to be told
  // too.
  if (port_.poll()) port_.wake();
}

}  // namespace troupe::reactor
