#include <troupe/sdk/outages.hpp>

#include <algorithm>

namespace troupe::sdk {

milliseconds outages::extension(milliseconds length, milliseconds age, milliseconds used) const {
  constexpr milliseconds zero{0};
  // From here on, the lease had used `used` of its length `age` ago.
  bool has_outage = restarted_ago && *restarted_ago < age;
  bool may_restart = used == zero && !has_outage;
  if (has_outage) {
    age = *restarted_ago;
    used = zero;
  }
  for (const auto& next : pauses) {
    if (next.ended_ago >= age || next.length < length / 8) continue;
    const auto served = std::max(age - next.ended_ago - next.length + min_pause, zero);
    used = may_restart ? zero : used + served;
    age = next.ended_ago;
    has_outage = true;
    may_restart = false;
  }
  return has_outage ? std::max(length - used - age, zero) : zero;
}

}  // namespace troupe::sdk
