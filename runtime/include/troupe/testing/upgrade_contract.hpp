/// Checks two releases of a recipe against each other (docs/extend/upgrading-a-recipe.md).
#pragma once

#include <cstdint>
#include <functional>
#include <string>
#include <vector>

#include <troupe/testing/recipe_contract.hpp>

namespace troupe::testing {

/// An earlier release of the recipe of a `recipe_contract`.
struct recipe_release {
  /// Its library, as in `sim_ensemble_options`: "{ path: old/libtroupe_shows.so }".
  std::string plugins = {};
  /// Registers its type instead, if one program can link both releases.
  std::function<void(sdk::catalog&)> add_types = {};
  /// Its entry in a deployment file, if that differs from `recipe_contract::component`.
  std::string component = {};
};

/// Runs the samples of `contract` on three simulated servers that mix the two releases, are
/// upgraded and are rolled back, under faults. Returns one line for each violation, as
/// "CHECK: METHOD: problem".
[[nodiscard]] std::vector<std::string> upgrade_violations(const recipe_contract& contract,
                                                          const recipe_release& previous,
                                                          std::uint64_t seed = 1);

}  // namespace troupe::testing
