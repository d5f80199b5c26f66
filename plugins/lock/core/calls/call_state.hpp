/// The states of a call for locks or permits on the leader, and the transitions between them.
#pragma once

#include <cstdint>
#include <optional>

namespace locks {

enum class call_state : std::uint8_t {
  idle,         ///< The call has no known claim and no decision in flight.
  claiming,     ///< A decision is creating the call's claims, or finding earlier ones.
  queued,       ///< The call has a claim on each of its locks, and waits for its turn.
  leaving,      ///< The wait is over, but another call of the party has a decision in flight.
  withdrawing,  ///< A decision is removing the claims, unless they all hold by then.
  aborting,     ///< Like `leaving`, but the claims can no longer become a grant.
  discarding,   ///< Decisions are removing the claims, even if they hold.
  granted,      ///< Final: each attempt has received the grant.
  closed,       ///< Final: the call has no attempts. A retry finds any remaining claims.
};

enum class call_event : std::uint8_t {
  attempt_pending,   ///< An attempt waits for an answer.
  no_attempts,       ///< All attempts were answered or forgotten.
  claims_found,      ///< The claiming decision has committed.
  all_held,          ///< Every claim holds its lock.
  permits_changed,   ///< The call is the first in a semaphore's queue, and permits may be free.
  wait_ended,        ///< An attempt has timed out, or the call is the victim of a deadlock.
  aborted,           ///< All attempts were cancelled, a claim is lost, or claiming has failed.
  removal_started,   ///< The tracker has submitted the decisions that remove the claims.
  claims_removed,    ///< No claim remains that only this call uses.
  claims_kept,       ///< The removal was throttled, or found that the wait must go on.
  removal_failed,    ///< The removal has failed for the first time.
  removal_given_up,  ///< The removal has failed again, although each decision had one claim.
};

/// Returns nothing if `event` cannot happen in `state`.
[[nodiscard]] std::optional<call_state> next_state(call_state state, call_event event) noexcept;

/// In these states, attempts join and end, but only the decision's outcome changes the state.
[[nodiscard]] constexpr bool has_decision_in_flight(call_state state) noexcept {
  return state == call_state::claiming || state == call_state::withdrawing ||
         state == call_state::discarding;
}

}  // namespace locks
