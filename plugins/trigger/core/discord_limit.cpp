#include "core/discord_limit.hpp"

#include <algorithm>
#include <cmath>
#include <cstdint>

#include <nlohmann/json.hpp>

namespace triggers {
namespace {

/// The minimum keeps a misread unit from causing a flood, for which Discord blocks the address.
constexpr double min_discord_wait_ms = 1'000, max_discord_wait_ms = 3'600'000;

bool is_old_discord_api(std::string_view target) {
  return target.starts_with("/api/webhooks/") || target.starts_with("/api/v6/webhooks/") ||
         target.starts_with("/api/v7/webhooks/");
}

}  // namespace

std::optional<troupe::milliseconds> discord_wait(body_format format, std::string_view target,
                                                 std::string_view body) {
  if (!target.starts_with("/api/") || target.find("/webhooks/") == std::string_view::npos)
    return std::nullopt;
  const auto answer = nlohmann::json::parse(body, nullptr, false);
  const auto wait = answer.find("retry_after");
  if (wait == answer.end() || !wait->is_number()) return std::nullopt;
  // Discord also takes Slack's format. Its field `global` tells it from other services.
  if (format != body_format::discord && !answer.contains("global")) return std::nullopt;
  const auto value = wait->get<double>();
  // Only seconds have a fraction, which matters if Discord changes its default version.
  const bool is_milliseconds = is_old_discord_api(target) && value == std::floor(value);
  const auto wait_ms = std::ceil(is_milliseconds ? value : value * 1'000);
  return troupe::milliseconds{
      static_cast<std::int64_t>(std::clamp(wait_ms, min_discord_wait_ms, max_discord_wait_ms))};
}

}  // namespace triggers
