/// The request bodies that the incoming webhooks of chat tools expect.
#pragma once

#include <array>
#include <cstdint>
#include <string>
#include <string_view>

namespace triggers {

enum class body_format : std::uint8_t { json, slack, discord, teams, google_chat };
inline constexpr std::array<std::string_view, 5> body_format_names{"json", "slack", "discord",
                                                                   "teams", "google-chat"};

/// Returns the body for an event's JSON. A chat shows it as plain text that mentions no one. Of a
/// task's output, it keeps as much of the end as the provider's limit allows.
[[nodiscard]] std::string format_event(body_format format, const std::string& event);

}  // namespace triggers
