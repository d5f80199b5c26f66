#include "decisions/calls/backfill_report.hpp"

#include <algorithm>
#include <map>
#include <optional>
#include <utility>

#include "decisions/archive/archive.hpp"
#include "decisions/archive/fire_times.hpp"
#include "decisions/sources/triggers.hpp"

namespace scheduler {
namespace {

constexpr std::size_t max_reported_fire_times = 1'000;
/// Names that a report may list in the folders of the history.
constexpr std::size_t max_report_listing = 8'000;
constexpr std::size_t max_report_page = 128;

/// The runs of the fire times, by name.
using fire_time_runs = std::map<std::string, std::optional<run_facts>>;

/// Looks through the part of a history folder that lies in the range. A listing costs as much as
/// its limit, so pages start small. Returns false if `budget` is used up.
bool find_archived_runs(book& with, const std::string& folder, fire_time_runs& runs,
                        std::size_t& budget) {
  auto after = runs.begin()->first;
  after.pop_back();
  for (std::size_t limit = 1; budget > limit; limit = std::min(2 * limit, max_report_page)) {
    budget -= limit + 1;
    const auto names = with.tree().children_after(folder, after, limit);
    for (const auto& name : names) {
      const auto run = runs.find(name);
      if (run != runs.end() && !run->second) run->second = read_run(with, folder, name, true);
    }
    if (names.size() < limit || names.back() >= runs.rbegin()->first) return true;
    after = names.back();
  }
  return false;
}

/// Returns the end of the latest range that a restore has dropped, of those that begin by `until`.
instant last_lost(book& with, const std::string& job, instant until) {
  instant last = 0;
  if (const auto* dropped = with.dropped(job))
    for (const auto& range : dropped->ranges)
      if (range.restored && range.first <= until) last = std::max(last, range.last);
  return last;
}

}  // namespace

backfill_report report_backfill(book& with, const std::string& job, instant from, instant until) {
  auto times = backfill_times(with, job, from, until, max_reported_fire_times + 1);
  backfill_report report;
  report.more = times.size() > max_reported_fire_times;
  if (report.more) times.pop_back();
  report.fire_times = times.size();
  if (times.empty()) return report;
  fire_time_runs runs;
  for (const auto due : times)
    runs[run_of(due)] = read_run(with, with.paths().runs(job), run_of(due), false);
  const auto history = with.paths().history(job);
  auto budget = max_report_listing;
  // Each folder takes at least two accesses, so the budget ends before a full listing does.
  const auto before_first_day = day_of(times.front() - one_day) + "~";
  for (const auto& date : with.tree().children_after(history, before_first_day, budget / 2 + 1)) {
    if (find_archived_runs(with, history + "/" + date, runs, budget)) continue;
    report.more = true;
    break;
  }
  const auto watermark = evictions_of(with, job).fire_time;
  const auto undecided = undecided_lost_fire_times(with, job).dropped;
  auto last = std::max(watermark, last_lost(with, job, until));
  if (undecided && undecided->first <= until) last = std::max(last, undecided->second);
  last = std::min(last, until);
  if (last >= times.front()) report.left_out_until = last;
  for (const auto due : times) {
    if (due > last || runs[run_of(due)]) continue;
    const bool will_be_dropped = undecided && undecided->first <= due && due <= undecided->second;
    if (due <= watermark || will_be_dropped || lost_and_dropped_until(with, job, due) != 0)
      ++report.left_out;
  }
  for (auto& [name, run] : runs) {
    if (!run) continue;
    run->job = job;
    report.existing.push_back(std::move(*run));
  }
  return report;
}

}  // namespace scheduler
