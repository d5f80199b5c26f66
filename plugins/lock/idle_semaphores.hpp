/// Removes the semaphores that `acquire_permits` has created, with their parents.
#pragma once

#include <chrono>
#include <memory>

#include <troupe/sdk/idle_sweeper.hpp>

#include "core/acquire.hpp"

namespace locks {

/// A free semaphore stays at least so long, unless `keep_idle` is set.
inline constexpr std::chrono::minutes min_idle{10};

/// Returns null if the options keep all semaphores.
std::shared_ptr<troupe::sdk::idle_sweeper>
make_semaphore_sweeper(const troupe::sdk::option_values& options, const mount_rules& rules);

}  // namespace locks
