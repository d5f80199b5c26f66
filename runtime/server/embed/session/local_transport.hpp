/// A session with a deployment in this process.
#pragma once

#include <cstdint>
#include <memory>

#include <troupe/roles/broadcast.hpp>
#include <troupe/roles/coordinator.hpp>

#include "runtime/server/embed/session/local_recipe_calls.hpp"
#include "runtime/server/embed/session/local_tree_requests.hpp"
#include "runtime/server/embed/session/transport.hpp"

namespace troupe::actor_api {

/// Holds a session at `gateway.local`, which closes it when the actor ends. After `on_lost`, recipe
/// calls are answered with that error, and tree requests are answered while the gateway lives.
class local_transport final : public transport {
public:
  struct options {
    std::weak_ptr<embed::engine> engine;
    role::coordinator::actor gateway;
    identities caller;
    milliseconds timeout{0};
    /// Reports the session as lost when the member has not served for its timeout. Otherwise an
    /// isolated member learns of the expiry only when it has a leader again.
    bool predicts_expiry = true;
  };

  local_transport(sdk::pinned_actor& self, sdk::ports& ports, options settings, listener& events);
  ~local_transport() override;

  caf::message_handler start() override;
  void submit(std::uint64_t id, tree_call&& request) override;
  void call(std::uint64_t id, encoded_call&& request) override;
  void cancel(std::uint64_t id) override { recipes_.cancel(id); }
  void close() override;
  void on_down(const caf::actor_addr& source) override;

private:
  void open();
  void on_opened(const role::coordinator::opened& answer);
  void on_heartbeat_ack(monotonic_time sent);
  void begin_requests();
  void on_wrote(role::coordinator::wrote& answer);
  void on_session_ended(close_cause cause);
  /// Loses the session if its deadline has passed, and returns whether the session goes on. After a
  /// pause of the process, an answer can arrive before the heartbeat's timer fires.
  [[nodiscard]] bool check_deadline();
  void check_liveness();
  /// A close cannot commit without a quorum, so it then ends at once.
  void probe_quorum();
  void on_quorum_probe(const role::broadcast::inspection& ensemble);
  void lose(const call_error& reason);

  sdk::pinned_actor& self_;
  sdk::ports& ports_;
  const options options_;
  listener& listener_;
  local_tree_requests tree_;
  local_recipe_calls recipes_;

  std::uint64_t client_number_ = 0;  ///< Zero until the gateway has answered `attach`.
  session_id session_;               ///< Zero until the session is open.
  milliseconds timeout_{0};
  /// With `takes_requests_`, the leader cannot expire the session earlier than `timeout_` after
  /// this time.
  monotonic_time confirmed_;
  sdk::timer heartbeat_;
  sdk::timer quorum_probe_;      ///< Set from the start of a close until its outcome.
  bool takes_requests_ = false;  ///< The listener knows that the session is open.
  bool is_closing_ = false;
  std::optional<call_error> lost_;
};

}  // namespace troupe::actor_api
