#include "runtime/server/compose/port_status.hpp"

#include <cmath>
#include <string>

#include <troupe/base/text.hpp>

#include "runtime/server/compose/open_ports.hpp"

namespace troupe::compose {
namespace {

std::string open_addresses(const plan& deployment, const planned_component& component) {
  std::vector<std::string> addresses;
  for (const auto& port : component.declared.ports) {
    if (is_open(deployment, component, port)) addresses.push_back(sdk::to_string(port.where));
  }
  return joined(addresses, ", ");
}

}  // namespace

void add_port_status(role::overview::report& overview, const plan& deployment,
                     const observe::metric_registry& metrics) {
  const auto expiries = metrics.gauges("troupe_tls_expiry_seconds", "component");
  const auto failures = metrics.gauges("troupe_tls_reload_failing", "component");
  for (auto& component : overview.components) {
    auto& facts = component.facts;
    if (const auto* const planned = deployment.find(component.name)) {
      if (auto addresses = open_addresses(deployment, *planned); !addresses.empty())
        facts.emplace_back("open_port", std::move(addresses));
    }
    if (const auto found = expiries.find(component.name); found != expiries.end())
      facts.emplace_back("tls_expiry_seconds", std::to_string(std::llround(found->second)));
    if (const auto found = failures.find(component.name); found != failures.end())
      facts.emplace_back("tls_reload_failing", found->second > 0 ? "true" : "false");
  }
}

}  // namespace troupe::compose
