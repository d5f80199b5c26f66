/// The steps that an ensemble's calendar time has made. Elapsed time is calendar time without them.
#pragma once

#include <cstddef>
#include <vector>

#include <troupe/base/ids.hpp>
#include <troupe/base/time.hpp>

namespace troupe {

class clock_steps {
public:
  /// Beyond this number, the two oldest steps are merged into one.
  static constexpr std::size_t max_steps = 1024;

  struct step {
    troupe::zxid zxid;  ///< The first transaction whose time includes the step.
    milliseconds size{0};
    bool operator==(const step&) const = default;
  };

  /// `made.zxid` must be above that of every earlier step.
  void add(step made);
  /// The sum of all steps: calendar time minus elapsed time.
  [[nodiscard]] milliseconds offset() const noexcept { return offset_; }
  /// The sum of the steps that the time of transaction `at` includes.
  [[nodiscard]] milliseconds offset(troupe::zxid at) const noexcept;
  /// Converts the time of transaction `at` to elapsed time.
  [[nodiscard]] wall_time elapsed_at(troupe::zxid at, wall_time time) const noexcept {
    return time - offset(at);
  }
  /// The oldest step comes first.
  [[nodiscard]] const std::vector<step>& all() const noexcept { return steps_; }
  bool operator==(const clock_steps&) const = default;

private:
  std::vector<step> steps_;
  milliseconds offset_{0};
};

}  // namespace troupe
