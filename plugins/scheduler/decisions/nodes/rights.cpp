#include "decisions/nodes/rights.hpp"

#include <string>
#include <utility>

#include <troupe/sdk/shared_limit.hpp>

namespace scheduler {
namespace {

/// Returns the folder whose ACL decides, and the permission.
std::pair<const char*, troupe::permission> acl_rule(right needed) {
  switch (needed) {
  case right::to_look:
    return {"jobs", troupe::permission_read};
  case right::to_control:
  case right::to_administer:
    return {"jobs", troupe::permission_write};
  case right::to_run_once:
    return {"once", troupe::permission_create};
  case right::to_work:
  case right::of_own_worker:
    break;
  }
  return {"workers", troupe::permission_create};
}

}  // namespace

troupe::required_grant demand_right(troupe::tree_view& tree, const layout& paths,
                                    const troupe::identities& who, right needed,
                                    const call_object& object) {
  const auto [folder, wanted] = acl_rule(needed);
  const auto acl_node = needed == right::of_own_worker ? "" : paths.folder(folder);
  const auto path = object.path(paths);
  const bool needs_admin = needed == right::to_administer;
  if (needs_admin) tree.require(path, {}, troupe::grant_admin, who);
  const bool sees_part = object.is_list && tree.policy().has_grant_below(who, wanted, path) &&
                         tree.allows_object({}, acl_node, wanted, who);
  if (!sees_part) tree.require(path, acl_node, wanted, who);
  if (object.folder == "jobs" && !object.name.empty() && tree.node(path))
    tree.require(path, path, wanted, who);
  return {path, needs_admin ? troupe::grant_admin : std::int32_t{wanted}};
}

bool may_read(troupe::tree_view& tree, const std::string& path, const troupe::identities& caller) {
  return tree.policy().grants(caller, troupe::permission_read, path) &&
         tree.allows_object({}, path, troupe::permission_read, caller);
}

bool has_share_of(troupe::decision_tree& tree, const layout& paths, const char* folder,
                  std::uint64_t limit, const troupe::identities& caller) {
  troupe::sdk::txn in{tree, paths.root(), {}, caller};
  const auto objects = in.mount() / folder;
  return troupe::sdk::has_share(in, {{}, limit, objects, objects});
}

}  // namespace scheduler
