/// Fires a recipe's durable timers while its server leads.
#pragma once

#include <cstddef>
#include <memory>
#include <optional>
#include <string>

#include <troupe/sdk/typed_recipe.hpp>

#include "runtime/sdk/quarantine/recipe_gate.hpp"
#include "runtime/sdk/typed/decider.hpp"

namespace troupe::sdk::typed {

/// Each timer is one transaction, which removes the timer and runs its handler. While timers are
/// due, the driver doubles the number of transactions in flight, unless they write much. Exists for
/// one term as leader. A timer that the quarantine denies is *parked*: it stays in its place, and
/// the driver passes over it.
class timer_driver {
public:
  timer_driver(decider& actor, std::shared_ptr<const recipe::handlers> handlers,
               std::shared_ptr<const quarantine::recipe_gate> gate);

  /// A timer was stored.
  void stored(std::string_view id);
  /// The quarantine may allow parked timers now.
  void reconsider_parked();

private:
  /// What one transaction found.
  struct attempt {
    std::string id;  ///< Of the timer whose handler it started; empty if none was due.
    std::optional<wall_time> next;
    wall_time now;
    std::size_t writes = 0;
    std::string parked_through = {};  ///< The timers that it passed over end with this id.
    bool has_more = false;            ///< It has reached `max_parked_per_attempt`.
  };

  static void fire_next(txn& in, const recipe::handlers& handlers,
                        const quarantine::recipe_gate& gate, attempt& found);
  void poll();
  void rewind(std::string through);
  void finished(const attempt& found, error_code error, const std::string& why);
  void postpone(const attempt& failed, const std::string& why);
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
};

}  // namespace troupe::sdk::typed
