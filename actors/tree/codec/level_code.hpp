/// How transactions and snapshots store a feature level.
#pragma once

#include <cstdint>

#include <troupe/base/feature_level.hpp>

namespace troupe::tree::codec {

/// The code is the level's number, except that release 0.3.0 gave its own level the code 1. That
/// release refuses every code above 2.
[[nodiscard]] constexpr std::uint8_t code_of_level(feature_level level) noexcept {
  if (level == feature_level::v0_3) return 1;
  return level == feature_level::v0_1 ? std::uint8_t{2} : static_cast<std::uint8_t>(level);
}

/// Returns a level above `program_level` for a code that this program does not know.
[[nodiscard]] constexpr feature_level level_of_code(std::uint16_t code) noexcept {
  if (code == 1) return feature_level::v0_3;
  return static_cast<feature_level>(code == 3 || code > UINT8_MAX ? UINT8_MAX : code);
}

}  // namespace troupe::tree::codec
