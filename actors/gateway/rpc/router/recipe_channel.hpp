/// Connects the router of recipe calls to the broadcast, the other members and the timers.
#pragma once

#include <chrono>
#include <cstdint>
#include <functional>
#include <memory>
#include <string>

#include <troupe/roles/broadcast.hpp>
#include <troupe/roles/peer.hpp>
#include <troupe/sdk/component_context.hpp>
#include <troupe/sdk/log_budget.hpp>

#include "actors/gateway/rpc/router/call_router.hpp"

namespace troupe::rpc {

/// The gateway sends this to itself, and then calls `call_router::retry`.
struct recipes_again {};

/// Owns the router and the search for the leader, and implements the router's ports.
class recipe_channel {
public:
  struct gateway {
    std::function<caf::strong_actor_ptr()> self;
    std::function<void()> era_changed;  ///< See `mount_table::era`.
    call_router::session_check check_session;
  };

  /// `server` outlives the channel, and holds this member's current state. `audit` may be null.
  recipe_channel(const sdk::component_context& context,
                 const role::broadcast::serving_changed& server,
                 std::shared_ptr<sdk::auditor> audit, gateway owner);
  recipe_channel(const recipe_channel&) = delete;
  recipe_channel& operator=(const recipe_channel&) = delete;

  /// Makes this gateway the client of the peers' channel `recipes`.
  void attach();
  /// Must be called after each change of `server`.
  void find_leader();
  /// Takes the broadcast's answer to `find_leader`, whose tokens begin at 1.
  void on(const role::broadcast::inspection& message);
  void on(const role::peer::received& message);
  void on(const role::recipe::mounted& message);
  void unmount(const std::string& mount);
  void close();

  /// Connections share the router, because their calls can outlive the gateway.
  [[nodiscard]] const std::shared_ptr<call_router>& router() const noexcept { return router_; }

private:
  [[nodiscard]] call_router::ports router_ports(const sdk::component_context& context);
  void report_new_era();
  void log_if_missing(server_id from, const std::string& mount);

  const gateway owner_;
  const role::broadcast::serving_changed& server_;
  const role::broadcast::actor broadcast_;
  const role::peer::actor peers_;
  sdk::ports& ports_;
  const std::string component_;
  const std::shared_ptr<call_router> router_;
  std::uint64_t reported_era_ = 0;
  std::uint64_t leader_token_ = 0;  ///< Only the answer to the newest inspection counts.
  sdk::timer retry_;
  sdk::log_budget bad_messages_{1, std::chrono::seconds{10}};
  sdk::log_budget missing_recipes_{1, std::chrono::seconds{10}};
};

}  // namespace troupe::rpc

TROUPE_MESSAGE(troupe::rpc::recipes_again)
