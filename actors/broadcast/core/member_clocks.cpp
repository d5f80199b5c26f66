#include "actors/broadcast/core/member_clocks.hpp"

#include <algorithm>
#include <vector>

namespace troupe::broadcast {

milliseconds leader_time_filter::correction(monotonic_time now, milliseconds ahead) {
  if (ahead >= milliseconds{0}) {
    behind_since_.reset();
    return ahead;
  }
  least_behind_ = behind_since_ ? std::max(least_behind_, ahead) : ahead;
  if (!behind_since_) behind_since_ = now;
  if (now - *behind_since_ < confirmation_time) return {};
  behind_since_.reset();
  return least_behind_;
}

milliseconds skew_table::of_quorum(const quorum_system& voters, monotonic_time now) {
  std::erase_if(entries_, [now](const auto& each) { return now - each.second.at > max_age; });
  milliseconds largest{0};
  for (const auto& candidate : entries_) {
    const auto skew = candidate.second.skew;
    if (std::chrono::abs(skew) <= std::chrono::abs(largest)) continue;
    std::vector<server_id> supporters;
    for (const auto& [server, known] : entries_) {
      if (skew > milliseconds{0} ? known.skew >= skew : known.skew <= skew)
        supporters.push_back(server);
    }
    if (voters.is_quorum(supporters)) largest = skew;
  }
  return largest;
}

}  // namespace troupe::broadcast
