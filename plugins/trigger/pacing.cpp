#include "pacing.hpp"

#include <cstdlib>
#include <limits>
#include <string>

#include <troupe/base/text.hpp>

namespace triggers {
namespace {

/// An earlier release may have stored the time of a clock that was ahead.
bool has_minute_ended(const sdk::txn& txn, const rule& of) {
  return std::abs(txn.elapsed().ms - of.minute_start_ms) >= minute_ms;
}

std::uint32_t count_pending(sdk::txn& txn, const rule& of) {
  return static_cast<std::uint32_t>(txn.child_count(pending_events(txn, of)));
}

/// Whether an event has been pending since the rule's last minute.
bool has_leftover(sdk::txn& txn, const rule& of) {
  const auto pending = pending_events(txn, of);
  const auto ids = txn.children(pending, 1);
  if (ids.empty()) return false;
  const auto oldest = txn.find(pending / ids.front()).value().stat;
  return txn.elapsed_at(oldest.czxid, {oldest.ctime_ms}).ms < of.minute_start_ms + minute_ms;
}

void renew_minute(sdk::txn& txn, rule& of) {
  if (!has_minute_ended(txn, of)) return;
  of.backlog = of.backlog != 0 && has_leftover(txn, of) ? count_pending(txn, of) : 0;
  of.minute_start_ms = txn.elapsed().ms;
  of.actions_in_minute = 0;
}

}  // namespace

std::size_t allowance(sdk::txn& txn, const settings& options, rule& limited) {
  if (limited.max_per_minute == 0) return std::numeric_limits<std::size_t>::max();
  renew_minute(txn, limited);
  if (limited.actions_in_minute < limited.max_per_minute)
    return limited.max_per_minute - limited.actions_in_minute;
  if (count_pending(txn, limited) < limited.backlog) return 0;
  pause_for(txn, limited,
            troupe::formatted("{} ({}) actions, which looks like a loop; remove its cause or raise "
                              "the limit, then resume the rule",
                              paused_as_loop, limited.max_per_minute));
  txn.count(options.loops);
  return 0;
}

troupe::milliseconds pacing_delay(const sdk::txn& txn, const rule& of) {
  if (!of.paused.empty() || of.backlog == 0 || of.max_per_minute == 0 ||
      of.actions_in_minute < of.max_per_minute || has_minute_ended(txn, of))
    return {};
  return troupe::milliseconds{of.minute_start_ms + minute_ms - txn.elapsed().ms};
}

void begin_catch_up(sdk::txn& txn, rule& behind) {
  const auto pending = count_pending(txn, behind);
  if (behind.max_per_minute == 0 || pending == 0) return;
  renew_minute(txn, behind);
  behind.backlog = pending + behind.actions_in_minute;
}

void count_action(sdk::txn& txn, rule& acted) {
  // A loop must not escape through brief failures, so only the first one of a minute counts.
  const bool is_outage = acted.backlog == 0 || acted.actions_in_minute == 0 || acted.attempts > 1;
  if (!acted.last_error.empty() && is_outage) begin_catch_up(txn, acted);
  ++acted.actions_in_minute;
}

}  // namespace triggers
