/// The names that deployments usually give to the components of the plugins in this build. The
/// build generates the definition from default_names.cpp.in.
#pragma once

#include <string>
#include <string_view>

namespace troupe::plugin {

/// Returns the plugin whose DEFAULT_COMPONENT has this name, or an empty string.
[[nodiscard]] std::string plugin_of_default_component(std::string_view component);

}  // namespace troupe::plugin
