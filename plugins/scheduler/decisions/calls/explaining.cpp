#include "decisions/calls/explaining.hpp"

#include <algorithm>

#include <troupe/base/text.hpp>

#include "decisions/archive/archive.hpp"
#include "decisions/archive/fire_times.hpp"
#include "decisions/calls/backlog_report.hpp"
#include "decisions/calls/queries.hpp"
#include "decisions/nodes/backlog_cutoffs.hpp"
#include "decisions/nodes/job_state.hpp"

namespace scheduler {

namespace {

constexpr const char* why_held =
    "it is held, because it may have run in the lost interval of a restore; start it with `troupe "
    "tasks backfill`, or drop it with `troupe tasks dismiss`";

/// The newest series of dropped instants that this one belongs to.
const dropped_range* series_of(const dropped_record* dropped, instant due) {
  if (dropped == nullptr) return nullptr;
  const auto found =
      std::find_if(dropped->ranges.rbegin(), dropped->ranges.rend(),
                   [&](const auto& one) {
                     if (!one.run.empty()) return one.run == run_of(due);
                     return one.first <= due && due <= one.last;
                   });
  return found == dropped->ranges.rend() ? nullptr : &*found;
}

std::string why_not_yet(book& with, const std::string& job, instant due) {
  if (due > with.now()) return "it is not due yet";
  if (with.job(job)->paused) {
    return "the job is paused; the fire time may count as missed when the job is resumed";
  }
  if (all_are_paused(with)) {
    return "all jobs are paused; the fire time may count as missed when they are resumed";
  }
  if (with.tree().is_quota_full(with.paths().job(job)))
    return "a quota of the job is full; see `troupe quota`";
  return "it is due but has not started yet; jitter or the job's limits may delay it";
}

std::string why_none(book& with, const std::string& job, instant due) {
  const auto& definition = newest_definition(with, job);
  const auto& trigger = trigger_of(with, job);
  if (std::ranges::binary_search(trigger.held, due)) return why_held;
  if (due < with.now() - static_cast<duration>(definition.days_kept) * one_day) {
    return "that time is older than the history that the job keeps (history_days)";
  }
  const auto* series = series_of(with.dropped(job), due);
  if (series != nullptr && (due == series->first || due == series->last))
    return why_dropped(*series);
  const auto when = schedule_of(with, definition);
  if (!when) return "the job has no schedule";
  if (when->skipped.contains(due))
    return troupe::formatted("its date {} is in the job's skip_dates",
                             local_date_text(when->skipped.zone, due));
  if (last_within(*when, due - 1, due) != due) {
    const auto next = next_after(*when, due);
    return "the schedule has no such fire time" +
           (next ? "; the next one after it is " + run_of(*next) : std::string{});
  }
  if (series != nullptr) return why_dropped(*series);
  if (std::count(trigger.queued.begin(), trigger.queued.end(), due) > 0) {
    if (trigger.catching_up) return "it waits its turn, because a backfill has delayed the job";
    if (definition.overlap.policy == overlap_policy::allow)
      return "it takes the next free place below max_active";
    return "it waits until no other run is active (overlap: queue)";
  }
  if (due > trigger.last) return why_not_yet(with, job, due);
  if (due <= evictions_of(with, job).fire_time) {
    return "it may have had a run that was evicted for lack of space; `troupe tasks backfill "
           "--force` starts one";
  }
  return "there is no record of it; the job or its schedule may have been defined later, or the "
         "run was deleted";
}

std::string line_of(const dropped_range& one) {
  const auto from = one.run.empty() ? run_of(one.first) : one.run, until = run_of(one.last);
  return troupe::formatted(
      "no run {}{}: {}{}\n", from, one.first == one.last ? "" : " to " + until, why_dropped(one),
      one.first == one.last || one.active.empty() ? "" : "; some in between may have run");
}

}  // namespace

std::string explain_no_run(book& with, const std::string& job, instant due) {
  return troupe::formatted("no run {}: {}\n", run_of(due), why_none(with, job, due));
}

std::string explain_dropped_run(book& with, const std::string& job, const std::string& run) {
  std::string line;
  if (const auto* dropped = with.dropped(job))
    for (const auto& range : dropped->ranges)
      if (range.run == run) line = line_of(range);
  return line;
}

std::string explain_job(book& with, const std::string& job) {
  const auto& trigger = trigger_of(with, job);
  std::size_t accesses = 0;
  const auto newest = newest_runs(with, job, 1, accesses);
  auto text = troupe::formatted(
      "job {}{} last={} next={} active={} queued={}{}\n", job,
      with.job(job)->paused ? " paused" : "", newest.empty() ? "-" : run_of(newest.front().due),
      trigger.next == 0 ? "-" : run_of(trigger.next), trigger.active_count(), trigger.queued.size(),
      trigger.backfill_from == 0 ? "" : " backfill=" + run_of(trigger.backfill_from));
  text += explain_backlog(with, job);
  if (!trigger.held.empty())
    text += troupe::formatted("no run {}: {}\n", held_range(trigger), why_held);
  if (const auto* dropped = with.dropped(job))
    for (auto one = dropped->ranges.rbegin(); one != dropped->ranges.rend(); ++one)
      text += line_of(*one);
  return text;
}

run_outcome load_outcome(book& with, const std::string& job, const std::string& run) {
  if (run.empty()) return {.text = explain_job(with, job)};
  if (const auto* record = with.run(job, run); record != nullptr && !is_cut_off(with, job, *record))
    return current_outcome(with, job, run);
  if (const auto waiting = backlog_summary(with, job, run)) return begin_outcome(*waiting);
  if (const auto archived = find_archived(with, job, run)) {
    auto outcome = decode_history(archived->node.data.view());
    if (!outcome.summary) refuse_unreadable(archived->path);
    return outcome;
  }
  if (const auto due = due_of(run)) return {.text = explain_no_run(with, job, *due)};
  if (auto line = explain_dropped_run(with, job, run); !line.empty())
    return {.text = std::move(line)};
  refuse(troupe::error_code::no_node,
         troupe::formatted("there is no run {} of job {}; `troupe tasks runs` lists the runs", run,
                           job));
}

std::string find_outcome(book& with, const std::string& job, const std::string& run) {
  return load_outcome(with, job, run).text;
}

}  // namespace scheduler
