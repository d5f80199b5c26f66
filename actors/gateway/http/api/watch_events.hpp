/// The changes of a watch as server-sent events.
#pragma once

#include <vector>

#include "actors/gateway/http/api/encoding_cache.hpp"
#include "actors/gateway/http/api/message.hpp"

namespace troupe::http {

/// Returns at least one event for `changes` of the watch that `plan` describes.
std::vector<shared_payload> change_events(const role::api::changes& changes, const api_plan& plan,
                                          encoding_cache& cache);

}  // namespace troupe::http
