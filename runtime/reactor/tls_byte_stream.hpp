/// TLS as a byte_stream on top of another byte_stream.
#pragma once

#include <memory>

#include <troupe/client/tls_stream.hpp>
#include <troupe/sdk/byte_stream.hpp>

namespace troupe::reactor {

/// Takes the engine and the connection out of `secured`, which must have no pending read or write.
std::unique_ptr<sdk::byte_stream> make_tls_byte_stream(const sdk::ports& ports,
                                                       tls::stream& secured,
                                                       sdk::byte_stream_events& events);

}  // namespace troupe::reactor
