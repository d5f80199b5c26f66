/// Outgoing HTTP and HTTPS requests of a component, such as webhooks.
/// @internal Not part of the supported interface (docs/reference/interface.md).
#pragma once

#include <cstdint>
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
/// outlive the client. Each request has its own connection, and skips interim responses.
kj::Own<kj::HttpClient> new_http_client(ports& around, const kj::HttpHeaderTable& headers,
                                        tls::shared_context trusted);

/// Returns the stream for one request, without the responses with a status from 100 to 199. KJ's
/// client would take them for the final one. A read fails if they exceed 64 KiB.
kj::Own<kj::AsyncIoStream> skip_interim_responses(kj::Own<kj::AsyncIoStream> stream);

/// Returns the headers of every outgoing request: User-Agent.
kj::HttpHeaders request_headers(const kj::HttpHeaderTable& table);

/// Returns the pause that a response's Retry-After asks for, up to an hour; zero without a valid
/// one.
milliseconds retry_after(const kj::HttpHeaders& response, wall_time now);

/// Formats a time as in the header Date.
std::string http_date(std::int64_t unix_seconds);

}  // namespace troupe::sdk
