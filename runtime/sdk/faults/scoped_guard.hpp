/// Names a recipe's guard while it runs on the tree's thread.
#pragma once

#include <memory>

#include <troupe/sdk/handler_scope.hpp>

namespace troupe::sdk::faults {

/// Returns a guard that runs each function of `inner` in a `handler_scope`.
std::shared_ptr<const mount_guard> with_scopes(std::shared_ptr<const mount_guard> inner,
                                               std::shared_ptr<const handler_owner> owner);

}  // namespace troupe::sdk::faults
