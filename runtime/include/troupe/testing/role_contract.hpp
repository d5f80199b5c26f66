/// Checks for components that replace a core role (docs/extend/core-roles.md).
#pragma once

#include <chrono>
#include <cstdint>
#include <functional>
#include <map>
#include <string>
#include <vector>

namespace troupe::sdk {
class catalog;
}

namespace troupe::testing {

/// How the servers under test differ from the built-in ones.
struct composition {
  /// Lines below `components:` of a deployment file, indented by two spaces. A line replaces the
  /// built-in line of its name. With the same type, it keeps the options that it does not set.
  std::string components = {};
  /// Registers the types under test, unless `plugins` loads them.
  std::function<void(sdk::catalog&)> add = {};
  /// Libraries, as in `sim_ensemble_options`.
  std::string plugins = {};
  /// `check_safety` lets delays grow, and checks that a lock never has two holders. It always does
  /// so with the built-in broadcast and sessions. Set this field if a plugin replaces one of them.
  bool checks_slow_links = false;
};

struct safety_report {
  std::vector<std::string> violations;
  /// How often the run had writes, elections and each fault. The keys may change in any release.
  std::map<std::string, std::uint64_t> counts;
  std::chrono::nanoseconds simulated{0};
};

/// Runs a simulated ensemble with clients under overlapping faults, and checks Troupe's guarantees.
/// The seed chooses the ensemble's shape and the faults, so run many. A component that breaks an
/// assertion of another one aborts the process, as in a real server.
/// @throws std::invalid_argument with all errors of the deployment.
[[nodiscard]] safety_report check_safety(const composition& servers, std::uint64_t seed);

/// Sends random requests to the storage named `log`, reopens it without a clean stop, and compares
/// its answers with a model. It may keep real files below `deployment.data_dir`, which is a new
/// temporary directory. The run ends at the first violation, which reads "STEP: problem".
/// @throws std::invalid_argument with all errors of the deployment.
[[nodiscard]] std::vector<std::string> storage_violations(const composition& storage,
                                                          std::uint64_t seed);

}  // namespace troupe::testing
