/// Finds the access token that a native session logs in with (docs/operate/access-control.md).
/// @internal Not part of the supported interface (docs/reference/interface.md).
#pragma once

#include <string>
#include <string_view>

#include <troupe/base/result.hpp>
#include <troupe/client/settings.hpp>

namespace troupe::client {

inline constexpr const char* token_variable = "TROUPE_AUTH_TOKEN";
inline constexpr const char* token_file_variable = "TROUPE_AUTH_TOKEN_FILE";

/// Returns `options` with the token of TROUPE_AUTH_TOKEN, or else with TROUPE_AUTH_TOKEN_FILE as
/// `token_file`. An empty variable counts as unset.
settings with_token_from_environment(settings options);

/// Returns the token in `text`, without the white space around it. The error never quotes `text`.
result<std::string> trimmed_token(std::string_view text);

/// Returns the token in a file. The error does not quote `path`, which may be a misplaced token.
result<std::string> read_token_file(const std::string& path);

}  // namespace troupe::client
