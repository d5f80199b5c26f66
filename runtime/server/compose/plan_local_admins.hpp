/// Looks up the users in `node.local_admins`.
#pragma once

#include "runtime/server/compose/plan.hpp"

namespace troupe::compose {

/// Sets `plan::local_admins`, and warns of each name in the file that this machine lacks. It can
/// wait for a name server, so the serving thread must not call it.
void resolve_local_admins(plan& loaded, const config::deployment_file& file,
                          config::report& errors);

}  // namespace troupe::compose
