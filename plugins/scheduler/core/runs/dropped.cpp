#include "core/runs/dropped.hpp"

#include <algorithm>
#include <utility>

#include <troupe/base/text.hpp>

#include "core/znodes/layout.hpp"

namespace scheduler {

namespace {

bool continues_series(const dropped_range& series, const dropped_range& more) {
  constexpr duration max_gap = 3'600'000;
  if (!series.run.empty() || !more.run.empty()) return false;
  if (more.no_room) return series.no_room;
  if (!more.repeated) return !more.active.empty() && series.why == more.why;
  return series.repeated && more.first > series.last && more.first - series.last <= max_gap;
}

/// Removes one range. Those of a restore prevent repeated runs, so they are merged instead, once
/// they fill half of the record.
void shorten_dropped(std::vector<dropped_range>& ranges) {
  if (std::cmp_less_equal(std::ranges::count(ranges, true, &dropped_range::restored),
                          most_ranges / 2)) {
    ranges.erase(std::ranges::find(ranges, false, &dropped_range::restored));
    return;
  }
  const auto gap = [](auto one, auto other) {
    return std::max(one->first, other->first) - std::min(one->last, other->last);
  };
  auto older = ranges.end(), newer = ranges.end();
  for (auto one = ranges.begin(); one != ranges.end(); ++one) {
    for (auto other = one + 1; one->restored && other != ranges.end(); ++other) {
      if (!other->restored || (older != newer && gap(one, other) >= gap(older, newer))) continue;
      older = one;
      newer = other;
    }
  }
  newer->first = std::min(newer->first, older->first);
  newer->last = std::max(newer->last, older->last);
  newer->dismissed = newer->dismissed && older->dismissed;
  ranges.erase(older);
}

}  // namespace

drop_reason reason_of(const misfire_rules& rules, instant last, instant now) noexcept {
  if (rules.start_deadline > 0 && last < now - rules.start_deadline) return drop_reason::too_late;
  switch (rules.policy) {
  case misfire_policy::fire_once:
    return drop_reason::missed_but_newest;
  case misfire_policy::fire_all:
    return drop_reason::missed_but_some;
  case misfire_policy::skip:
    break;
  }
  return drop_reason::missed;
}

drop_reason reason_of(overlap_policy policy) noexcept {
  if (policy == overlap_policy::allow) return drop_reason::most_active;
  return policy == overlap_policy::queue ? drop_reason::queue_full : drop_reason::forbidden;
}

bool remember(dropped_record& record, dropped_range more) {
  auto& ranges = record.ranges;
  if (!ranges.empty() && continues_series(ranges.back(), more)) {
    more.first = std::min(more.first, ranges.back().first);
    ranges.back() = std::move(more);
    return false;
  }
  ranges.push_back(std::move(more));
  if (ranges.size() > most_ranges) shorten_dropped(ranges);
  return true;
}

std::string why_dropped(const dropped_range& what) {
  if (what.dismissed) return "it was held after a restore, and then dismissed";
  if (what.restored)
    return "it may have run in the lost interval of a restore, and is too old to be held (misfire)";
  if (what.repeated) {
    return "the clock stepped back, and this fire time already has a run from before that step";
  }
  if (what.no_room) {
    return "its run did not fit the free space (max_mount_bytes, max_bytes of tree.znode, shards)";
  }
  if (!what.run.empty() && what.why == drop_reason::queue_full)
    return "too many followed runs were waiting for this job already, or the tree had no room "
           "(backlog, overlap, max_active)";
  const auto missed =
      what.step_seconds > 0
          ? troupe::formatted("the clock stepped forward by {} s, to {}, and ", what.step_seconds,
                              run_of(what.noticed))
          : troupe::formatted("it was noticed only at {}, for example because there was no leader, "
                              "the job was paused or its quota was full, and ",
                              run_of(what.noticed));
  const auto active = troupe::formatted("another run was active, most recently {}, ", what.active);
  switch (what.why) {
  case drop_reason::missed_but_newest:
    return missed + "only the newest missed fire time starts a run (misfire: fire_once)";
  case drop_reason::missed_but_some:
    return missed + "only the newest missed fire times start runs (misfire: fire_all, max_missed)";
  case drop_reason::missed:
    return missed + "missed fire times start no run (misfire: skip)";
  case drop_reason::too_late:
    if (what.waited) {
      return troupe::formatted("it waited for other runs to end, and was still queued at {}, which "
                               "is past its start deadline (overlap: queue, start_deadline)",
                               run_of(what.noticed));
    }
    return missed + "its start deadline had passed (start_deadline)";
  case drop_reason::most_active:
    return active + "and the limit of active runs was reached (overlap: allow, max_active)";
  case drop_reason::forbidden:
    return active + "and runs must not overlap (overlap: forbid)";
  case drop_reason::queue_full:
    break;
  }
  return "the queue of waiting runs was full (overlap: queue, max_queued)";
}

}  // namespace scheduler
