/// The leader's background work: it follows all services, and runs their checks.
#pragma once

#include <memory>
#include <string>

#include <troupe/sdk/leader_task.hpp>

#include "service_store.hpp"

namespace services {

[[nodiscard]] std::unique_ptr<sdk::leader_task>
start_upkeep(sdk::leader_context& context, shared_registry shared, const std::string& mount);

}  // namespace services
