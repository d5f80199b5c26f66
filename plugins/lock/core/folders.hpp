/// Where below a mount nodes may be made that are no claims: new locks, and folders on their way.
#pragma once

#include <cstdint>
#include <functional>
#include <optional>
#include <set>
#include <string>
#include <string_view>

#include "core/acquire.hpp"

namespace locks {

/// A znode with more children is judged by a sample of them. Listing them all would slow down each
/// new lock in a large directory, and would exceed the budget of a decision in the end.
inline constexpr std::int32_t most_children_looked_at = 500;

/// Whether claims or permits stand below the node, among which another one would be foreign.
bool is_in_use(troupe::tree_view& tree, const mount_rules& rules, std::string_view path);

/// Looks at the places where one decision is to make claims for a caller, before it makes any.
class site_check {
public:
  /// `object` needs the grant. If it is empty, each path needs its own.
  site_check(troupe::tree_view& tree, const mount_rules& rules, const troupe::identities& rights,
             std::string_view object = {})
      : tree_(tree), rules_(rules), rights_(rights), object_(object) {}

  /// Why `path` cannot be made, if it is missing. Demands the permission to create at it, or at the
  /// nearest node above it that is there.
  std::optional<refusal> cannot_use(std::string_view path);

private:
  troupe::tree_view& tree_;
  const mount_rules& rules_;
  const troupe::identities& rights_;
  const std::string_view object_;
  std::set<std::string, std::less<>> passed_;  ///< folders: one call may want many locks of one
};

/// Deletes a znode that must exist. A failure refuses the decision.
void remove(troupe::decision_tree& tree, const std::string& path);

}  // namespace locks
