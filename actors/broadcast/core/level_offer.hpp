/// The feature level that one member offers.
#pragma once

#include <algorithm>

#include <troupe/base/feature_level.hpp>

namespace troupe::broadcast {

/// The feature levels that a member announces to its leader.
struct level_offer {
  feature_level program = program_level;
  feature_level max_level = feature_level::none;  ///< `none` if the option is not set.

  /// A member of the previous release can have a `max_level` below `min_level`. Its program reads
  /// `min_level` all the same, so the option holds the ensemble there.
  [[nodiscard]] constexpr level_status status_of(server_id member) const noexcept {
    if (max_level != feature_level::none && max_level < std::min(program, program_level))
      return {std::max(max_level, min_level), level_limit::max_level, member};
    if (program < program_level) return {program, level_limit::older_release, member};
    return {program_level};
  }
};

}  // namespace troupe::broadcast
