/// Checks that the service's user can use the service's files. A missing permission would otherwise
/// show only at the switch, when ZooKeeper is already stopped.
#pragma once

#include <string>
#include <vector>

#include "runtime/cli/migrate/finding.hpp"
#include "runtime/cli/migrate/service.hpp"

namespace troupe::cli::migrate {

/// Adds a finding if the user can neither write to `data_dir` nor create it.
void check_data_access(const service& unit, const std::string& data_dir,
                       std::vector<finding>& findings);

/// Adds a finding if the user cannot reach the program, or the directory of the deployment.
void check_service_files(const service& unit, std::vector<finding>& findings);

}  // namespace troupe::cli::migrate
