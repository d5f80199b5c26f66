#include "decisions/archive/fire_times.hpp"

#include <algorithm>
#include <utility>

#include <troupe/base/text.hpp>

#include "decisions/nodes/held_runs.hpp"
#include "decisions/nodes/job_state.hpp"

namespace scheduler {
namespace {

constexpr std::size_t max_held_fire_times = 1'000;

/// Extends the range of this restore, so that a long backfill leaves one range and one log line.
void note_beyond_held(book& with, const std::string& job, instant due) {
  if (auto* dropped = with.dropped(job); dropped != nullptr && !dropped->ranges.empty()) {
    auto& newest = dropped->ranges.back();
    if (newest.restored && !newest.dismissed && newest.noticed >= lost_interval_end(with) &&
        newest.last < due) {
      newest.last = due;
      return;
    }
  }
  dropped_range range{due, due, 0, drop_reason::missed, ""};
  range.restored = true;
  note_dropped(with, job, std::move(range));
}

}  // namespace

void note_dropped(book& with, const std::string& job, dropped_range what) {
  what.noticed = with.now();
  auto* present = with.dropped(job);
  auto& record = present != nullptr ? *present : with.add_dropped(job);
  const auto why = why_dropped(what);
  const auto run = what.run.empty() ? run_of(what.last) : what.run;
  const std::string subject = what.run.empty() ? "the fire time" : "the event or followed run";
  const std::string advice =
      what.restored   ? "; if it has not run, start it with `troupe tasks backfill --force`"
      : what.repeated ? "; check that run, and start another with `troupe tasks run` if needed"
                      : "; to avoid this, change the settings in parentheses";
  if (remember(record, std::move(what))) {
    with.seen.notices.push_back(
        {"scheduler_instant_dropped", job, run, "",
         troupe::formatted("{} started no run: {}{}", subject, why, advice)});
  }
}

instant lost_interval_end(book& with) {
  const auto& shared = with.mount_trigger();
  // A later step backwards shows that the restore's clock was ahead.
  return shared.lost_until + std::min<duration>(with.clock_offset() - shared.gaps.clock_offset, 0);
}

bool hold_if_lost(book& with, const std::string& job, instant due) {
  if (due > lost_interval_end(with)) return false;
  auto& held = trigger_of(with, job).held;
  if (!std::ranges::binary_search(held, due)) held.insert(std::ranges::upper_bound(held, due), due);
  if (held.size() > max_held_fire_times) {
    note_beyond_held(with, job, held.front());
    held.erase(held.begin());
  }
  return true;
}

bool is_lost_request(book& with, const std::string& job, instant requested) {
  return requested <= lost_interval_end(with) && has_hold(with, job);
}

void dismiss_held(book& with, const std::string& job, const std::string& run) {
  auto& held = trigger_of(with, job).held;
  const auto first = run.empty() ? held.begin() : std::ranges::find(held, due_of(run).value_or(0));
  if (first == held.end()) {
    refuse(troupe::error_code::no_node,
           troupe::formatted(
               "job \"{}\" has no held fire time{}; `troupe tasks explain {}` shows its state", job,
               run.empty() ? "" : " " + run, job));
  }
  const auto end = run.empty() ? held.end() : first + 1;
  dropped_range dismissed{*first, *(end - 1), with.now(), drop_reason::missed, ""};
  dismissed.restored = dismissed.dismissed = true;
  auto* dropped = with.dropped(job);
  remember(dropped != nullptr ? *dropped : with.add_dropped(job), std::move(dismissed));
  held.erase(first, end);
}

instant lost_and_dropped_until(book& with, const std::string& job, instant due) {
  const auto* dropped = with.dropped(job);
  if (dropped == nullptr) return 0;
  instant until = 0;
  for (const auto& range : dropped->ranges)
    if (range.restored && range.first <= due) until = std::max(until, range.last);
  const auto& held = trigger_of(with, job).held;
  if (const auto next = std::ranges::lower_bound(held, due); next != held.end())
    until = std::min(until, *next - 1);
  return until >= due ? until : 0;
}

std::string held_range(const trigger_record& trigger) {
  const auto& held = trigger.held;
  if (held.empty()) return {};
  return run_of(held.front()) + (held.size() == 1 ? "" : " to " + run_of(held.back()));
}

}  // namespace scheduler
