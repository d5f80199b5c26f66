/// The feature level: which operations, fields and layouts all members of an ensemble understand.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

#include <troupe/base/ids.hpp>

namespace troupe {

/// Each release has one level. The numbers are part of the formats, and operators see them.
enum class feature_level : std::uint8_t {
  none = 0,
  v0_1 = 1,
  v0_2 = 2,
  v0_3 = 3,
  v0_4 = 4,
  v0_5 = 5,
  v0_6 = 6,
  v0_7 = 7,
  v0_8 = 8,
  v0_9 = 9,
};

/// The level of this program.
inline constexpr feature_level program_level = feature_level::v0_9;
/// The lowest level at which this program writes. It reads the data of all lower levels.
inline constexpr feature_level min_level = feature_level::v0_8;

/// The reason for which a member offers less than `program_level`.
enum class level_limit : std::uint8_t { none, older_release, max_level };

/// A level, and the members that keep it from being higher.
struct level_status {
  feature_level level = feature_level::none;
  level_limit limit = level_limit::none;
  server_id limited_by = {};             ///< The connected member with the lowest offer.
  std::optional<server_id> absent = {};  ///< A member that has announced no level to the leader.
  bool operator==(const level_status&) const = default;
};

/// Returns the level's number, such as "9".
[[nodiscard]] std::string to_string(feature_level level);
/// Names the member that holds the level back, and says what to do. Empty if no member does.
[[nodiscard]] std::string level_obstacle(const level_status& status);
/// Returns the error text for `feature`, which needs a higher level than that of `status`.
[[nodiscard]] std::string level_refusal(std::string_view feature, feature_level needed,
                                        const level_status& status);

}  // namespace troupe
