#include "runtime/sdk/leader/call_admission.hpp"

namespace troupe::sdk::leader {
namespace {

/// Each page may read as much of the tree as a decision, and any client of a port can request one.
constexpr std::size_t max_open_pages = 4;
/// The last eighth of `max_calls` is kept for sessions with fewer unanswered calls than this.
constexpr std::size_t max_calls_in_reserve = 8;

}  // namespace

call_admission::call_admission(const option_values& options)
    : max_calls_(static_cast<std::size_t>(options.integer("max_calls"))),
      max_calls_per_session_(static_cast<std::size_t>(options.integer("max_calls_per_session"))) {}

std::optional<call_admission::exceeded_limit>
call_admission::check(const call_table& calls, const role::recipe::call& message) const {
  if (calls.attempts() >= max_calls_)
    return exceeded_limit{"too many calls are waiting for an answer (max_calls); retry later",
                          max_calls_};
  const auto session = counted_session(message);
  const auto of_session = calls.attempts_of(session);
  if (of_session >= max_calls_per_session_)
    return exceeded_limit{"too many calls of this session, or without a session, are waiting for "
                          "an answer (max_calls_per_session); retry later",
                          max_calls_per_session_};
  const bool only_reserve_left = calls.attempts() >= max_calls_ - max_calls_ / 8;
  // Calls without a session come from many clients, and the HTTP gateway bounds each client's.
  if (only_reserve_left && session != all_sessionless && of_session >= max_calls_in_reserve)
    return exceeded_limit{"this session has many unanswered calls, and the rest of max_calls is "
                          "kept for other sessions; retry later",
                          max_calls_};
  if (session == session_id{} && of_session >= max_open_pages)
    return exceeded_limit{"too many requests for the recipe's pages are in progress; retry later",
                          max_open_pages};
  return std::nullopt;
}

}  // namespace troupe::sdk::leader
