/// Collects what the checks of a whole composition find, at the right place in the file.
#pragma once

#include <string>
#include <utility>
#include <vector>

#include "runtime/server/compose/plan.hpp"

namespace troupe::compose {

/// Adds errors to a report, and warnings to a list. All three arguments must outlive the object.
class findings {
public:
  findings(const config::deployment_file& file, config::report& errors,
           std::vector<plan_warning>& warnings)
      : file_(file), errors_(errors), warnings_(warnings) {}

  /// Reports `problem` at its option, or at the component if the file does not set the option.
  void add(sdk::severity level, const planned_component& component, sdk::option_problem problem);
  /// Adds a warning about a key of the `section` `node` or `runtime`.
  void warn_at(const config::place& where, std::string section, std::string message,
               std::string hint);
  /// Adds a warning at `runtime.reactors`.
  void warn_of_reactors(std::string message, std::string hint) {
    warn_at(file_.reactors_at, "runtime", std::move(message), std::move(hint));
  }

  /// Whether the file or the command line sets the option.
  [[nodiscard]] bool is_set(const planned_component& component, const std::string& option) const;

private:
  [[nodiscard]] std::string location_of(const config::place& where) const;
  [[nodiscard]] const config::component_entry& entry_of(const planned_component& component) const;

  const config::deployment_file& file_;
  config::report& errors_;
  std::vector<plan_warning>& warnings_;
};

/// Returns the warnings as lines for a terminal, not yet escaped. Unlike an error, a warning does
/// not quote the file: a check that passes ends up in build logs, and the line may hold a secret.
std::vector<std::string> warning_lines(const plan& deployment);

/// Logs the warnings of a deployment that starts.
void log_warnings(const plan& deployment);

}  // namespace troupe::compose
