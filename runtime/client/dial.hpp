/// Opens the byte stream to one server.
#pragma once

#include <optional>
#include <string>

#include <kj/async-io.h>

#include <troupe/base/tls.hpp>

namespace troupe::client {

/// Connects to `server`, which is "host" or "host:port", and does the TLS handshake if `tls` is
/// set. The description of a TLS error begins with "TLS: ".
kj::Promise<kj::Own<kj::AsyncIoStream>> dial(kj::Network& network, const std::string& server,
                                             const std::optional<tls::settings>& tls);

}  // namespace troupe::client
