/// The table of `troupe locks`.
#pragma once

#include <string>

#include <troupe/commands/workplace.hpp>

namespace troupe::cli {

/// Prints the locks and semaphores in use, and returns the exit code.
/// @param name a name below the mount or a full path; empty for all locks.
/// @param mount the value of `--mount`. If both are empty, the table covers all lock mounts.
int list_locks(workplace& at, const std::string& name, const std::string& mount);

/// A mistyped name looks like a free lock, so this notice names the nearest lock in use.
/// If `may_be_polled`, a script gets it only if there is such a lock.
void report_free_lock(workplace& at, const std::string& mount, const std::string& path,
                      bool may_be_polled = false);

}  // namespace troupe::cli
