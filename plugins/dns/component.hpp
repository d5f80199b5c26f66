/// What the plugin adds to the catalog.
#pragma once

#include <troupe/sdk/component_type.hpp>

namespace dns {

/// Adds `gateway.dns`.
void register_types(troupe::sdk::catalog& types);

}  // namespace dns
