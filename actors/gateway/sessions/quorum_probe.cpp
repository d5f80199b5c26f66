#include "actors/gateway/sessions/quorum_probe.hpp"

#include <cstdint>
#include <limits>

namespace troupe::gateways {
namespace {

constexpr milliseconds probe_interval{50};
/// Gateways count their own tokens upwards, and never reach this one.
constexpr auto probe_token = std::numeric_limits<std::uint64_t>::max();

}  // namespace

void quorum_probe::start(const role::broadcast::actor& broadcast,
                         const role::broadcast::asker& gateway) {
  timer_ = timers_.after(probe_interval, [this, broadcast, gateway] {
    broadcast.send(role::broadcast::inspect{gateway, probe_token});
    start(broadcast, gateway);
  });
}

bool quorum_probe::found_no_quorum(const role::broadcast::inspection& answer) noexcept {
  return answer.token == probe_token && answer.lacks_quorum;
}

}  // namespace troupe::gateways
