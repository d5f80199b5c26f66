/// The credentials that a client sends on one connection.
#pragma once

#include <optional>
#include <string>
#include <vector>

#include <troupe/base/result.hpp>
#include <troupe/client/settings.hpp>

namespace troupe::client {

/// Returns why no token or password may be sent with these settings: one of the servers is beyond
/// loopback, there is no TLS, and neither `allow_plain_text` nor TROUPE_TLS=false permits that.
std::optional<std::string> plain_text_objection(const settings& options);

/// Returns `options.credentials` and the current token of `options.token_file`. Fails if there is a
/// login and a `plain_text_objection`.
result<std::vector<credential>> credentials_for(const settings& options);

inline bool has_login(const settings& options) {
  return !options.credentials.empty() || !options.token_file.empty();
}

}  // namespace troupe::client
