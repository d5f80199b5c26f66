/// Reads the wait from Discord's status 429, whose header Retry-After is not always in seconds.
#pragma once

#include <optional>
#include <string_view>

#include <troupe/base/time.hpp>

#include "core/chat_format.hpp"

namespace triggers {

/// Returns the body's `retry_after`, from a second to an hour. Discord states it, and the header,
/// in milliseconds before version 8 of its API, and the URLs that it gives out name no version.
/// Returns nothing for any other response, such as a block by Discord's CDN, whose header is valid.
/// @param target the path and the query of the request.
[[nodiscard]] std::optional<troupe::milliseconds>
discord_wait(body_format format, std::string_view target, std::string_view body);

}  // namespace triggers
