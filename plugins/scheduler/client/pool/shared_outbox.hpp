/// What the actors of a pool write from their own threads.
#pragma once

#include <map>
#include <mutex>
#include <string>
#include <utility>

#include "client/pool/conversions.hpp"
#include "client/worker/core/log_outbox.hpp"

namespace troupe::tasks::detail {

class shared_outbox {
public:
  /// Calls `action` with the `log_outbox`, under the mutex.
  auto locked(auto action) {
    const std::lock_guard lock{mutex_};
    return action(outbox_);
  }

  void set_progress(attempts::attempt_id id, std::string text) {
    const std::lock_guard lock{mutex_};
    progress_[id] = std::move(text);
  }

  /// Returns the newest progress of each attempt that has reported any since the last use.
  std::map<attempts::attempt_id, std::string> take_progress() {
    const std::lock_guard lock{mutex_};
    return std::exchange(progress_, {});
  }

private:
  std::mutex mutex_;
  attempts::log_outbox outbox_;
  std::map<attempts::attempt_id, std::string> progress_;
};

}  // namespace troupe::tasks::detail
