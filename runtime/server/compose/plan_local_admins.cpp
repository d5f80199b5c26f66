#include "runtime/server/compose/plan_local_admins.hpp"

#include <algorithm>

#include <troupe/sdk/sockets.hpp>

#include "runtime/server/compose/findings.hpp"

namespace troupe::compose {

void resolve_local_admins(plan& loaded, const config::deployment_file& file,
                          config::report& errors) {
  findings found{file, errors, loaded.warnings};
  for (const auto& user : file.local_admins) {
    if (const auto id = sdk::user_id_of(user.text)) {
      loaded.local_admins.push_back(*id);
    } else if (user.text != config::backup_user) {
      found.warn_at(user.where, "node",
                    "node.local_admins: this machine has no user " + config::quoted(user.text),
                    "correct the name, or write the user's id");
    }
  }
  std::ranges::sort(loaded.local_admins);
}

}  // namespace troupe::compose
