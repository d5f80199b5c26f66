/// The options that earlier releases had, and that their deployment files may still set.
#pragma once

#include "runtime/base/config/deployment_file.hpp"
#include "runtime/server/compose/findings.hpp"

namespace troupe::compose {

/// Returns `entry` without its retired options, and reports those whose value has no effect any
/// more. `component` needs only its name and its type.
config::component_entry without_retired_options(config::component_entry entry,
                                                const planned_component& component,
                                                findings& found);

}  // namespace troupe::compose
