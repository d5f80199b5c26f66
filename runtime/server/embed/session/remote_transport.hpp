/// A session with remote servers.
#pragma once

#include <memory>

#include <troupe/client/settings.hpp>
#include <troupe/sdk/ports.hpp>

#include "runtime/server/embed/session/transport.hpp"

namespace troupe::actor_api {

/// Returns a transport over a `client::session`, which reconnects and repeats requests by itself.
std::unique_ptr<transport> make_remote_transport(sdk::ports& ports,
                                                 const client::settings& settings,
                                                 transport::listener& listener);

}  // namespace troupe::actor_api
