/// The operations on actors and actor systems that differ between CAF 0.17 and 1.1.
///
/// These parts of CAF's API are the same on both versions, so call them directly:
/// - requests: `request(...).then(...)`, `make_response_promise`, `delegate`, `caf::result`;
/// - monitors: `monitor(actor)`, `demonitor`, `set_down_handler`, `link_to`, `set_exit_handler`,
///   `set_error_handler`, and `attach_functor([](const caf::error&) {...})`;
/// - timers: `delayed_send(this, delay, tick{})`. It cannot be cancelled on 0.17, so put a
///   generation number in the message. A pinned actor uses `sdk::ports` instead.
///
/// CAF 1.1 marks several of them as deprecated. It also calls `on_exit` after it has notified the
/// monitors, not before; pinned actors keep the order of 0.17.
#pragma once

#include <cstddef>
#include <functional>
#include <string>
#include <typeinfo>

#include <caf/error.hpp>
#include <caf/fwd.hpp>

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

/// Sets the number of threads of CAF's scheduler.
void set_scheduler_threads(caf::actor_system_config& config, std::size_t threads);

/// Configures a system whose actors are all pinned: one scheduler thread, which sleeps when idle.
void set_idle_scheduler(caf::actor_system_config& config);

}  // namespace troupe::adapter
