/// Parses and checks the API's request headers. The functions throw `api_error`.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "actors/gateway/http/api/message.hpp"

namespace troupe::http {

/// Refuses a request that a page of another origin has made a browser send. A name in Host must be
/// `localhost` or among `allowed_hosts`, which defeats DNS rebinding.
/// `public_origin` is that of a proxy, which may have replaced Host; it is empty without one.
std::optional<api_error> origin_refusal(const api_request& request,
                                        const std::vector<std::string>& allowed_hosts,
                                        std::string_view public_origin);
/// Whether a value of If-None-Match matches the quoted `etag`, by weak comparison.
bool lists_etag(std::string_view list, std::string_view etag);
/// Refuses a body that is not declared as JSON.
void check_json_content_type(const api_request& request);
/// Refuses a Troupe-Retry that is not 1, or that has no Idempotency-Key beside it.
void check_retry_header(const api_headers& headers);

/// Returns `user:password` of HTTP Basic, or nothing without an Authorization header.
std::optional<std::string> basic_credentials(const api_headers& headers);

/// Rewrites ZooKeeper's `Authorization: digest USER:PASSWORD` as HTTP Basic.
void translate_digest_authorization(api_headers& headers);

std::string format_token(const role::api::session_token& token);
/// Returns nothing without a Troupe-Session header.
std::optional<role::api::session_token> session_of(const api_headers& headers);

/// Returns the request id for the request's Idempotency-Key; never zero. Every member derives the
/// same id. Requests without a session share one space of ids, so theirs depend on the credentials.
std::uint64_t request_id_for_key(const api_request& request, const std::string& method);

}  // namespace troupe::http
