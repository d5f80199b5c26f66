#include "runtime/testing/simulated_types.hpp"

#include "runtime/server/embed/builtins.hpp"
#include "runtime/server/embed/simulated_peers.hpp"

namespace troupe::testing {

void register_simulated_types(sdk::catalog& types) {
  sdk::catalog built_in;
  register_builtin_types(built_in);
  const auto peers = simulated_peer_type();
  for (const auto* type : built_in.all())
    types.add(type->name == peers.name ? peers : *type);
}

}  // namespace troupe::testing
