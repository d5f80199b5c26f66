/// Fires a recipe's durable timers while its server leads.
#pragma once

#include <cstddef>
#include <memory>
#include <optional>
#include <string>

#include <troupe/sdk/typed_recipe.hpp>

#include "runtime/sdk/typed/decider.hpp"

namespace troupe::sdk::typed {

/// Each timer is one transaction, which removes the timer and runs its handler. While timers are
/// due, the driver doubles the number of transactions in flight, unless they write much. Exists for
/// one term as leader.
class timer_driver {
public:
  timer_driver(decider& actor, std::shared_ptr<const recipe::handlers> handlers, std::string mount);

  /// A timer was stored.
  void stored(wall_time due);

private:
  /// What one transaction found.
  struct attempt {
    std::string id;  ///< Of the timer whose handler it started; empty if none was due.
    std::optional<wall_time> next;
    wall_time now;
    std::size_t writes = 0;
  };

  void poll();
  void finished(const attempt& found, error_code error, const std::string& why);
  void postpone(const std::string& id, const std::string& why);
  void sleep(nanoseconds length);

  decider& actor_;
  std::shared_ptr<const recipe::handlers> handlers_;
  std::string mount_;
  std::size_t width_ = 1;      ///< Transactions of the next poll.
  std::size_t in_flight_ = 0;  ///< Of the current poll.
  std::size_t writes_ = 0;     ///< Of those that have ended.
  bool failed_ = false;        ///< One of them has failed.
  /// When `sleeping_` ends. Unset during a poll and if no timer exists.
  std::optional<wall_time> next_due_;
  timer sleeping_;
};

}  // namespace troupe::sdk::typed
