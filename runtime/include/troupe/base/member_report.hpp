/// What one member of an ensemble runs. Members exchange and compare these reports.
/// @internal Not part of the supported interface (docs/reference/interface.md).
#pragma once

#include <cstddef>
#include <cstdint>
#include <string>
#include <utility>
#include <vector>

namespace troupe {

/// Made from the member's overview (troupe/roles/overview.hpp). A component contributes to `status`
/// through the facts of its `status_report`; values of the whole process belong in the overview's
/// own `status`. Status values are never compared.
struct member_report {
  using values = std::vector<std::pair<std::string, std::string>>;

  /// The limit of an encoded report. The sender leaves out status values first.
  static constexpr std::size_t max_bytes = std::size_t{256} << 10;

  struct component {
    std::string name;
    std::string type;
    std::string role = {};
    std::string plugin = {};       ///< Empty for a built-in type.
    std::string mount = {};        ///< Empty unless the component is a recipe.
    std::string schema_hash = {};  ///< Empty until the recipe has started, or if it has no schema.
    values options = {};           ///< Only those declared with `option_spec::must_agree`.
    bool ready = false;
    bool answered = false;  ///< The component has reported its status in time.
    std::uint32_t restarts = 0;
    values status = {};

    bool operator==(const component&) const = default;
  };

  std::string version;  ///< Of Troupe.
  values plugins = {};  ///< Names and versions.
  std::vector<component> components = {};
  values status = {};
  /// Plugins or components are missing because of `max_bytes`, so an absent mount means nothing.
  bool truncated = false;

  bool operator==(const member_report&) const = default;
};

}  // namespace troupe
