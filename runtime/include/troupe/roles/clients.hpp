/// Finds the clients of sessions on all members, for `GET /v1/sessions`.
/// @internal Not part of the supported interface (docs/reference/interface.md).
#pragma once

#include <cstdint>
#include <vector>

#include <troupe/base/client_info.hpp>
#include <troupe/roles/handle.hpp>

namespace troupe::role::clients {

struct listing {
  std::uint64_t number = 0;
  /// At most one for each session: the client that was active last.
  std::vector<client_info> clients = {};
  /// The members that are not connected, or have not answered.
  std::vector<server_id> unanswered = {};
};
using asker = handle<listing>;

/// Asks for one `listing`, which comes within a second.
struct request {
  asker to;
  std::uint64_t number = 0;
  session_range sessions;
};

/// Asks a gateway for one `answer`.
struct query {
  std::uint64_t round = 0;
  session_range sessions;
};
using source = handle<query>;

struct answer {
  std::uint64_t round = 0;
  std::uint32_t component = 0;
  std::vector<client_info> clients;
};

/// A gateway sends this when it starts.
struct subscribe {
  std::uint32_t component = 0;
  source gateway;
};

// These two pass between the supervisor and the component with the role `peer`.

struct send {
  server_id to;
  client_exchange message;
};
/// The actor behind a `members::carrier` also has this role.
using carrier = handle<send>;

struct received {
  server_id from;
  client_exchange message;
};

/// The actor behind `component_context::overview` also has this role.
using actor = handle<request, answer, subscribe, received>;

}  // namespace troupe::role::clients

TROUPE_MESSAGE(troupe::role::clients::listing)
TROUPE_MESSAGE(troupe::role::clients::request)
TROUPE_MESSAGE(troupe::role::clients::query)
TROUPE_MESSAGE(troupe::role::clients::answer)
TROUPE_MESSAGE(troupe::role::clients::subscribe)
TROUPE_MESSAGE(troupe::role::clients::send)
TROUPE_MESSAGE(troupe::role::clients::received)
