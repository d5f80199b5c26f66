/// The actor of `gateway.rpc`: sockets on one side, the other rooms on the other.
#pragma once

#include <cstdint>
#include <memory>
#include <optional>
#include <string>

#include <troupe/roles/broadcast.hpp>
#include <troupe/roles/peer.hpp>
#include <troupe/roles/session.hpp>
#include <troupe/roles/tree.hpp>
#include <troupe/sdk/client_usage.hpp>
#include <troupe/sdk/component_context.hpp>
#include <troupe/sdk/gateway_auditor.hpp>
#include <troupe/sdk/leader_wait.hpp>
#include <troupe/sdk/listener.hpp>

#include "actors/gateway/rpc/api_host.hpp"
#include "actors/gateway/rpc/backup_relay.hpp"
#include "actors/gateway/rpc/router/call_router.hpp"
#include "actors/gateway/rpc/desk.hpp"
#include "actors/gateway/rpc/gateway_metrics.hpp"
#include "actors/gateway/rpc/link_table.hpp"
#include "actors/gateway/rpc/router/recipe_channel.hpp"
#include "actors/gateway/rpc/reload_relay.hpp"
#include "actors/gateway/sessions/policy_followers.hpp"
#include "actors/gateway/sessions/quorum_probe.hpp"
#include "actors/gateway/sessions/turn_sender.hpp"

namespace troupe::rpc {

/// To itself: do now what this turn has collected. A message of its own, so that what all sockets
/// and rooms bring in one turn of the loop leaves as one message to each room and one write to each
/// socket, and so that nothing of KJ's is ever destroyed from inside its own callback.
struct turn_due {};
/// To itself: the gateway cannot go on.
struct listening_failed {
  std::string reason;
};

/// Serves the native protocol on one address.
class gateway_actor final : public sdk::pinned_actor,
                            public role::backup::participant,
                            public role::access::provider {
public:
  gateway_actor(caf::actor_config& config, sdk::reactor_unit& home,
                sdk::component_context& context);
  /// KJ's objects are gone by then; only their types could throw.
  ~gateway_actor() noexcept override {}

  caf::behavior make_behavior() override;
  void on_exit() override;
  const char* name() const override { return "gateway.rpc"; }

private:
  void start();
  void stop();
  void take_options(const sdk::option_values& options);
  void take_output(role::tree::output& message);
  void take_policy(role::tree::output& message);
  void turn_clients_away();
  void note_service(bool takes_requests);
  void ask_why_not_serving();
  void inspected(const role::broadcast::inspection& message);
  void serving_changed(const role::broadcast::serving_changed& message);

  void listen();
  void accepted(sdk::accepted_connection incoming);

  void schedule_turn();
  void take_turn();
  void tell_others();
  void schedule_stream_slice();
  void start_ticking();
  void tick();
  void report_status(std::uint64_t token);
  void request_usage(bool of_all_members);
  void request_members();

  /// Hands a message from another room to the desk.
  template <class M>
  void take(M& message) {
    desk_.at(ports_.clock.uptime());
    desk_.on(message);
  }

  const role::broadcast::actor broadcast_;
  const role::tree::actor tree_;
  const role::session::actor sessions_;
  const role::failures::actor failures_;
  sdk::ports& ports_;
  const sdk::address address_;
  const bool accepts_connections_;
  const std::string component_;
  const std::shared_ptr<sdk::gateway_auditor> audit_;  ///< Null without an audit log.
  link_limits limits_;
  const std::shared_ptr<sdk::fault_board> faults_;
  const mount_admin::deployment mounts_;

  desk desk_;
  recipe_channel recipe_channel_;
  call_router& recipes_ = *recipe_channel_.router();
  session_admin session_admin_{
      desk_, limits_, ports_.clock, [this](bool of_all_members) { request_usage(of_all_members); },
      [this] { request_members(); }, faults_, mounts_};
  reload_relay reloads_{session_admin_, limits_};
  api_host api_{desk_, recipes_, limits_, session_admin_};
  backup_relay backups_{desk_, limits_,
                        static_cast<std::uint64_t>(ports_.clock.now().since_start.count())};
  gateways::turn_sender sender_;
  std::optional<sdk::pacer> pacer_{std::in_place, ports_.timers};  ///< Exists until the exit.
  sdk::timer stream_slice_;  ///< Set while the streams wait for their next slice.
  gateways::policy_followers followers_;
  gateway_metrics metrics_;
  sdk::client_usage usage_;
  sdk::leader_wait leader_wait_;
  gateways::quorum_probe quorum_probe_{ports_.timers};
  std::uint64_t first_unserved_link_ = 1;  ///< Links from this one on came after the leader's loss.
  bool takes_requests_ = false;  ///< As `leader_wait_` was last told.
  bool awaits_reason_ = false;  ///< The broadcast has not answered `ask_why_not_serving` yet.
  bool stopping_ = false;
  monotonic_time stopped_at_;
  bool turn_scheduled_ = false;
  sdk::timer timer_;
  link_table links_;
  sdk::listener listener_;
};

}  // namespace troupe::rpc

TROUPE_MESSAGE(troupe::rpc::turn_due)
TROUPE_MESSAGE(troupe::rpc::listening_failed)
