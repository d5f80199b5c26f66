/// The recipes of this server that cannot start.
#pragma once

#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include <troupe/base/znode_path.hpp>
#include <troupe/roles/failures.hpp>

namespace troupe::rpc {

/// The gateway's copy of the supervisor's list.
class failed_recipes {
public:
  using recipe = role::failures::failed_recipe;

  void replace(std::vector<recipe> recipes) { recipes_ = std::move(recipes); }
  /// The recipe has mounted itself; the supervisor's new list may arrive later.
  void started(std::string_view mount) {
    std::erase_if(recipes_, [&](const recipe& failed) { return failed.mount == mount; });
  }
  [[nodiscard]] const std::vector<recipe>& all() const noexcept { return recipes_; }

  /// Returns the message for a client, if `path` is at or below the mount of a failed recipe.
  [[nodiscard]] std::optional<std::string> explain(std::string_view path) const {
    for (const auto& failed : recipes_) {
      if (is_at_or_below(path, failed.mount))
        return "component '" + failed.component + "' (" + failed.type +
               ") is down: " + failed.reason + "; an operator must fix this on the server";
    }
    return std::nullopt;
  }

private:
  std::vector<recipe> recipes_;
};

}  // namespace troupe::rpc
