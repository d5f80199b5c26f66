#include "actors/gateway/http/api/api_context.hpp"

#include <algorithm>
#include <utility>

namespace troupe::http {
namespace {

/// Enough for the events of the largest transaction.
constexpr std::size_t max_cached_bytes = 16 << 20;

}  // namespace

api_context::api_context(api_settings configured, sdk::ports& ports, sdk::metrics& metrics)
    : settings(std::move(configured)), waiting(settings.max_waiting, ports, metrics),
      pacer(ports.timers),
      encodings(ports.timers, std::min(settings.max_held_bytes / 4, max_cached_bytes),
                metrics.counter("troupe_http_payloads_shared_total",
                                "Events and large responses that reused an earlier encoding.")),
      input(settings.max_held_bytes / 2),
      output(settings.max_held_bytes / 2,
             metrics.counter("troupe_http_slow_readers_closed_total",
                             "HTTP connections closed because unsent output exceeded its half of "
                             "max_held_bytes.")) {}

}  // namespace troupe::http
