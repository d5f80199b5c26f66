/// A rule's `max_per_minute`, which pauses a loop and paces a backlog.
///
/// A rule catches up after a resume, a redrive or failed actions. It then waits for the next minute
/// at its limit. It pauses only if a minute's actions have not reduced its backlog, because new
/// events then arrive as fast as the limit allows.
#pragma once

#include <cstddef>
#include <cstdint>

#include "rule.hpp"

namespace triggers {

inline constexpr std::int64_t minute_ms = 60'000;

/// Returns the actions that the rule may still take in this minute. Without any, the rule is
/// either paused as a loop, or waits for `pacing_delay`. The rule must have pending events.
[[nodiscard]] std::size_t allowance(sdk::txn& txn, const settings& options, rule& limited);
/// Returns the time until a rule that catches up may act again, or zero.
[[nodiscard]] troupe::milliseconds pacing_delay(const sdk::txn& txn, const rule& of);

/// The events that are pending now become the backlog.
void begin_catch_up(sdk::txn& txn, rule& behind);
/// Call this for a successful action, before its event and the rule's last error go.
void count_action(sdk::txn& txn, rule& acted);

}  // namespace triggers
