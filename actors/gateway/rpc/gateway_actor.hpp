/// The actor of `gateway.rpc`: sockets on one side, the other rooms on the other.
#pragma once

#include <array>
#include <cstdint>
#include <memory>
#include <optional>
#include <span>
#include <string>
#include <vector>

#include <absl/container/btree_map.h>
#include <absl/container/flat_hash_map.h>
#include <kj/async-io.h>

#include <troupe/roles/broadcast.hpp>
#include <troupe/roles/peer.hpp>
#include <troupe/roles/session.hpp>
#include <troupe/roles/tree.hpp>
#include <troupe/sdk/client_usage.hpp>
#include <troupe/sdk/component_context.hpp>
#include <troupe/sdk/gateway_auditor.hpp>
#include <troupe/sdk/leader_wait.hpp>
#include <troupe/sdk/listener.hpp>
#include <troupe/sdk/log_budget.hpp>

#include "actors/gateway/rpc/api_host.hpp"
#include "actors/gateway/rpc/backup_relay.hpp"
#include "actors/gateway/rpc/call_router.hpp"
#include "actors/gateway/rpc/desk.hpp"
#include "actors/gateway/rpc/gateway_metrics.hpp"
#include "actors/gateway/rpc/link.hpp"
#include "actors/gateway/rpc/reload_relay.hpp"
#include "actors/gateway/sessions/policy_followers.hpp"
#include "actors/gateway/sessions/quorum_probe.hpp"
#include "actors/gateway/sessions/turn_sender.hpp"

namespace troupe::rpc {

/// To itself: do now what this turn has collected. A message of its own, so that what all sockets
/// and rooms bring in one turn of the loop leaves as one message to each room and one write to each
/// socket, and so that nothing of KJ's is ever destroyed from inside its own callback.
struct turn_due {};
/// To itself: calls of recipes that found no leader are to be made again.
struct recipes_again {};
/// To itself: the gateway cannot go on.
struct listening_failed {
  std::string reason;
};

/// Serves the native protocol on one address.
class gateway_actor final : public sdk::pinned_actor,
                            public role::backup::participant,
                            public role::access::provider,
                            private link_owner {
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
  void ask_why_not_serving();
  void inspected(const role::broadcast::inspection& message);
  void serving_changed(const role::broadcast::serving_changed& message);

  // gateway_accept.cpp
  void listen();
  void accepted(sdk::accepted_connection incoming);
  [[nodiscard]] std::optional<std::string> refuses(const std::string& address,
                                                   const kj::AsyncIoStream& socket) const;
  void tell_left_out();

  void link_changed(link& one) override;
  std::span<char> read_buffer() override;
  void received(std::size_t bytes) override;
  std::span<std::uint64_t> answer_buffer() override { return answer_buffer_; }
  [[nodiscard]] bool under_pressure() const noexcept override {
    return counters_.held_bytes > limits_.held_bytes / 2;
  }
  backup_service* backups() override { return &backups_; }
  session_admin* administration() override { return &session_admin_; }
  reload_relay* reloads() override { return &reloads_; }
  sdk::pacer* result_pacer() override { return &*pacer_; }

  void schedule_turn();
  void take_turn();
  void write_together(const std::vector<link*>& those);
  void tell_others();
  void schedule_stream_slice();
  void advance(link& one);
  void remove(link& gone);
  void end_largest();
  void log_closing(const link& one);
  void start_ticking();
  void tick();
  void report_status(std::uint64_t token);
  void request_usage();
  void request_members();

  // gateway_recipes.cpp
  [[nodiscard]] call_router::ports router_ports();
  void attach_to_peers();
  void mounted(const role::recipe::mounted& message);
  void unmounted(const std::string& mount);
  void find_leader();
  void all_links_changed();
  void leader_told(const role::broadcast::inspection& message);
  void note_missing(server_id from, const std::string& mount);
  void received(const role::peer::received& message);

  /// Hands a message from another room to the desk.
  template <class M>
  void take(M& message) {
    desk_.at(ports_.clock.now());
    desk_.on(message);
  }

  const role::broadcast::actor broadcast_;
  const role::tree::actor tree_;
  const role::session::actor sessions_;
  const role::peer::actor peers_;
  const role::failures::actor failures_;
  sdk::ports& ports_;
  const sdk::address address_;
  const bool accepts_connections_;
  const std::string component_;
  const std::uint64_t file_limit_;
  std::size_t max_connections_;
  std::size_t max_connections_per_address_;
  const std::shared_ptr<sdk::gateway_auditor> audit_;  ///< Null without an audit log.
  link_limits limits_;
  const std::shared_ptr<sdk::fault_board> faults_;

  desk desk_;
  std::shared_ptr<call_router> recipes_ = std::make_shared<call_router>(router_ports(), audit_);
  session_admin session_admin_{desk_, limits_, ports_.clock, [this] { request_usage(); },
                               [this] { request_members(); }, faults_};
  reload_relay reloads_{session_admin_, limits_};
  api_host api_{desk_, *recipes_, limits_, session_admin_};
  backup_relay backups_{desk_, limits_,
                        static_cast<std::uint64_t>(ports_.clock.now().since_start.count())};
  std::uint64_t leader_question_ = 0;  ///< the newest; an answer to an older one is not taken
  sdk::timer retry_;
  gateways::turn_sender sender_;
  std::optional<sdk::pacer> pacer_{std::in_place, ports_.timers};  ///< Exists until the exit.
  sdk::timer stream_slice_;  ///< Set while the streams wait for their next slice.
  gateways::policy_followers followers_;
  gateway_metrics metrics_;
  sdk::client_usage usage_;
  sdk::leader_wait leader_wait_;
  gateways::quorum_probe quorum_probe_{ports_.timers};
  connection_counters counters_;
  std::uint64_t next_link_ = 1;
  std::uint64_t first_unserved_link_ = 1;  ///< Links from this one on came after the leader's loss.
  bool awaits_reason_ = false;  ///< The broadcast has not answered `ask_why_not_serving` yet.
  bool stopping_ = false;
  monotonic_time stopped_at_;
  bool turn_scheduled_ = false;
  // What strangers can cause at will is logged with measure.
  sdk::log_budget refusals_{1, std::chrono::seconds{10}};
  sdk::log_budget bad_messages_{1, std::chrono::seconds{10}};
  sdk::log_budget missing_recipes_{1, std::chrono::seconds{10}};
  sdk::log_budget closings_{20, std::chrono::seconds{1}};
  sdk::timer timer_;

  std::vector<char> read_buffer_ = std::vector<char>(256 * 1024);
  std::size_t read_bytes_ = 0;  ///< in it, since the last turn began
  std::vector<char> last_read_buffer_ = std::vector<char>(256 * 1024);  ///< of the turn before
  std::vector<std::uint64_t> answer_buffer_ = std::vector<std::uint64_t>(8 * 1024);
  std::vector<link*> changed_;            ///< with something to do
  std::vector<link*> in_turn_;            ///< that do it now; valid only in `take_turn`
  std::vector<sdk::joint_write> writes_;  ///< of one turn, and whose they are
  std::vector<link*> writers_;
  absl::flat_hash_map<std::string, std::size_t> per_address_;
  absl::btree_map<std::uint64_t, std::unique_ptr<link>> links_;
  sdk::listener listener_;
};

}  // namespace troupe::rpc

TROUPE_MESSAGE(troupe::rpc::turn_due)
TROUPE_MESSAGE(troupe::rpc::recipes_again)
TROUPE_MESSAGE(troupe::rpc::listening_failed)
