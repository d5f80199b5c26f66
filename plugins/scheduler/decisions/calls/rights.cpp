#include "decisions/calls/rights.hpp"

#include <string>

namespace scheduler {

void demand_right(troupe::tree_view& tree, const layout& paths, const troupe::identities& who,
                  right needed) {
  const auto at = [&](const char* folder, troupe::permission wanted, const char* name) {
    const auto path = paths.folder(folder);
    if (tree.allows(path, wanted, who)) return;
    throw troupe::decision_refused(troupe::error_code::no_auth,
                                   "this call needs the permission " + std::string{name} + " at " +
                                       path + ": see its access control list");
  };
  switch (needed) {
  case right::of_own_worker:
    return;
  case right::to_look:
    return at("jobs", troupe::permission_read, "READ");
  case right::to_control:
    return at("jobs", troupe::permission_write, "WRITE");
  case right::to_work:
    return at("workers", troupe::permission_create, "CREATE");
  case right::to_run_once:
    return at("once", troupe::permission_create, "CREATE");
  }
}

}  // namespace scheduler
