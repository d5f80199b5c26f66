/// The recipes of this server that cannot start, and those that are configured.
#pragma once

#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include <troupe/base/text.hpp>
#include <troupe/base/znode_path.hpp>
#include <troupe/roles/failures.hpp>

namespace troupe::rpc {

/// The gateway's copy of the supervisor's lists.
class failed_recipes {
public:
  using recipe = role::failures::failed_recipe;

  /// @param host the name of this gateway.
  void replace(role::failures::changed lists, std::string_view host) {
    recipes_ = std::move(lists.recipes);
    configured_ = std::move(lists.configured);
    std::erase_if(configured_, [&](const auto& entry) { return entry.host != host; });
  }
  /// The recipe has mounted itself; the supervisor's new list may arrive later.
  void started(std::string_view mount) {
    std::erase_if(recipes_, [&](const recipe& failed) { return failed.mount == mount; });
  }
  /// The recipes that the deployment file assigns to this gateway, running or not.
  [[nodiscard]] const std::vector<role::failures::configured_recipe>& configured() const noexcept {
    return configured_;
  }

  /// Returns the message for a client, if `path` is at or below the mount of a failed recipe.
  [[nodiscard]] std::optional<std::string> explain(std::string_view path) const {
    for (const auto& failed : recipes_) {
      if (is_at_or_below(path, failed.mount))
        return formatted("component '{}' ({}) is down: {}; an operator must fix this on the server",
                         failed.component, failed.type, failed.reason);
    }
    return std::nullopt;
  }

private:
  std::vector<recipe> recipes_;
  std::vector<role::failures::configured_recipe> configured_;
};

}  // namespace troupe::rpc
