/// A thread with an event loop for pinned actors that belong to no deployment.
/// @internal Not part of the supported interface (docs/reference/interface.md).
#pragma once

#include <memory>

#include <troupe/sdk/actor.hpp>
#include <troupe/sdk/ports.hpp>

namespace troupe::embed {

/// The thread receives none of the application's signals. Destroy it after its actors have ended
/// and before the actor system.
class actor_thread {
public:
  explicit actor_thread(caf::actor_system& system);
  ~actor_thread();
  actor_thread(const actor_thread&) = delete;
  actor_thread& operator=(const actor_thread&) = delete;

  /// The argument for `sdk::spawn_pinned`.
  [[nodiscard]] sdk::reactor_unit& unit();
  /// The thread's clock, timers and network. Its disk is the working directory.
  [[nodiscard]] sdk::ports& ports();

private:
  struct state;
  std::unique_ptr<state> state_;
};

}  // namespace troupe::embed
