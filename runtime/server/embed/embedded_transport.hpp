/// The transport of a `blocking_client` whose server runs in this process.
#pragma once

#include <memory>

#include <troupe/client/blocking_transport.hpp>

namespace troupe::embed {

/// Begins to open a session, which lives as long as the transport and the deployment do. The
/// transport may outlive the deployment.
std::shared_ptr<client::blocking_transport>
open_embedded_transport(const endpoint::embedded& server, client::listener events,
                        milliseconds session_timeout);

}  // namespace troupe::embed
