/// The feature levels at which a history runs.
#pragma once

#include <cstdint>
#include <limits>

#include <troupe/testing/memory_tree.hpp>

namespace scheduler_model {

class level_plan {
public:
  /// The newest level throughout.
  level_plan() = default;

  /// Of four seeds, one stays at the lowest level, and one rises within `steps` steps.
  static level_plan of_seed(std::uint64_t seed, std::uint64_t steps) {
    if (seed % 4 == 0) return lowest();
    return seed % 4 == 2 ? level_plan{steps / 4 + seed * 37 % (steps * 3 / 4)} : level_plan{};
  }
  static level_plan lowest() { return level_plan{std::numeric_limits<std::uint64_t>::max()}; }

  /// Call it before each step.
  void apply(troupe::testing::memory_tree& tree) {
    tree.ensemble_level = {old_steps_ > 0 ? troupe::min_level : troupe::program_level};
    if (old_steps_ > 0) --old_steps_;
  }

private:
  explicit level_plan(std::uint64_t old_steps) : old_steps_(old_steps) {}

  std::uint64_t old_steps_ = 0;  ///< The remaining steps at the lowest level.
};

}  // namespace scheduler_model
