#include "core/cron/firing.hpp"

#include <algorithm>

namespace scheduler {

namespace {

/// What of the missed instants in (last, until] is made up for.
std::vector<instant> made_up(const schedule& when, instant last, instant until, instant now,
                             const misfire_rules& rules) {
  if (rules.start_deadline > 0) last = std::max(last, now - rules.start_deadline - 1);
  if (last >= until) return {};
  switch (rules.policy) {
  case misfire_policy::fire_once:
    return newest_within(when, last, until, 1);
  case misfire_policy::fire_all:
    return newest_within(when, last, until, rules.most_missed);
  case misfire_policy::skip:
    break;
  }
  return {};
}

}  // namespace

due_instants due_within(const schedule& when, instant last, instant now, const misfire_rules& rules,
                        std::size_t most, instant missed_until) {
  due_instants result;
  const auto patience =
      rules.start_deadline > 0 ? std::min(rules.tolerance, rules.start_deadline) : rules.tolerance;
  // Up to here they are missed, afterwards they are in time.
  const auto border = std::max({last, now - patience - 1, std::min(missed_until, now)});
  if (const auto newest = last_within(when, last, border)) {
    result.newest = newest;
    result.fire = made_up(when, last, border, now, rules);
    // What is made up for are the newest ones.
    const auto until = result.fire.empty() ? border : result.fire.front() - 1;
    if (const auto dropped = last_within(when, last, until)) {
      result.dropped = {oldest_within(when, last, until, 1).front(), *dropped};
    }
  }
  const auto in_time = oldest_within(when, border, now, most);
  if (!in_time.empty()) {
    result.newest = in_time.back();
    result.fire.insert(result.fire.end(), in_time.begin(), in_time.end());
  }
  return result;
}

}  // namespace scheduler
