#include "core/lock_walk.hpp"

#include <algorithm>
#include <utility>

namespace locks {

lock_walk::lock_walk(troupe::tree_view& tree, const mount_rules& rules, const std::string& first,
                     std::size_t accesses, scope visits, troupe::identities reader)
    : tree_(tree), rules_(rules), first_(first), scope_(visits), reader_(std::move(reader)),
      folders_{first}, left_(accesses) {
  if (first != rules.path) folders_.push_back(rules.path);
}

bool lock_walk::affords(std::size_t accesses) noexcept {
  const bool enough = accesses <= left_;
  if (enough)
    left_ -= accesses;
  else
    complete_ = false;
  return enough;
}

std::optional<lock_walk::line> lock_walk::next() {
  while (!folders_.empty() && affords(1)) {
    auto path = std::move(folders_.front());
    folders_.pop_front();
    // A reader with grants only below this node passes through it, and sees none of its claims.
    const auto& policy = tree_.policy();
    const bool is_shown = scope_ == scope::all || policy.grants(reader_, troupe::grant_read, path);
    if (!is_shown && !policy.has_grant_below(reader_, troupe::grant_read, path)) continue;
    if (scope_ == scope::readable &&
        !(affords(1) && tree_.allows_object({}, path, troupe::permission_read, reader_)))
      continue;
    const auto folder = tree_.node(path);
    if (!folder || !affords(1 + static_cast<std::size_t>(folder->stat.num_children))) continue;
    const auto names = tree_.children(path);
    const bool has_claims = std::any_of(names.begin(), names.end(), [&](const std::string& name) {
      return parse_claim(rules_.how, name).has_value();
    });
    if (has_claims && !is_shown) continue;
    if (has_claims) return line{std::move(path), names.size(), false};
    bool has_permits = false;
    for (const auto& name : names) {
      auto inner = below(path, name);
      if (parse_lease(rules_.how, name))
        has_permits = true;
      else if (inner != first_)
        folders_.push_back(std::move(inner));
    }
    if (has_permits && is_shown) return line{std::move(path), names.size(), true};
  }
  return std::nullopt;
}

}  // namespace locks
