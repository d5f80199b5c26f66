/// The recipe calls of actors in this process: embedded clients, and requests for recipes' pages.
#pragma once

#include <troupe/roles/recipe.hpp>

#include "actors/gateway/rpc/router/call_router.hpp"

namespace troupe::rpc {

void start_embedded_call(call_router& router, role::recipe::invoke& message);
/// The call gets no answer. Its session keeps anything that a detached call has acquired.
void cancel_embedded_call(call_router& router, const role::recipe::cancel& message);
/// Unlike a call, a request for a page fails at once if there is no leader.
void request_page(call_router& router, const role::recipe::show& message);

}  // namespace troupe::rpc
