/// The rule by which clients and commands find a recipe (docs/use/finding-recipes.md).
/// @internal Not part of the supported interface (docs/reference/interface.md).
#pragma once

#include <string>
#include <string_view>
#include <vector>

#include <troupe/base/result.hpp>
#include <troupe/base/text.hpp>
#include <troupe/client/operations.hpp>
#include <troupe/client/request.hpp>

namespace troupe::client {

/// Describes the component that a caller means if it names none.
struct default_component {
  std::string name;  ///< Such as "queues".
  std::string type;  ///< Such as "recipe.queue".
  /// The fixed path that released callers use, if any. A recipe at this path has priority, so that
  /// an upgrade of the caller does not move it to other data.
  std::string mount = {};

  [[nodiscard]] static default_component of(const method_info& method);
  /// Returns "NAME (TYPE)".
  [[nodiscard]] std::string label() const { return formatted("{} ({})", name, type); }
};

/// Returns the mount of the component with the default name, else that of the only component of the
/// type. The failure lists the candidates.
/// @param configured includes the components that are not running.
/// @param option how the caller chooses a component, such as "--mount".
[[nodiscard]] result<std::string> find_mount(const std::vector<mount>& configured,
                                             const default_component& wanted,
                                             std::string_view option);

/// Returns a list such as "mail at /mail, news at /news".
[[nodiscard]] std::string list_components(const std::vector<mount>& configured,
                                          std::string_view type);

}  // namespace troupe::client
