#include "core/calls/call_state.hpp"

namespace locks {

std::optional<call_state> next_state(call_state state, call_event event) noexcept {
  using enum call_state;
  using enum call_event;
  struct transition {
    call_state from;
    call_event on;
    call_state to;
  };
  // clang-format off
  static constexpr transition table[] = {
      {idle,        attempt_pending,  claiming},
      {idle,        no_attempts,      closed},

      {claiming,    claims_found,     queued},
      {claiming,    aborted,          aborting},

      {queued,      all_held,         granted},
      {queued,      permits_changed,  claiming},
      {queued,      wait_ended,       leaving},
      {queued,      aborted,          aborting},
      {queued,      no_attempts,      closed},

      {leaving,     removal_started,  withdrawing},
      {leaving,     claims_removed,   idle},
      {leaving,     aborted,          aborting},

      {withdrawing, claims_removed,   idle},
      {withdrawing, claims_kept,      queued},
      {withdrawing, removal_failed,   aborting},

      {aborting,    removal_started,  discarding},
      {aborting,    claims_removed,   idle},

      {discarding,  claims_removed,   idle},
      {discarding,  claims_kept,      aborting},
      {discarding,  removal_failed,   aborting},
      {discarding,  removal_given_up, idle},
  };
  // clang-format on
  for (const auto& row : table)
    if (row.from == state && row.on == event) return row.to;
  return std::nullopt;
}

}  // namespace locks
