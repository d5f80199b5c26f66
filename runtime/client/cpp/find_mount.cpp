#include <troupe/client/find_mount.hpp>

#include <algorithm>
#include <iterator>

#include <troupe/base/text.hpp>

namespace troupe::client {

default_component default_component::of(const method_info& method) {
  return {std::string{method.default_name}, std::string{method.component_type},
          std::string{method.default_mount}};
}

result<std::string> find_mount(const std::vector<mount>& configured,
                               const default_component& wanted, std::string_view option) {
  if (std::ranges::count(configured, wanted.mount, &mount::path) > 0) return wanted.mount;
  std::vector<mount> candidates;
  std::ranges::copy_if(configured, std::back_inserter(candidates),
                       [&](const mount& entry) { return entry.type == wanted.type; });
  // Without a component of the type, another plugin may stand in under the default name.
  for (const auto& entry : candidates.empty() ? configured : candidates)
    if (entry.component == wanted.name) return entry.path;
  if (candidates.size() == 1) return candidates.front().path;
  if (candidates.empty())
    return failure{formatted(
        "the server has no component of type {}; add one to its deployment file", wanted.type)};
  return failure{formatted(
      "the server has several components of type {}, and none is called {}; choose one with {}: {}",
      wanted.type, wanted.name, option, list_components(candidates, wanted.type))};
}

std::string list_components(const std::vector<mount>& configured, std::string_view type) {
  std::vector<std::string> found;
  for (const auto& entry : configured)
    if (entry.type == type) found.push_back(formatted("{} at {}", entry.component, entry.path));
  return joined(found, ", ");
}

}  // namespace troupe::client
