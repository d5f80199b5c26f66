/// The declarations of a recipe, and the limits of its mount that follow from them.
#pragma once

#include <cstdint>
#include <optional>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include <troupe/base/decision.hpp>
#include <troupe/base/znode_path.hpp>

namespace troupe::sdk::detail {

/// What a recipe's constructor declares. `recipe_actor` describes each member at its setter.
struct recipe_declarations {
  blob schema, console_page;
  bool holds_bulk_data = false;
  std::string hidden_child = {};
  bool uses_retry_store = false;
  std::set<std::string, std::less<>> essential = {};  ///< See `never_quarantine`.
  bool repeats_stalled_calls = false;
  bool decisions_check_gate = false;
  bool handlers_check_permissions = false;
  std::vector<path_alias> aliases = {};
  std::vector<std::string> object_parents = {};
  std::optional<std::vector<object_parts>> parts = {};  ///< See `support_quotas`.

  /// Returns what the tree enforces at `mount`, given the recipe's options.
  [[nodiscard]] mount_limits limits(const std::string& mount, std::uint64_t max_bytes) const {
    auto all = parts.value_or(std::vector<object_parts>{});
    if (!parts) {
      for (const auto& kind : object_parents)
        all.push_back({private_znodes::relative_data(kind), kind});
      all.push_back({private_znodes::relative_data("*")});
    }
    for (const auto& alias : aliases)
      all.push_back({alias.parts.substr(mount.size() + 1), alias.objects.substr(mount.size() + 1)});
    all.push_back(
        {.parent = private_znodes::relative(private_znodes::timers), .named_by_data = true});
    return {max_bytes,      holds_bulk_data, aliases,          hidden_child,
            object_parents, std::move(all),  parts.has_value()};
  }
};

}  // namespace troupe::sdk::detail
