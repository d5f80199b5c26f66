#include "core/folders.hpp"

#include <algorithm>

#include <troupe/base/text.hpp>
#include <troupe/base/znode_path.hpp>

namespace locks {

bool is_in_use(troupe::tree_view& tree, const mount_rules& rules, std::string_view path) {
  if (!is_below(rules, path)) return false;  // the mount is no lock
  const auto node = tree.node(path);
  if (!node) return false;
  // A sample is enough, because the children of a lock are all claims.
  const bool is_large = node->stat.num_children > most_children_looked_at;
  const auto names = is_large ? tree.sample_children(path) : tree.children(path);
  if (std::any_of(names.begin(), names.end(),
                  [&](const std::string& one) { return parse_claim(rules.how, one).has_value(); }))
    return true;
  // A lock may have the name of a permit, too.
  const auto permit = std::find_if(names.begin(), names.end(), [&](const std::string& one) {
    return parse_lease(rules.how, one).has_value();
  });
  return permit != names.end() &&
         tree.node(below(path, *permit))->kind == troupe::node_kind::ephemeral;
}

std::optional<refusal> site_check::cannot_use(std::string_view path) {
  auto there = path;
  while (there != "/" && !tree_.node(there)) {
    if (parse_claim(rules_.how, troupe::base_name(there)))
      return refusal{
          refusal_kind::bad_path,
          troupe::formatted("{} is named like a lock's holder or waiter: use another path", there)};
    there = troupe::parent_path(there);
    if (passed_.contains(there)) return std::nullopt;
  }
  tree_.require(object_.empty() ? path : object_, there, troupe::permission_create, rights_);
  if (there == path) return std::nullopt;
  if (is_in_use(tree_, rules_, there))
    return refusal{
        refusal_kind::bad_path,
        troupe::formatted(
            "{} would be below {}, which is in use as a lock or semaphore: use another path", path,
            there)};
  passed_.emplace(there);
  return std::nullopt;
}

void remove(troupe::decision_tree& tree, const std::string& path) {
  const auto error = tree.remove(path, troupe::any_version);
  if (error != troupe::error_code::ok)
    throw troupe::decision_refused(
        error,
        troupe::formatted(
            "{} cannot be deleted: {}; delete its child znodes, or report a bug if it has none",
            path, to_string(error)));
}

}  // namespace locks
