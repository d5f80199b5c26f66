/// Tells which team an object belongs to, for a recipe that shares a resource among teams.
/// @internal Not part of the supported interface (docs/reference/interface.md).
#pragma once

#include <cstddef>
#include <map>
#include <string>
#include <string_view>

#include <troupe/base/access_policy.hpp>

namespace troupe {

/// The owner of `parent/NAME` is the role with the narrowest grant `admin` on it, or else `write`.
/// Grants on all children of `parent` do not count. Valid as long as the policy is unchanged.
class object_owners {
public:
  /// Reads all grants once.
  object_owners(const access_policy& policy, const std::string& parent) {
    const auto prefix = parent + "/";
    for (const auto& [name, granted] : policy.roles()) {
      for (const auto& grant : granted->grants) {
        const auto stem = grant.stem();
        if (grant.gives(grant_write) && stem.size() > prefix.size() && stem.starts_with(prefix))
          claims_.emplace(stem.substr(prefix.size()), role_grant{name, &grant});
      }
    }
  }

  /// Returns the role's name. It is empty for an object without an owner.
  [[nodiscard]] std::string_view of(std::string_view name) const {
    std::string_view writer;
    for (auto size = name.size(); size > 0 && !claims_.empty(); --size) {
      for (auto [at, end] = claims_.equal_range(name.substr(0, size)); at != end; ++at) {
        const auto& found = at->second;
        if (size < name.size() && !found.grant->path.ends_with('*')) continue;
        if (found.grant->gives(grant_admin)) return found.role_name;
        if (writer.empty()) writer = found.role_name;
      }
    }
    return writer;
  }

private:
  struct role_grant {
    std::string_view role_name;
    const access_grant* grant = nullptr;
  };

  std::multimap<std::string_view, role_grant> claims_;  ///< By the stem below the parent.
};

}  // namespace troupe
