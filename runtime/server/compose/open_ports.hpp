/// Finds the client ports that other hosts can use without authentication.
#pragma once

#include "runtime/server/compose/plan.hpp"

namespace troupe::compose {

/// Whether `port`, which `component` has declared, is such a port.
bool is_open(const plan& deployment, const planned_component& component, const sdk::port_use& port);

}  // namespace troupe::compose
