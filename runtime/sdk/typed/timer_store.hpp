/// Durable timers: znodes below `.sdk/timers` whose names sort by due time
/// (docs/internals/formats.md). Due times are elapsed time.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

#include <troupe/sdk/txn.hpp>

namespace troupe::sdk::typed {

struct timer_work {
  std::string handler;
  std::string key;
};

struct stored_timer {
  std::string id;
  wall_time due;
  timer_work work;
};

/// Returns the timer's id. `ordinal` tells the timers of one transaction apart.
std::string store_timer(txn& in, const timer_work& work, wall_time due, std::uint32_t ordinal);
bool remove_timer(txn& in, std::string_view id);
/// Returns the timer that is due first among those whose ids sort behind `after`.
std::optional<stored_timer> first_timer(txn& in, std::string_view after);
/// The due time in a timer's id.
wall_time due_time_of(std::string_view id);

}  // namespace troupe::sdk::typed
