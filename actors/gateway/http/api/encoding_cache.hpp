/// Encodes a payload once for all of its receivers.
#pragma once

#include <cstddef>
#include <cstdint>
#include <deque>
#include <functional>
#include <memory>
#include <string>
#include <string_view>
#include <unordered_map>

#include <troupe/base/blob.hpp>
#include <troupe/sdk/metrics.hpp>
#include <troupe/sdk/ports.hpp>

namespace troupe::http {

/// The body of a response, or one event of a watch.
struct payload {
  std::string text;
  std::string context = {};  ///< With `source`, it determines `text`. Empty unless cached.
  blob source = {};
  bool reused = false;        ///< The cache has returned it more than once.
  std::size_t receivers = 0;  ///< The number of references from output queues.

  [[nodiscard]] std::size_t memory() const noexcept {
    return sizeof(payload) + text.size() + context.size() + source.size();
  }
};
using shared_payload = std::shared_ptr<payload>;

/// Finds payloads by their content, so a caller only gets what it could have encoded itself. The
/// cache must outlive its payloads.
class encoding_cache {
public:
  /// About `max_recent_bytes` of payloads stay for up to a second, even without a receiver.
  encoding_cache(sdk::timers& timers, std::size_t max_recent_bytes, sdk::counter reuses);
  encoding_cache(const encoding_cache&) = delete;
  encoding_cache& operator=(const encoding_cache&) = delete;

  /// Calls `encode` unless a payload has this `context` and `source`. `encode` may throw.
  shared_payload get(std::string_view context, const blob& source,
                     const std::function<std::string()>& encode);

private:
  shared_payload reuse(shared_payload known);
  void retain(const shared_payload& made);

  sdk::timers& timers_;
  const std::size_t max_recent_bytes_;
  const sdk::counter reuses_;
  /// The live payloads, by the hash of context and source. It outlives `recent_`.
  std::unordered_map<std::uint64_t, std::weak_ptr<payload>> index_;
  std::weak_ptr<payload> last_reused_;  ///< Saves hashing one blob for each of its receivers.
  std::deque<shared_payload> recent_;   ///< The oldest is first.
  std::size_t recent_bytes_ = 0;        ///< The memory of `recent_`.
  sdk::timer expiry_;                   ///< Set unless `recent_` is empty.
};

}  // namespace troupe::http
