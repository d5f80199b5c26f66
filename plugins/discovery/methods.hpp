/// The methods of `Services` (discovery.capnp), and the page for Prometheus.
#pragma once

#include <troupe/sdk/typed_recipe.hpp>

#include "service_store.hpp"

namespace services {

void serve_methods(sdk::recipe& recipe, const shared_registry& shared);

}  // namespace services
