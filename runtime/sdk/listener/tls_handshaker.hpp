/// Runs TLS handshakes with their computation on a worker thread.
#pragma once

#include <cstdint>
#include <optional>

#include <kj/async-io.h>

#include <troupe/client/tls_stream.hpp>
#include <troupe/sdk/ports.hpp>

namespace troupe::sdk {

/// A handshake's signatures take as long as hundreds of requests. On the reactor, a crowd of
/// connecting clients would stall those that are connected, and the links between members.
class tls_handshaker {
public:
  explicit tls_handshaker(workers& pool) : workers_(pool) {}

  /// The exception's description is the reason. Its type is UNIMPLEMENTED if a client's peer
  /// closed the connection or answered without a TLS record. This object outlives the promise.
  kj::Promise<kj::Own<tls::stream>> run(kj::Own<kj::AsyncIoStream> socket, tls::engine session,
                                        bool is_client);

private:
  class attempt;

  workers& workers_;
  std::optional<std::uint32_t> lane_;  ///< Made for the first handshake.
};

}  // namespace troupe::sdk
