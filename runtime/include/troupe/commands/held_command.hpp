/// A command that runs while a lock is held.
#pragma once

#include <string>
#include <utility>
#include <vector>

namespace troupe::cli {

/// What became of the command.
struct held_outcome {
  int code = 0;       ///< its exit code, or 128 and the number of the signal that ended it
  bool lost = false;  ///< `lost` became readable, and the command was ended for that
};

/// Runs `words` with the caller's environment and `added` variables. SIGHUP, SIGINT, SIGQUIT and
/// SIGTERM to this process are handed on to the command, which decides. When the descriptor `lost`
/// becomes readable, or the command ends after a signal, it and all its descendants are asked to
/// end (SIGTERM) and killed after `grace_ms`; then this returns only when they are gone. A command
/// that cannot be run is said on the standard error, and has the code 127 or 126.
/// After the command's normal exit, this waits for its descendants, except for those that have
/// started a session of their own.
/// @throws std::system_error if no process can be made.
held_outcome run_held(const std::vector<std::string>& words,
                      const std::vector<std::pair<std::string, std::string>>& added, int lost,
                      int grace_ms);

}  // namespace troupe::cli
