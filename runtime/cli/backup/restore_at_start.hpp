/// Maps the options `supersede`, `leave_ensemble` and `min_epoch` of a single server to a restore.
#pragma once

namespace troupe::compose {
struct plan;
}

namespace troupe::cli::backup {

/// Restores the data directory from itself, if those options ask for it. After a failure, which it
/// logs, the start goes on: storage can repair more, and `broadcast.local` still raises the epoch.
void restore_at_start(const compose::plan& deployment);

}  // namespace troupe::cli::backup
