/// The gateway for actors of the same process.
#pragma once

#include <chrono>
#include <cstddef>
#include <cstdint>
#include <deque>
#include <map>
#include <optional>
#include <string>
#include <variant>
#include <vector>

#include <troupe/base/standing_watches.hpp>
#include <troupe/roles/broadcast.hpp>
#include <troupe/roles/coordinator.hpp>
#include <troupe/roles/session.hpp>
#include <troupe/roles/tree.hpp>
#include <troupe/sdk/component_context.hpp>
#include <troupe/sdk/log_budget.hpp>

#include "actors/gateway/local/caf_requests.hpp"
#include "actors/gateway/local/change_collector.hpp"
#include "actors/gateway/local/decision_turns.hpp"
#include "actors/gateway/sessions/quorum_probe.hpp"
#include "actors/gateway/sessions/turn_sender.hpp"

namespace troupe::local {

/// The gateway sends this to itself if a timer has made a turn, or if its mailbox stays full.
struct end_of_turn {};

/// Passes operations of in-process clients to the tree and the broadcast, keeps their sessions
/// alive, and closes the sessions of clients that end, and of all when it stops, because nobody can
/// resume them. Requests that come before the server serves wait; their number is bounded by
/// `max_waiting`, over which they are answered `throttled`, as they are while it stops. When the
/// tree is replaced as a whole, what had no answer gets `operation_timeout`, because nobody knows
/// its outcome, and watches are set anew. Clients may live on any thread; those that outlive the
/// gateway keep nothing of the server in memory but it.
class local_gateway final : public sdk::pinned_actor, private gateways::session_listener {
public:
  local_gateway(caf::actor_config& config, sdk::reactor_unit& home,
                sdk::component_context& context);

  caf::behavior make_behavior() override;
  /// Sends the turn when the mailbox is empty, so that the requests that it held leave together.
  resume_result resume(adapter::run_context* unit, std::size_t max_messages) override;
  void on_exit() override;
  /// Holds the clients until they are told of the end: CAF tells nobody whom nobody holds.
  void on_monitors_notified() override;
  const char* name() const override { return "gateway.local"; }

private:
  struct decided {
    role::coordinator::decider to;
    role::coordinator::transacted what;
  };
  using answer = std::variant<role::coordinator::opened, role::coordinator::wrote,
                              role::coordinator::read_done, role::coordinator::event,
                              role::coordinator::session_ended, decided>;
  struct client : gateways::session_client {
    role::coordinator::client handle;  ///< Empty after its actor has ended.
    std::uint64_t number = 0;
    /// What the client is told when a list of children is complete that comes piece by piece: the
    /// first is always the answer with such a list.
    std::deque<answer> later;
    std::size_t opening = 0;  ///< Its unanswered requests for a session.
    standing_watches watches;
    identities watches_as;  ///< who set the newest of them
    bool is_recipe = false;  ///< It has claimed a mount, so its decisions take turns.
    troupe::handle<role::coordinator::policy_changed> policy_listener = {};
    std::optional<change_collector> changes;  ///< Set if the client understands `txn_applied`.
  };
  std::shared_ptr<const access_policy> policy_ = access_policy::none();
  enum class kind : std::uint8_t { open, write, transact, read };
  /// A request whose answer has not come.
  struct pending {
    std::uint64_t client = 0;
    std::uint64_t token = 0;
    local_gateway::kind kind = kind::write;
    std::size_t results = 1;        ///< of a write
    std::optional<read_op> watch;   ///< a read that may set or remove watches
    role::coordinator::decider to;  ///< of a decision
    /// A recipe's decision and its session, which `decision_turns` may submit again.
    std::shared_ptr<const decision> metered = {};
    session_id session = {};
    std::size_t parameter_bytes = 0;
    identities caller = {};
  };

  void start();
  void stop();
  void stop_without_quorum();
  void serving_changed(const role::broadcast::serving_changed& message);
  void take_early();
  [[nodiscard]] bool all_answered() const;

  /// Applications hold this actor's handle, so their mistakes must not end it.
  void ignore_stray_messages();
  void log_stray(const std::string& description);
  /// If the message is a CAF request, makes its answer the response. Returns false if the request
  /// has been refused.
  template <class M>
  bool accept_request(M& message);

  void attach(const role::coordinator::attach& message);
  void heartbeat(const role::coordinator::heartbeat& message);
  void open(role::coordinator::open& message);
  /// Keeps a request until this server serves. False if it serves, or if too many wait.
  template <class M>
  bool waits(M& message);
  void write(role::coordinator::write& message);
  void transact(role::coordinator::transact& message);
  void submit_decision(role::coordinator::transact& message, bool is_metered);
  void refuse_waiting_decisions();
  void guard_mount(role::coordinator::guard_mount& message);
  void read(role::coordinator::read& message);
  void client_down(const caf::down_msg& message);
  void close_session(client& owner, session_id session);
  void turn_wanted() override;
  void send_turn();
  void forget_reads(std::uint64_t client);

  // answers.cpp
  void take_output(role::tree::output& message);
  void take(role::tree::write_reply& reply);
  void take(role::tree::session_reply& reply) { core_.on(reply); }
  void take(role::tree::read_reply& reply);
  void take(role::tree::read_piece& piece);
  void take(role::tree::watch_event& event);
  void take(role::tree::session_ended& ended) { core_.on(ended); }
  void handshake_done(gateways::session_client& holder,
                      const role::tree::session_reply& reply) override;
  /// Local clients never learn a password, so their sessions cannot move.
  void session_moved(gateways::session_client&, std::size_t) override {}
  void session_ended(gateways::session_client& holder,
                     const role::tree::session_ended& event) override;
  std::optional<pending> answered(std::uint64_t sequence);
  void tell(client& whom, answer what);
  void hand_over(client& whom, answer& what);
  /// Answers at once, ahead of the client's earlier requests.
  void refuse(client& whom, answer what) { hand_over(whom, what); }

  // replaced_tree.cpp
  /// The tree was replaced; all events up to `seen` have been told.
  void begin_anew(zxid seen);
  void give_up(const pending& request);

  void keep_alive();
  /// Returns null if the client is unknown or has ended.
  [[nodiscard]] client* find(std::uint64_t number);
  void report_status(std::uint64_t token);

  role::broadcast::actor broadcast_;
  role::tree::actor tree_;
  role::session::actor sessions_;
  const sdk::clock& clock_;
  sdk::timers& timers_;
  const nanoseconds touch_interval_;
  const std::size_t max_waiting_;

  /// Requests that came before this server serves, in order.
  std::vector<std::variant<role::coordinator::open, role::coordinator::write,
                           role::coordinator::transact, role::coordinator::read>>
      early_;
  std::map<std::uint64_t, client> clients_;
  std::map<std::uint64_t, pending> pending_;  ///< by ticket
  std::uint64_t next_client_ = 1;
  std::vector<std::uint64_t> ended_;  ///< Clients that stay until their requests have left.
  gateways::session_core core_;
  gateways::turn_sender sender_;
  decision_turns turns_;
  zxid told_;  ///< all events up to here have been told, while this server served
  std::vector<std::uint64_t> collecting_;  ///< The clients whose `changes` may hold events.
  bool is_running_ = false;                ///< `resume` runs.
  bool wants_turn_ = false;                ///< A message of this run has made a turn.
  bool stopping_ = false;
  gateways::quorum_probe quorum_probe_{timers_};
  sdk::timer timer_;
  caf_requests caf_requests_;
  sdk::log_budget stray_messages_{5, std::chrono::seconds{10}};
};

}  // namespace troupe::local

TROUPE_MESSAGE(troupe::local::end_of_turn)
