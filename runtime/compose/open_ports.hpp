/// Finds the client ports that other hosts can use without authentication.
#pragma once

#include <string>
#include <vector>

#include "runtime/compose/plan.hpp"

namespace troupe::compose {

/// Returns `COMPONENT (ADDRESS)` for each such port.
std::vector<std::string> open_ports(const plan& deployment);

/// Logs one warning if there are any.
void warn_about_open_ports(const plan& deployment);

}  // namespace troupe::compose
