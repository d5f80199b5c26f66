/// TLS for health checks.
/// @internal Not part of the supported interface (docs/reference/interface.md).
#pragma once

#include <troupe/base/tls.hpp>

namespace troupe::tls {

/// With this context, `engine::client` sends the host's name (SNI), but accepts any certificate. It
/// therefore suits only a connection without secrets.
result<shared_context> load_probe_context();

}  // namespace troupe::tls
