#include "runtime/reactor/busy_poll.hpp"

#include <sched.h>

#include <algorithm>
#include <utility>

namespace troupe::reactor {
namespace {

// Files belong to no thread: the same one is written by a reactor now and by a worker then.
thread_local busy_poll* of_this_thread = nullptr;

/// Beside a longer wait for the disk, the time to wake up is nothing.
constexpr nanoseconds longest_poll_for_disk = std::chrono::milliseconds{1};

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

void spare_processor::gave_way(monotonic_time begin, monotonic_time end) noexcept {
  // Clients, and threads of the kernel, are done sooner.
  constexpr nanoseconds a_whole_turn = std::chrono::microseconds{700};
  // After so many it was chance: a virtual machine, too, stands still now and then.
  constexpr std::uint64_t quick_for_long = 1000;
  if (end - begin < a_whole_turn) return void(++quick_returns_);
  const bool again = std::exchange(quick_returns_, 0) < quick_for_long;
  absence_ = std::clamp(again ? 2 * absence_ : nanoseconds{0}, shortest_absence, longest_absence);
  back_at_ = end + absence_;
}

busy_poll::busy_poll(kj::UnixEventPort& port, sdk::clock& clock, nanoseconds window, bool io_uring)
    : port_(port), clock_(clock), wanted_(window.count() > 0),
      ring_(wanted_ && io_uring ? io_ring::make() : nullptr), policy_(window) {
  if (ring_) of_this_thread = this;
}

busy_poll::~busy_poll() noexcept { of_this_thread = nullptr; }

busy_poll* busy_poll::for_the_disk() noexcept {
  auto* const own = of_this_thread;
  return own && own->processor_.is_there(own->clock_.now()) ? own : nullptr;
}

std::optional<long> busy_poll::write_and_sync(int file, std::uint64_t offset,
                                              std::span<const std::byte> bytes) {
  const auto until = clock_.now() + longest_poll_for_disk;
  // Threads of the kernel have a part in it, and may need this processor.
  return ring_->write_and_sync(file, offset, bytes,
                               [&] { return clock_.now() < until && give_way(); });
}

void busy_poll::stirred() {
  if (!wanted_) return;
  policy_.stirred();
  idle_.arm_last();
}

void busy_poll::poll() {
  if (!policy_.polls(clock_.now()) || !give_way()) return;
  idle_.arm_last();
  // Only the loop's own poll looks at what other threads have left for KJ, so it has to be told
  // too.
  if (port_.poll()) port_.wake();
}

bool busy_poll::give_way() {
  const auto begin = clock_.now();
  if (!processor_.is_there(begin)) return false;
  ::sched_yield();
  processor_.gave_way(begin, clock_.now());
  return true;
}

}  // namespace troupe::reactor
