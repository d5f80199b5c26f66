#include "actors/broadcast/core/member_clocks.hpp"

#include <algorithm>
#include <utility>
#include <vector>

namespace troupe::broadcast {

milliseconds leader_time_filter::correction(monotonic_time now, milliseconds ahead,
                                            nanoseconds round_trip) {
  if (round_trip > max_prompt_) {
    behind_since_.reset();
    return std::clamp(milliseconds{0}, ahead, ahead + std::chrono::ceil<milliseconds>(round_trip));
  }
  if (std::exchange(has_new_leader_, false) || ahead >= milliseconds{0}) {
    behind_since_.reset();
    return ahead;
  }
  least_behind_ = behind_since_ ? std::max(least_behind_, ahead) : ahead;
  if (!behind_since_) behind_since_ = now;
  if (now - *behind_since_ < confirmation_time) return {};
  behind_since_.reset();
  return least_behind_;
}

std::optional<milliseconds> skew_table::largest(const quorum_system& voters, monotonic_time now,
                                                int sign) {
  std::erase_if(entries_, [now](const auto& each) { return now - each.second.at > max_age; });
  std::optional<milliseconds> found;
  for (const auto& candidate : entries_) {
    const auto skew = sign * candidate.second.skew;
    if (found && skew <= *found) continue;
    std::vector<server_id> supporters;
    for (const auto& [server, known] : entries_) {
      if (sign * known.skew >= skew) supporters.push_back(server);
    }
    if (voters.is_quorum(supporters)) found = skew;
  }
  return found;
}

milliseconds skew_table::of_quorum(const quorum_system& voters, monotonic_time now) {
  for (const int sign : {1, -1}) {
    const auto skew = largest(voters, now, sign).value_or(milliseconds{0});
    if (skew > milliseconds{0}) return sign * skew;
  }
  return {};
}

milliseconds skew_table::reached_by_quorum(const quorum_system& voters, monotonic_time now) {
  return largest(voters, now, 1).value_or(milliseconds{0});
}

}  // namespace troupe::broadcast
