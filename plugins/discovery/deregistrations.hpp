/// The ids that were recently deregistered without a token, and whose registrants must not return.
#pragma once

#include <cstdint>
#include <string>

#include <troupe/sdk/txn.hpp>

#include "settings.hpp"

namespace services {

/// One such timer is pending while there are records. Its key is the zxid that has set it.
inline constexpr const char* forget_deregistrations_timer = "forget_deregistrations";

/// The record lasts for 10 to 20 minutes, unless newer ones displace it or `keep_idle` is shorter.
void record_deregistration(sdk::txn& txn, const settings& options, const sdk::znode& instance);
/// Whether a recorded deregistration is later than the registration with this token.
[[nodiscard]] bool is_deregistered(sdk::txn& txn, const sdk::znode& instance, std::uint64_t token);
/// Handles the timer: drops the records that existed when it was set.
void forget_deregistrations(sdk::txn& txn, const settings& options, const std::string& timer_key);

}  // namespace services
