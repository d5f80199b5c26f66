/// What the parts of a typed recipe need from its actor.
#pragma once

#include <functional>
#include <string>

#include <troupe/sdk/ports.hpp>
#include <troupe/sdk/txn.hpp>

namespace troupe::sdk::typed {

class decider {
public:
  using work = std::function<void(txn&)>;
  /// Gets `ok` after the changes are applied here. Not called if this server stops leading.
  using completion = std::function<void(error_code error, const std::string& why)>;

  /// Runs `what` as one transaction, without a caller. It may run on another thread, so it must own
  /// what it uses. What it writes to shared memory may be read in `then`.
  virtual void decide(std::string name, work what, completion then) = 0;
  [[nodiscard]] virtual timer start_timer(nanoseconds delay, std::function<void()> callback) = 0;

protected:
  ~decider() = default;
};

/// The pause before work that has failed is tried again.
inline constexpr milliseconds retry_pause{200};

}  // namespace troupe::sdk::typed
