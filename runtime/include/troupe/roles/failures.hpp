/// Recipes that cannot start, for the gateways that must tell their clients why.
/// @internal Not part of the supported interface (docs/reference/interface.md).
#pragma once

#include <cstdint>
#include <string>
#include <vector>

#include <troupe/roles/handle.hpp>

namespace troupe::role::failures {

/// A recipe whose last start failed. The supervisor keeps restarting it.
struct failed_recipe {
  std::string mount;
  std::string component;  ///< The component's name in the deployment file.
  std::string type;
  std::string reason;
};

/// A recipe of the deployment file, whether or not it is running.
struct configured_recipe {
  std::string mount;
  std::string component;
  std::string type;
  std::string host;  ///< The name of the gateway that hosts it.
};

/// Replaces the previous lists.
struct changed {
  std::vector<failed_recipe> recipes;
  std::vector<configured_recipe> configured = {};
};
using listener = handle<changed>;

/// Asks for the lists, unless they are empty, and for each change of them.
struct subscribe {
  std::uint32_t component = 0;  ///< The sender's number. A restarted component subscribes again.
  failures::listener listener;
};

/// The actor behind `component_context::overview` also has this role.
using actor = handle<subscribe>;

}  // namespace troupe::role::failures

TROUPE_MESSAGE(troupe::role::failures::changed)
TROUPE_MESSAGE(troupe::role::failures::subscribe)
