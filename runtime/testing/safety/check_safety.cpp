#include <troupe/testing/role_contract.hpp>

#include "runtime/testing/safety/ensemble_world.hpp"
#include "runtime/testing/simulated_types.hpp"

namespace troupe::testing {

safety_report check_safety(const composition& servers, std::uint64_t seed) {
  sdk::catalog types;
  register_simulated_types(types);
  if (servers.add) servers.add(types);
  auto options = test::options_of_seed(seed);
  options.components = servers.components;
  options.plugins = servers.plugins;
  options.has_slow_links =
      seed % 3 == 0 && (servers.checks_slow_links || test::has_builtin_sessions(options, types));
  options.has_suspends = options.has_slow_links && seed % 2 == 1;
  options.has_lagging_learners = options.has_slow_links && seed % 12 == 6;
  if ((seed % 8 == 2 || seed % 8 == 7) && test::can_reconfigure(options, types)) {
    options.shape = test::ensemble_shape::three_and_two_observers;
    options.reconfigures = true;
  }
  return test::ensemble_world{seed, options, types}.run();
}

}  // namespace troupe::testing
