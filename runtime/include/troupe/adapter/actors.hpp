/// The operations on actors and actor systems that differ between CAF 0.17 and 1.1.
///
/// These parts of CAF's API are the same on both versions, so call them directly:
/// - requests: `request(...).then(...)`, `make_response_promise`, `delegate`, `caf::result`;
/// - monitors: `monitor(actor)`, `demonitor`, `set_down_handler`, `link_to`, `set_exit_handler`,
///   `set_error_handler`, and `attach_functor([](const caf::error&) {...})`.
///
/// CAF 1.1 marks several of them as deprecated. It also calls `on_exit` after it has notified the
/// monitors, not before; pinned actors keep the order of 0.17. Its actors have a base class named
/// `coordinator`, so inside an actor class write `role::coordinator::` in full.
#pragma once

#include <chrono>
#include <cstddef>
#include <functional>
#include <string>
#include <typeinfo>
#include <utility>

#include <caf/actor_clock.hpp>
#include <caf/error.hpp>
#include <caf/fwd.hpp>
#include <caf/scheduled_actor.hpp>

#include <troupe/adapter/messages.hpp>

namespace troupe::adapter {

/// A message that the actor's behaviour has no handler for. Valid until the fallback returns.
struct unmatched_message {
  /// The type of a message that is exactly one declared struct (see messages.hpp). Any other
  /// message has null here, or a type that is not such a struct.
  const std::type_info* type = nullptr;
  /// The struct, if `type` is not null.
  const void* value = nullptr;
  /// Describes the message for a log line or an error.
  std::function<std::string()> describe;
};

/// Replaces `set_default_handler`. The sender receives the error that `fallback` returns. With an
/// empty error CAF sends nothing, so the fallback can answer through `make_response_promise`.
void set_fallback(caf::scheduled_actor& self,
                  std::function<caf::error(const unmatched_message&)> fallback);

/// A timer for an actor on CAF's scheduler: sends it the declared struct `message` after `delay`.
/// The timer keeps the actor alive and cannot be cancelled, so put a generation number in the
/// message. The simulator does not control CAF's clock; a pinned actor uses `sdk::ports` instead.
template <class M>
void send_after(caf::scheduled_actor& self, std::chrono::nanoseconds delay, M&& message) {
  self.clock().schedule_message(self.clock().now() + delay, caf::strong_actor_ptr{self.ctrl()},
                                make_element(std::forward<M>(message)));
}

/// Sets the number of threads of CAF's scheduler.
void set_scheduler_threads(caf::actor_system_config& config, std::size_t threads);

/// Configures a system whose actors are all pinned: one scheduler thread, which sleeps when idle.
void set_idle_scheduler(caf::actor_system_config& config);

}  // namespace troupe::adapter
