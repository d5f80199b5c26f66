/// TLS over a KJ stream:
///
///     auto context = tls::context::load_for_client({.ca = "ca.pem"});
///     auto stream = tls::handshake(kj::mv(socket), tls::engine::client(**context, host));
/// @internal Not part of the supported interface (docs/reference/interface.md).
#pragma once

#include <kj/async-io.h>

#include <troupe/base/tls.hpp>

namespace troupe::tls {

/// A connection whose handshake has finished. A TLS error is a FAILED exception whose description
/// starts with "TLS: ". An end of input without close_notify counts as a normal end, so the
/// protocol on top must delimit its messages.
class stream : public kj::AsyncIoStream {
public:
  /// Gives access to the peer's certificate.
  [[nodiscard]] virtual const engine& session() const noexcept = 0;

  struct parts {
    kj::Own<kj::AsyncIoStream> connection;
    engine session;
  };
  /// Takes the stream apart. No read or write may be pending, and only destruction may follow.
  virtual parts release() = 0;
};

/// Runs the handshake of a client or server engine. The caller applies a timeout. If the peer
/// closes the connection, the exception is DISCONNECTED.
kj::Promise<kj::Own<stream>> handshake(kj::Own<kj::AsyncIoStream> connection, engine session);

/// Wraps a connection on which `session` has already finished its handshake.
kj::Own<stream> wrap(kj::Own<kj::AsyncIoStream> connection, engine session);

}  // namespace troupe::tls
