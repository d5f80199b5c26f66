/// Names a recipe's guard while it runs on the tree's thread, and enforces its quarantine.
#pragma once

#include <memory>

#include <troupe/sdk/handler_scope.hpp>

#include "runtime/sdk/quarantine/recipe_gate.hpp"

namespace troupe::sdk::faults {

/// Returns a guard that runs each function of `inner` in a `handler_scope`, unless the gate
/// denies it.
std::shared_ptr<const mount_guard> with_scopes(std::shared_ptr<const mount_guard> inner,
                                               std::shared_ptr<const handler_owner> owner,
                                               std::shared_ptr<const quarantine::recipe_gate> gate,
                                               bool checks_senders);

}  // namespace troupe::sdk::faults
