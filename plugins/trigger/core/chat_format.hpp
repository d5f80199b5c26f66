/// The request bodies that the incoming webhooks of chat tools expect.
#pragma once

#include <array>
#include <cstddef>
#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

namespace triggers {

enum class body_format : std::uint8_t { json, slack, discord, teams, google_chat };
inline constexpr std::array<std::string_view, 5> body_format_names{"json", "slack", "discord",
                                                                   "teams", "google-chat"};

/// Returns the body for an event's JSON. A chat shows it as plain text that mentions no one. Of a
/// task's output, it keeps as much of the end as the provider's limit allows.
[[nodiscard]] std::string format_event(body_format format, const std::string& event);

struct chat_summary {
  std::string body;
  std::size_t events = 1;  ///< It covers so many of the first events.
};

/// Returns a line for each event that fits, or the body of `format_event` if only one does.
[[nodiscard]] chat_summary summarize(body_format format, const std::vector<std::string>& events);

}  // namespace triggers
