/// Timers that clients renew with heartbeats (docs/extend/handlers.md#leases).
#pragma once

#include <functional>
#include <string>
#include <string_view>

#include <troupe/sdk/typed_recipe.hpp>

namespace troupe::sdk {

/// Returns the length of a lease's renewal. With zero, no outage extends the lease.
using lease_length = std::function<milliseconds(txn&, const std::string& key)>;

/// Handles the end of the leases named `name`. No heartbeat can arrive during an election or a
/// pause of the server, so these restart a lease, as <troupe/sdk/outages.hpp> describes.
void on_lease_end(recipe& owner, const std::string& name, lease_length length,
                  std::function<void(txn&, const std::string& key)> handler);

/// Starts or restarts a lease. It is a timer, whose id is below `private_data() / name`.
void renew_lease(txn& in, std::string_view name, std::string_view key, milliseconds length);
/// Does nothing if there is no such lease.
void cancel_lease(txn& in, std::string_view name, std::string_view key);
[[nodiscard]] bool has_lease(txn& in, std::string_view name, std::string_view key);

}  // namespace troupe::sdk
