/// Who watches a recipe's own code: its constructor, its handlers and timers, its guard.
#pragma once

#include <memory>
#include <string>

#include <troupe/base/decision.hpp>
#include <troupe/sdk/component_context.hpp>
#include <troupe/sdk/watchdog.hpp>

namespace troupe::sdk {

/// Component and mount, as logs and `hung_calls` name a recipe.
std::string recipe_title(const component_context& recipe);

/// One that logs `recipe_hangs` and ends the process, by the option `watchdog`. It needs nothing of
/// the context later but the disk.
watchdog recipe_watchdog(const component_context& recipe);

/// A guard that says what `inner` says, under a `recipe_watchdog` of its own: it runs on the tree's
/// thread, and may outlive its recipe.
std::shared_ptr<const mount_guard> watched_guard(std::shared_ptr<const mount_guard> inner,
                                                 const component_context& recipe);

}  // namespace troupe::sdk
