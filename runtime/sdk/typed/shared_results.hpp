/// Lets calls with equal results share one copy.
#pragma once

#include <algorithm>
#include <array>
#include <chrono>

#include <troupe/base/blob.hpp>
#include <troupe/sdk/pacer.hpp>

#include "runtime/sdk/typed/decider.hpp"

namespace troupe::sdk::typed {

/// Keeps the latest large results for up to a second.
class shared_results {
public:
  explicit shared_results(decider& actor) : actor_(actor) {}

  /// Returns an earlier blob with the same bytes, or else `results`.
  blob share(const blob& results) {
    if (results.size() < large_payload_bytes) return results;
    auto found = std::ranges::find(recent_, results);
    if (found == recent_.end()) *--found = results;
    std::rotate(recent_.begin(), found, found + 1);
    if (!expiry_) expiry_ = actor_.start_timer(std::chrono::seconds{1}, [this] { clear(); });
    return recent_.front();
  }

  void clear() {
    recent_.fill({});
    expiry_.reset();
  }

private:
  decider& actor_;
  std::array<blob, 4> recent_;  ///< The most recently used is first.
  timer expiry_;                ///< Set while `recent_` holds a result.
};

}  // namespace troupe::sdk::typed
