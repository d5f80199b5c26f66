/// The feature level that one member offers, and the level that a history requires.
#pragma once

#include <algorithm>

#include <troupe/base/feature_level.hpp>
#include <troupe/base/retry.hpp>

namespace troupe::broadcast {

/// The feature levels that a member announces to its leader.
struct level_offer {
  feature_level program = program_level;
  feature_level max_level = feature_level::none;  ///< `none` if the option is not set.
  bool allow_downgrade = false;

  [[nodiscard]] constexpr level_status status_of(server_id member) const noexcept {
    if (allow_downgrade) return {feature_level::v0_2, level_limit::allow_downgrade, member};
    if (max_level != feature_level::none && max_level < std::min(program, program_level))
      return {max_level, level_limit::max_level, member};
    if (program < program_level) return {program, level_limit::older_release, member};
    return {program_level};
  }
};

/// The offer for a tree that was written for release 0.3.0.
[[nodiscard]] constexpr member_support support_of(const level_status& offer) noexcept {
  if (offer.level == feature_level::none) return member_support::unknown;
  if (offer.level < feature_level::v0_3) return member_support::not_all;
  return offer.absent ? member_support::unknown : member_support::all;
}

/// Returns what a history requires after the tree's `role::tree::prepared::required_level`.
[[nodiscard]] constexpr feature_level required_after(feature_level before,
                                                     feature_level report) noexcept {
  if (report != feature_level::none && report < feature_level::v0_3) return feature_level::none;
  return std::max(before, report);
}

}  // namespace troupe::broadcast
