/// Reads a simulated server's status, as `/status` and `/health` show it.
#pragma once

#include <memory>
#include <optional>
#include <string>

#include <troupe/roles/overview.hpp>
#include <troupe/sdk/component_type.hpp>
#include <troupe/testing/simulation.hpp>

namespace troupe::test::accidents {

class status_probe {
public:
  status_probe();

  /// The component `test.status`, which the server's deployment must have.
  [[nodiscard]] sdk::component_type type() const;

  /// Runs `world` until the server has answered. Returns the entry `key` of the first component
  /// that reports one; empty if the server is down or has no such entry.
  [[nodiscard]] std::string read(testing::simulation& world, const std::string& key);
  /// The same for the whole report.
  [[nodiscard]] std::optional<role::overview::report> report(testing::simulation& world,
                                                             bool with_metrics = false);

private:
  class probe_actor;
  struct state;
  std::shared_ptr<state> state_;
};

}  // namespace troupe::test::accidents
