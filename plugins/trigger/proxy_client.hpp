/// Connections through an HTTP proxy.
#pragma once

#include <kj/async-io.h>

#include <troupe/sdk/ports.hpp>

#include "settings.hpp"

namespace triggers {

/// Connects to the proxy of `options`. For an https:// URL, it also opens a tunnel with CONNECT and
/// verifies the server behind it. `ports` and `options` must outlive the promise.
kj::Promise<kj::Own<kj::AsyncIoStream>>
connect_through_proxy(sdk::ports& ports, const settings& options, const http_url& url);

}  // namespace triggers
