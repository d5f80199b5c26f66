/// The routes for users, tokens, roles and the mode of access control
/// (docs/operate/access-control.md).
#pragma once

#include <string_view>

#include "actors/gateway/http/api/message.hpp"

namespace troupe::http {

/// Replaces each token with its id, which is no secret.
std::string with_token_ids(std::string text);

/// Whether `path` is at or below `/v1/auth`, `/v1/users`, `/v1/roles` or `/v1/tokens`.
bool is_access_route(std::string_view path) noexcept;

/// @param entropy `token_entropy_bytes` secret bytes, from which a new token is made.
/// @throws api_error for an invalid request.
api_plan plan_access(const api_request& request, std::string_view entropy);

}  // namespace troupe::http
