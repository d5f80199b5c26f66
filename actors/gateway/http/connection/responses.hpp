/// The headers of the gateway's kinds of responses.
#pragma once

#include <string>
#include <string_view>

#include "actors/gateway/http/api/message.hpp"
#include "actors/gateway/http/core/request_head.hpp"
#include "actors/gateway/http/pages.hpp"

namespace troupe::http {

// These continue `append_head`, and end the head.

/// `bearer_challenge` is null if there are no tokens.
void append_page_fields(std::string& out, const page& shown, const char* bearer_challenge);
/// `prefix` is the path of `public_url`.
void append_api_fields(std::string& out, const api_response& response, std::string_view prefix);

// These return a whole response that ends a connection without a usable request.

std::string closing_response(const api_error& error, std::string_view date);
std::string closing_response(const parse_error& error, std::string_view date);

}  // namespace troupe::http
