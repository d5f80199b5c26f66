/// Fires a recipe's durable timers while its server leads.
#pragma once

#include <cstddef>
#include <memory>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include <troupe/sdk/log_budget.hpp>
#include <troupe/sdk/typed_recipe.hpp>

#include "runtime/sdk/quarantine/recipe_gate.hpp"
#include "runtime/sdk/typed/decider.hpp"
#include "runtime/sdk/typed/failed_timers.hpp"

namespace troupe::sdk::typed {

/// Each timer is one transaction, which removes the timer and runs its handler. While timers are
/// due, the driver doubles the number of transactions in flight, unless they write much. Exists for
/// one term as leader. A timer that the quarantine denies is *parked*: it stays in its place, and
/// the driver passes over it. So is a timer that has failed, until its next attempt.
class timer_driver {
public:
  timer_driver(decider& actor, std::shared_ptr<const recipe::handlers> handlers,
               std::shared_ptr<const quarantine::recipe_gate> gate);

  /// A timer was stored.
  void stored(std::string_view id);
  /// The quarantine may allow parked timers now.
  void reconsider_parked();
  /// A timer has fired, or was cancelled or dropped.
  void removed(std::string_view id) { failures_->remove(id); }
  void add_facts(std::vector<std::pair<std::string, std::string>>& facts) const;

private:
  /// What one transaction found.
  struct attempt {
    std::string id;  ///< Of the timer whose handler it started; empty if none was due.
    std::optional<wall_time> next;
    wall_time now;
    std::size_t writes = 0;
    std::string parked_through = {};  ///< The timers that it passed over end with this id.
    bool has_more = false;            ///< It has reached `max_parked_per_attempt`.
    std::string handler = {};         ///< Of the timer `id`.
  };

  static void fire_next(txn& in, const recipe::handlers& handlers,
                        const quarantine::recipe_gate& gate, const failed_timers& failures,
                        attempt& found);
  void poll();
  void rewind(std::string through);
  void finished(const attempt& found, error_code error, const std::string& why);
  void back_off(const attempt& failed, error_code error, const std::string& reason);
  void retry_at(monotonic_time time);
  void sleep(nanoseconds length);

  decider& actor_;
  std::shared_ptr<const recipe::handlers> handlers_;
  std::shared_ptr<const quarantine::recipe_gate> gate_;
  std::string parked_through_;  ///< All timers with ids up to this one are parked.
  bool rewound_ = false;        ///< `parked_through_` has moved back during the current poll.
  std::size_t width_ = 1;       ///< Transactions of the next poll.
  std::size_t in_flight_ = 0;   ///< Of the current poll.
  std::size_t writes_ = 0;      ///< Of those that have ended.
  bool failed_ = false;         ///< One of them has failed.
  /// When `sleeping_` ends. Unset during a poll and if no timer exists.
  std::optional<wall_time> next_due_;
  timer sleeping_;
  const std::shared_ptr<failed_timers> failures_ = std::make_shared<failed_timers>();
  std::optional<monotonic_time> next_retry_;  ///< When `retrying_` ends.
  timer retrying_;
  std::string last_failure_;
  bool has_faulty_handler_ = false;  ///< One has thrown or was missing since `failures_` was empty.
  log_budget failure_lines_{3, std::chrono::minutes{1}};
};

}  // namespace troupe::sdk::typed
