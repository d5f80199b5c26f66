/// The options that earlier releases had, and that their deployment files may still set.
#pragma once

#include <vector>

#include <troupe/sdk/component_type.hpp>

#include "runtime/base/config/deployment_file.hpp"

namespace troupe::compose {

/// A retired option whose value has no effect any more.
struct retired_value {
  sdk::severity level;
  sdk::option_problem problem;
};

/// Removes the retired options from `entry`, and also a `max_level` below the lowest level. Returns
/// those that the user must hear of.
std::vector<retired_value> remove_retired_options(config::component_entry& entry,
                                                  const sdk::component_type& type);

}  // namespace troupe::compose
