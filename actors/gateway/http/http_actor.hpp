/// The actor of `gateway.http`: it owns the port and the connections, and passes each answer of
/// another component to its request.
#pragma once

#include <array>
#include <chrono>
#include <cstdint>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include <kj/async-io.h>

#include <troupe/roles/admin.hpp>
#include <troupe/roles/broadcast.hpp>
#include <troupe/roles/overview.hpp>
#include <troupe/roles/recipe.hpp>
#include <troupe/sdk/client_usage.hpp>
#include <troupe/sdk/component_context.hpp>
#include <troupe/sdk/listener.hpp>

#include "actors/gateway/http/connection/http_connection.hpp"
#include "actors/gateway/sessions/quorum_probe.hpp"

namespace troupe::http {

/// To itself: nobody can connect any more, for this reason.
struct listening_failed {
  std::string reason;
};

/// Serves HTTP on one address.
class http_actor final : public sdk::pinned_actor {
public:
  http_actor(caf::actor_config& config, sdk::reactor_unit& home, sdk::component_context& context);
  /// KJ's objects are gone by then; only their types could throw.
  ~http_actor() noexcept override {}

  caf::behavior make_behavior() override;
  void on_exit() override;
  const char* name() const override { return "gateway.http"; }

private:
  void start();
  void stop();
  void take_options(const sdk::option_values& options);
  void take_policy(role::access::changed& message);
  void finish_if_silent();
  void listen();
  void log_console_address() const;
  void accepted(sdk::accepted_connection incoming);
  bool make_room(const kj::AsyncIoStream& socket);
  void refuse(kj::AsyncIoStream& socket);
  void report_status(std::uint64_t token);

  /// Runs `handler` on the request with this token, if there still is one.
  template <class Handler>
  void deliver(std::uint64_t token, const Handler& handler);
  void take_page(std::uint64_t token, page made);
  void take_overview(const role::findings::report& report);

  const role::broadcast::actor broadcast_;
  const role::admin::actor admin_;
  const role::recipe::host recipes_;
  const role::overview::actor overview_;
  bool awaits_policy_ = false;  ///< The port opens when the first policy has arrived.
  const std::shared_ptr<const local_admins> local_admins_;
  sdk::ports& ports_;
  const std::string component_;
  const sdk::address address_;
  std::size_t most_clients_;
  const nanoseconds request_timeout_, idle_timeout_;
  std::size_t most_entries_;
  const std::uint64_t file_limit_;
  const std::optional<public_url> proxy_;
  const std::optional<api_settings> api_settings_;  ///< Empty unless the option `api` is set.
  /// Exists from the start to the exit, if the API is switched on. It outlives `clients_`.
  std::optional<api_context> api_;

  const std::shared_ptr<sdk::auditor> audit_;  ///< Null without an audit log.
  access_control access_;
  sdk::client_usage usage_;
  bool stopping_ = false;
  std::uint64_t next_number_ = 1;
  sdk::timer stop_timer_;
  gateways::quorum_probe quorum_probe_{ports_.timers};

  std::optional<gateway_context> gateway_;  ///< Exists from the start to the exit.
  std::map<std::uint64_t, std::unique_ptr<http_connection>> clients_;
  sdk::listener listener_;

  const std::shared_ptr<sdk::metrics> metrics_;
  sdk::gauge connections_, held_bytes_;
  sdk::counter closed_for_room_;
  std::array<sdk::counter, 6> answers_;  ///< by the first digit of the status; 0: not sent
};

}  // namespace troupe::http

TROUPE_MESSAGE(troupe::http::listening_failed)
