#include "actors/gateway/rpc/router/core/call_progress.hpp"

#include <cstddef>

#include <troupe/base/check.hpp>

namespace troupe::rpc {

std::optional<call_state> next_state(call_state state, call_event event) noexcept {
  using enum call_state;
  // clang-format off
  static constexpr std::optional<call_state> transitions[7][7] = {
      //               run    forward    host    hold  interrupt  cancel     end
      /* unsent    */ {local, forwarded, hosted, {},   {},        ended,     ended},
      /* local     */ {{},    {},        {},     {},   retrying,  local,     ended},
      /* forwarded */ {{},    {},        {},     held, retrying,  forwarded, ended},
      /* held      */ {{},    {},        {},     {},   retrying,  held,      ended},
      /* retrying  */ {local, forwarded, {},     {},   {},        retrying,  ended},
      /* hosted    */ {{},    {},        {},     {},   {},        hosted,    ended},
      /* ended     */ {{},    {},        {},     {},   {},        {},        {}}};
  // clang-format on
  return transitions[static_cast<std::size_t>(state)][static_cast<std::size_t>(event)];
}

void call_progress::apply(call_event event) {
  const auto next = next_state(state_, event);
  TROUPE_CHECK(next.has_value(), "the table of transitions allows the event in the call's state");
  state_ = *next;
  if (event == call_event::cancel) is_cancelled_ = true;
  if (event == call_event::interrupt) is_in_doubt_ = true;
  if (event == call_event::forward) ++attempt_;
}

}  // namespace troupe::rpc
