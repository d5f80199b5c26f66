/// The replicated feature level.
#pragma once

#include <algorithm>

#include <troupe/base/feature_level.hpp>

namespace troupe::tree {

class level_record {
public:
  /// Data of this level or a higher one can stay for ever. In the history of an earlier release,
  /// `current` can fall, and a lower level leaves nothing that is `required`.
  static constexpr feature_level first_permanent = feature_level::v0_4;

  void set(feature_level level) noexcept {
    current_ = level;
    if (level >= first_permanent) required_ = std::max(required_, level);
  }

  /// `none` until a leader of release 0.3.0 or later has written.
  [[nodiscard]] feature_level current() const noexcept { return current_; }
  /// The highest permanent level that the history has had, or `none`.
  [[nodiscard]] feature_level required() const noexcept { return required_; }

private:
  feature_level current_ = feature_level::none;
  feature_level required_ = feature_level::none;
};

}  // namespace troupe::tree
