/// The stamps that order waiting calls.
#pragma once

#include <algorithm>
#include <cstdint>

#include <troupe/base/time.hpp>

namespace troupe {

/// Makes the values of `role::recipe::call::arrival`. They grow strictly, so that the calls of one
/// member keep their order within a millisecond, and when the leader sets its clock back.
class arrival_stamps {
public:
  /// `elapsed` is the ensemble's elapsed time. The result is never zero.
  [[nodiscard]] std::uint64_t next(wall_time elapsed) noexcept {
    const auto micros = static_cast<std::uint64_t>(std::max<std::int64_t>(elapsed.ms, 0)) * 1000;
    latest_ = std::max(latest_ + 1, micros);
    return latest_;
  }

private:
  std::uint64_t latest_ = 0;
};

}  // namespace troupe
