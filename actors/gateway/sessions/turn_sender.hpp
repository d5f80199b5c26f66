/// Carries out the turns of a session core.
#pragma once

#include <functional>
#include <utility>

#include <troupe/sdk/component_context.hpp>

#include "actors/gateway/sessions/session_core.hpp"

namespace troupe::gateways {

/// Sends each turn to the broadcast, the tree and the session component, and paces admission.
class turn_sender {
public:
  /// `admit` must call the core's `admit_backlog`.
  turn_sender(const sdk::component_context& context, std::function<void()> admit)
      : broadcast_(context.wire<role::broadcast::actor>("broadcast")),
        tree_(context.wire<role::tree::actor>("tree")),
        sessions_(context.wire<role::session::actor>("session")), timers_(context.ports.timers),
        admit_(std::move(admit)) {}

  /// Moves the messages out of `turn`.
  void send(session_turn& turn) {
    if (!turn.reads.requests.empty()) tree_.send(std::move(turn.reads));
    for (auto& change : turn.identities)
      tree_.send(std::move(change));
    if (!turn.gone.watchers.empty()) tree_.send(std::move(turn.gone));
    if (!turn.writes.requests.empty() || turn.readers_wait) broadcast_.send(std::move(turn.writes));
    if (!turn.opens.sessions.empty()) sessions_.send(std::move(turn.opens));
    for (auto& resume : turn.resumes)
      sessions_.send(std::move(resume));
    if (!turn.withdrawn.sequences.empty()) sessions_.send(std::move(turn.withdrawn));
    if (!turn.touches.sessions.empty()) sessions_.send(std::move(turn.touches));
    if (!turn.admission_due || admission_) return;
    // A timer fires only after the reactor has polled its sockets. With a message, a whole backlog
    // could pass before the server reads the request of another client.
    admission_ = timers_.after(nanoseconds{0}, [this] {
      admission_.reset();
      admit_();
    });
  }

  /// Call it when the gateway exits. Later turns go nowhere.
  void stop() {
    admission_.reset();
    broadcast_.reset();
    tree_.reset();
    sessions_.reset();
  }

private:
  role::broadcast::actor broadcast_;
  role::tree::actor tree_;
  role::session::actor sessions_;
  sdk::timers& timers_;
  const std::function<void()> admit_;
  sdk::timer admission_;
};

}  // namespace troupe::gateways
