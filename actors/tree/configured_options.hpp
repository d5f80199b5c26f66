/// Turns the component's options into those of the tree's core.
#pragma once

#include <troupe/sdk/disk.hpp>
#include <troupe/sdk/options.hpp>

#include "actors/tree/core/options.hpp"

namespace troupe::tree {

/// Reads the available memory from `disk`, for the limits that are left out.
tree_options options_of(const sdk::option_values& values, sdk::disk& disk);

}  // namespace troupe::tree
