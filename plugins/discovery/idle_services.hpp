/// Creates the znodes of services, and removes those of vacant ones.
#pragma once

#include <chrono>

#include <troupe/sdk/typed_recipe.hpp>

#include "settings.hpp"

namespace services {

/// A service without instances stays at least so long, unless `keep_idle` is set.
inline constexpr std::chrono::hours min_idle{24};

/// At `max_services`, the new service replaces the caller's longest vacant one, or is refused.
void create_service(sdk::txn& txn, const settings& options, const sdk::znode& service);
/// Call it when a client deletes the service. Returns whether the service may have expired before.
bool forget_service(sdk::txn& txn, const sdk::znode& service);
/// Whether the service has lost its last instance so long ago that no finding reports it.
[[nodiscard]] bool is_abandoned(sdk::txn& txn, const sdk::znode& service);
void remove_idle_services(sdk::recipe& recipe, const shared_settings& options);

}  // namespace services
