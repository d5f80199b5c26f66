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
  const auto client = counted_client(message);
  const auto of_session = calls.attempts_of(counted_session(message, client));
  if (of_session >= max_calls_per_session_)
    return exceeded_limit{"too many calls of this session, or of this client without a session, "
                          "are waiting for an answer (max_calls_per_session); retry later",
                          max_calls_per_session_};
  const bool only_reserve_left = calls.attempts() >= max_calls_ - max_calls_ / 8;
  const bool is_page = message.interface_id == role::recipe::page_interface;
  // A client's calls without a session may come from many programs.
  if (only_reserve_left && (message.session || is_page) && of_session >= max_calls_in_reserve)
    return exceeded_limit{"this session has many unanswered calls, and the rest of max_calls is "
                          "kept for other sessions; retry later",
                          max_calls_};
  if (const auto free = max_calls_ - calls.attempts();
      free <= max_calls_ / 16 && calls.attempts_of_client(client) > free)
    return exceeded_limit{"this user or address has many unanswered calls, and the rest of "
                          "max_calls is kept for other clients; retry later",
                          max_calls_};
  if (is_page && !message.session && of_session >= max_open_pages)
    return exceeded_limit{
        "too many requests of this client for the recipe's pages are in progress; "
        "retry later",
        max_open_pages};
  return std::nullopt;
}

}  // namespace troupe::sdk::leader
