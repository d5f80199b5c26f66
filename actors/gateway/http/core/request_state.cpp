#include "actors/gateway/http/core/request_state.hpp"

namespace troupe::http {

bool may_follow(request_state from, request_state to) noexcept {
  using enum request_state;
  if (to == aborted) return true;
  if (to == finishing) return !is_final(from);
  const bool dispatches = to == awaiting_mounts || to == awaiting_host || to == pacing_output;
  const bool routes = dispatches || to == receiving || to == awaiting_page ||
                      to == awaiting_overview || to == awaiting_backup;
  const bool streams = to == pacing_output || to == writing;
  switch (from) {
  case accepted:
    return routes || to == syncing;
  case syncing:
    return routes;
  case receiving:
    return dispatches || is_incomplete(to);
  case awaiting_room:
    return dispatches || to == receiving || to == pacing_body;
  case pacing_body:
    return dispatches;
  case awaiting_mounts:
    return to == awaiting_host;
  case awaiting_host:
    return streams || to == awaiting_page;
  case awaiting_page:
    return to == awaiting_overview;
  case awaiting_backup:
    return to == awaiting_output;
  case awaiting_output:
    return streams;
  case pacing_output:
    return to == writing;
  case writing:
    return streams || to == awaiting_output;
  case awaiting_overview:
  case finishing:
  case aborted:
    break;
  }
  return false;
}

}  // namespace troupe::http
