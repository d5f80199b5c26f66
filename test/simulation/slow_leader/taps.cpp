#include "test/simulation/slow_leader/taps.hpp"

#include <chrono>
#include <deque>
#include <utility>
#include <variant>
#include <vector>

#include <troupe/roles/clients.hpp>
#include <troupe/roles/election.hpp>
#include <troupe/roles/members.hpp>
#include <troupe/roles/peer.hpp>

#include "actors/broadcast/codec/message_codec.hpp"
#include "runtime/testing/safety/proxy.hpp"
#include "test/simulation/planted_bugs.hpp"

namespace troupe::test::slow_leader {
namespace {

using complaint = broadcast::zab::leader_complaint;
using broadcast::zab::complaint_kind;
using peer_messages =
    handle<role::peer::attach, role::peer::send, role::members::send, role::clients::send>;

constexpr std::chrono::seconds time_error{1};

void spoil_complaint(complaint& message, bug planted) {
  auto& kind = message.kind;
  if (planted == bug::no_wait && kind == complaint_kind::question)
    kind = complaint_kind::replacement;
  if (planted == bug::everyone_agrees && kind == complaint_kind::disagreement)
    kind = complaint_kind::agreement;
  if (planted == bug::two_are_a_quorum && kind == complaint_kind::agreement)
    kind = complaint_kind::replacement;
  if (planted == bug::slow_is_prompt && kind == complaint_kind::question)
    message.asked_at = message.asked_at + time_error;
  if (planted == bug::wait_not_doubled) message.doublings = 0;
}

class peer_tap final : public proxy<peer_tap, peer_messages> {
public:
  peer_tap(caf::actor_config& config, sdk::reactor_unit& home, sdk::component_context& context,
           caf::strong_actor_ptr inner, tap_state* state)
      : proxy(config, home, context, std::move(inner)), server_(context.deployment.server),
        timers_(context.ports.timers), state_(*state) {}

  using proxy::take;
  void take(role::peer::send& batch) {
    if (batch.channel != role::peer::channel::broadcast) return forward(batch);
    if (batch.is_urgent) spoil(batch);
    if (state_.backlogged != server_ && delayed_.empty()) return forward(batch);
    delayed_.push_back(std::move(batch));
    delays_.push_back(timers_.after(state_.backlog_delay, [this] {
      forward(delayed_.front());
      delayed_.pop_front();
    }));
  }

  void on_exit() override {
    delays_.clear();
    proxy::on_exit();
  }

private:
  /// Pings and complaints are urgent.
  void spoil(role::peer::send& batch) const {
    const bool drops_complaints = state_.planted == bug::never_replaces ||
                                  state_.previous_release == server_ ||
                                  state_.previous_release == batch.to;
    if (state_.planted == bug::none && !drops_complaints) return;
    for (const auto& bytes : std::exchange(batch.messages, {})) {
      auto message = broadcast::codec::decode(bytes).value();
      if (auto* const found = std::get_if<complaint>(&message.body)) {
        if (drops_complaints) continue;
        spoil_complaint(*found, state_.planted);
      }
      auto* const ping = std::get_if<broadcast::zab::ping>(&message.body);
      if (ping != nullptr && ping->proof && state_.planted == bug::limit_too_low)
        ping->proof->pong_sent_at = ping->proof->pong_sent_at - time_error;
      batch.messages.push_back(broadcast::codec::encode(message));
    }
  }

  const server_id server_;
  sdk::timers& timers_;
  const tap_state& state_;
  std::deque<role::peer::send> delayed_;
  std::vector<sdk::timer> delays_;
};

class election_tap final : public proxy<election_tap, role::election::actor> {
public:
  election_tap(caf::actor_config& config, sdk::reactor_unit& home, sdk::component_context& context,
               caf::strong_actor_ptr inner, tap_state* state)
      : proxy(config, home, context, std::move(inner)), state_(*state) {}

  using proxy::take;
  void take(role::election::look& request) {
    ++state_.looks;
    if (state_.planted == bug::slow_member_wins) request.avoid = {};
    forward(request);
  }

private:
  tap_state& state_;
};

template <class Tap>
planted_bug tap_before(const char* type, tap_state* state) {
  return {"", type, "",
          [state](sdk::component_context& context, const sdk::component_factory& real) {
            auto inner = real(context).actor;
            return sdk::component_instance{
                sdk::spawn_pinned<Tap>(context.unit, context, std::move(inner), state)};
          }};
}

}  // namespace

void add_taps(sdk::catalog& types, tap_state& state) {
  types = catalog_with(tap_before<peer_tap>("peer.tcp", &state), types);
  types = catalog_with(tap_before<election_tap>("election.fast", &state), types);
}

}  // namespace troupe::test::slow_leader
