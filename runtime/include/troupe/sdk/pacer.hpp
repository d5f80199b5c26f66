/// Spreads work on large payloads over the turns of the event loop.
/// @internal Not part of the supported interface (docs/reference/interface.md).
#pragma once

#include <cstddef>

#include <kj/async.h>

#include <troupe/base/round_robin_queue.hpp>
#include <troupe/sdk/ports.hpp>

namespace troupe::sdk {

/// A smaller payload is not worth pacing or sharing.
inline constexpr std::size_t large_payload_bytes = std::size_t{16} << 10U;

/// Admits one slice of bytes at a time. The loop serves sockets and timers between two slices.
/// Use and destroy it on the reactor's thread.
class pacer {
public:
  static constexpr std::size_t slice_bytes = std::size_t{1} << 20U;

  explicit pacer(timers& loop) : timers_(loop) {}
  ~pacer() noexcept {}  // NOLINT: KJ's destructors may throw by default.

  /// Resolves when the caller may copy, parse or send `bytes`. A small payload never waits.
  kj::Promise<void> admit(std::size_t bytes);

private:
  struct waiter {
    std::size_t bytes = 0;
    kj::Own<kj::PromiseFulfiller<void>> admitted;
  };

  void spend(std::size_t bytes);
  void begin_slice();

  timers& timers_;
  std::size_t spent_ = 0;  ///< The bytes admitted in the current slice.
  timer next_slice_;       ///< Set while the current slice is used up.
  /// Keyed by size, so that all receivers of one payload share one turn.
  round_robin_queue<std::size_t, waiter> waiting_;
};

}  // namespace troupe::sdk
