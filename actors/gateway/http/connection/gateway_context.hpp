/// What the connections of one HTTP gateway share.
#pragma once

#include <array>
#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>

#include <troupe/base/traffic_meter.hpp>
#include <troupe/roles/access.hpp>
#include <troupe/roles/admin.hpp>
#include <troupe/roles/findings.hpp>
#include <troupe/roles/overview.hpp>
#include <troupe/roles/recipe.hpp>
#include <troupe/sdk/metrics.hpp>
#include <troupe/sdk/ports.hpp>

#include "actors/gateway/http/access/access_control.hpp"
#include "actors/gateway/http/api/api_context.hpp"
#include "actors/gateway/http/connection/client_socket.hpp"
#include "actors/gateway/http/connection/request_table.hpp"

namespace troupe::http {

/// To the gateway itself: this connection has ended. A message, because a stream must not be
/// destroyed inside an event of a stream.
struct client_gone {
  std::uint64_t number = 0;
};

/// Formats the header Date once a second.
class date_cache {
public:
  const std::string& at(wall_time now);

private:
  std::int64_t seconds_ = -1;
  std::string text_;
};

/// It exists from the gateway's start to its exit, and outlives the connections.
struct gateway_context {
  sdk::ports& ports;
  const access_control& access;
  traffic_meter& traffic;
  const std::array<sdk::counter, 6>& answers;  ///< By the first digit of the status; 0: not sent.

  const caf::strong_actor_ptr self;  ///< The gateway's actor, which receives all answers.
  const std::uint32_t component;
  const role::admin::actor admin;    ///< Empty without a gateway.zookeeper.
  const role::recipe::host recipes;  ///< Empty without a gateway.rpc.
  const role::overview::actor overview;
  /// The native gateway, or else the ZooKeeper gateway; empty if the deployment has neither.
  const role::access::source policy_source;

  const nanoseconds request_timeout, idle_timeout;
  const bool is_behind_proxy;  ///< The option `public_url` is set.
  std::size_t max_list_entries;
  request_table requests;

  api_context* api = nullptr;  ///< Null unless the API is switched on.
  bool is_stopping = false;
  /// The tokens of the overviews in progress, one of each kind, which requests share.
  std::array<std::optional<std::uint64_t>, 3> overviews = {};
  date_cache dates = {};
  client_socket::read_buffer read_buffer = {};

  const std::string& date() { return dates.at(ports.clock.wall()); }
};

}  // namespace troupe::http

TROUPE_MESSAGE(troupe::http::client_gone)
