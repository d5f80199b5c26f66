/// Outgoing HTTP and HTTPS requests of a component, such as webhooks.
#pragma once

#include <optional>
#include <string>

#include <kj/compat/http.h>

#include <troupe/base/tls.hpp>
#include <troupe/sdk/options.hpp>
#include <troupe/sdk/ports.hpp>

namespace troupe::sdk {

/// Loads the CAs from the file that `option` names, or the system's if the option is not set.
/// It blocks, so call it when the component starts.
/// @throws std::runtime_error naming the option and the file.
tls::shared_context load_trusted_cas(const option_values& values, const std::string& option);

/// Reports for `troupe check` why `load_trusted_cas` would fail. `option` must end in `_file`.
std::optional<option_problem> check_trusted_cas(const option_values& values,
                                                const std::string& option);

/// Returns a client for absolute URLs. An https:// server needs a certificate that `trusted` has
/// signed for the URL's host. If `trusted` is null, only http:// works. `around` and `headers` must
/// outlive the client.
kj::Own<kj::HttpClient> new_http_client(ports& around, const kj::HttpHeaderTable& headers,
                                        tls::shared_context trusted);

}  // namespace troupe::sdk
