/// Finds the watched sessions that have ended.
#pragma once

#include <string>

#include "runtime/sdk/typed/decider.hpp"

namespace troupe::sdk::typed {

/// Exists for one term as leader. It begins with a scan, for the ends that no leader has handled.
class session_watcher {
public:
  explicit session_watcher(decider& actor) : actor_(actor) { scan({}); }

  /// The ephemeral znode of the session `name` is gone.
  void ended(const std::string& name);

private:
  void scan(const std::string& after);
  void scan_later();

  decider& actor_;
  timer retry_;
};

}  // namespace troupe::sdk::typed
