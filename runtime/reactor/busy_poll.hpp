/// A reactor that looks for the next message for a while before it sleeps.
#pragma once

#include <cstdint>
#include <memory>

#include <kj/async-unix.h>

#include <troupe/base/time.hpp>
#include <troupe/sdk/ports.hpp>

#include "runtime/reactor/io_ring.hpp"
#include "runtime/reactor/loop_event.hpp"

namespace troupe::reactor {

/// When to poll. Polling is worth its processor time only where the next message comes soon; so
/// after each time in a row that none came, the loop sleeps at once for twice as many.
class poll_policy {
public:
  /// At most so many times in a row the loop sleeps without polling.
  static constexpr std::uint32_t longest_rest = 64;

  /// `window` is how long to poll for one message.
  explicit poll_policy(nanoseconds window) noexcept : window_(window) {}

  /// A message has come.
  void stirred() noexcept;
  /// The loop has nothing to do. Whether it is to poll once more; if not, it sleeps until a
  /// message.
  [[nodiscard]] bool polls(monotonic_time now) noexcept;

private:
  const nanoseconds window_;
  bool polling_ = false;
  monotonic_time until_;
  std::uint32_t rest_ = 0;       ///< times left to sleep at once
  std::uint32_t next_rest_ = 0;  ///< if the window goes by in vain
};

/// Keeps a loop from sleeping as its policy says. Waking a processor takes 20 to 40 µs in a virtual
/// machine, and some of it from whoever sends: where clients wait for each other, as at a lock,
/// that is in every turn. Timers and all descriptors of the loop are served meanwhile, and whoever
/// else wants the processor gets it.
class busy_poll {
public:
  /// With a `window` of zero it does nothing. Construct and use on the loop's thread.
  busy_poll(kj::UnixEventPort& port, sdk::clock& clock, nanoseconds window, bool io_uring);
  ~busy_poll() noexcept;

  /// By which the calling thread waits for a disk without sleeping; null unless it polls and can.
  static io_ring* ring_of_this_thread() noexcept;

  /// A message has come: from a client, or from another thread.
  void stirred();

private:
  void poll();

  kj::UnixEventPort& port_;
  sdk::clock& clock_;
  const bool wanted_;
  const std::unique_ptr<io_ring> ring_;
  poll_policy policy_;
  loop_event idle_{[this] { poll(); }};
};

}  // namespace troupe::reactor
