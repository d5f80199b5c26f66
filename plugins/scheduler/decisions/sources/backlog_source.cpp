#include "decisions/sources/backlog_source.hpp"

#include <algorithm>
#include <optional>
#include <utility>

#include <troupe/base/text.hpp>

#include "decisions/archive/fire_times.hpp"
#include "decisions/nodes/backlog_store.hpp"
#include "decisions/nodes/held_runs.hpp"
#include "decisions/nodes/job_state.hpp"
#include "decisions/nodes/tenant_counts.hpp"
#include "decisions/nodes/timers.hpp"
#include "decisions/runs/backlog_holding.hpp"
#include "decisions/runs/backlog_offers.hpp"
#include "decisions/runs/backlog_runs.hpp"
#include "decisions/runs/bulk.hpp"
#include "decisions/runs/rerun_failed.hpp"
#include "decisions/runs/start_times.hpp"
#include "decisions/sources/triggers.hpp"

namespace scheduler {
namespace {

/// Returns null for a job that is deleted, quarantined or corrupt.
const known_job* working_definition(book& with, const std::string& job) {
  if (with.aside().has_job(with.paths(), job) || with.aside().has(with.paths().trigger(job)))
    return nullptr;
  const auto* record = with.job(job);
  if (record == nullptr || record->deleted) return nullptr;
  return readable_definition(with, job, record->revision);
}

void advance_backlog(book& with, const std::string& job, std::size_t free_slots) {
  const bool is_quarantined =
      with.aside().has_job(with.paths(), job) || with.aside().has(with.paths().trigger(job));
  auto* trigger = is_quarantined ? nullptr : with.trigger(job);
  if (trigger == nullptr) return;
  const auto* known = working_definition(with, job);
  if (known == nullptr || (trigger->backlog.total() == 0 &&
                           (known->job.overlap.backlog == 0 || !has_repairs_in_line(with, job)))) {
    if (trigger->backlog.sequence != 0) withdraw_offers(with, job);
    return;
  }
  on_behalf_of(with.paths().job(job), [&] {
    admit_due_runs(with, job);
    continue_unparking(with, job);
    bool is_settled = !has_backlog_line(with, job);
    std::optional<instant> renewal;
    if (is_settled || has_prior_request(with, job)) {
      withdraw_offers(with, job);
    } else {
      is_settled = release_from_backlog(with, job, free_slots, reserve_use::forbidden);
      renewal = renew_offers(with, job);
    }
    auto at = backlog_alarm(with, job, is_settled);
    if (renewal && (at == 0 || *renewal < at)) at = *renewal;
    if (at != 0 && (trigger->timer.empty() || is_armed_after(trigger->timer, at)))
      arm(with, timer_of(job), at, trigger->timer);
  });
}

/// Returns false if the run is not held.
bool release_one_held_run(book& with, const std::string& job, const std::string& run) {
  if (auto found = find_in_backlog(with, job, run)) {
    if (found->state != backlog_state::held) return false;
    release_unstarted(with, job, std::move(*found));
    return true;
  }
  const bool had_started = release_started_run(with, job, run);
  const auto* const record = with.run(job, run);
  if (record == nullptr || !is_held_by_restore(record->postponed)) return had_started;
  release_postponed(with, job, {run, record->tenant, record->postponed});
  return true;
}

}  // namespace

void advance_backlogs(book& with) {
  auto& jobs = with.events.backlog_jobs;
  for (const auto& job : std::exchange(with.events.drained_jobs, {})) {
    const auto* known = working_definition(with, job);
    if (known != nullptr && known->job.overlap.backlog > 0) jobs.insert(job);
  }
  while (!jobs.empty()) {  // A job returns only after it has started a run, which uses the budget.
    const auto job = std::move(jobs.extract(jobs.begin()).value());
    with.common().touched->queues.insert(job);
    advance_backlog(with, job, 0);
  }
}

void feed_repairs(book& with, const std::string& job, std::size_t free_slots) {
  const auto* known = free_slots > 1 ? working_definition(with, job) : nullptr;
  if (known != nullptr && known->job.overlap.backlog > 0 && has_repairs_in_line(with, job))
    advance_backlog(with, job, free_slots);
}

std::uint32_t dismiss_held_runs(book& with, const std::string& job, const std::string& run,
                                held_scope scope) {
  const auto& trigger = trigger_of(with, job);
  if (!run.empty() || scope != held_scope::all) refuse_while_holding(with, job);
  auto runs = run.empty() ? count_held_runs(with, job) : 0;
  if (runs > 0) {
    const bool keeps_line = scope == held_scope::booked;
    const auto& backlog = trigger.backlog;
    if (keeps_line) runs = backlog.held - std::min(backlog.held, backlog.held_in_line);
    if (runs > 0) decide_held_runs(with, job, {1, held_decision::end_of_time, true, keeps_line});
    if (trigger.held.empty()) return runs;
  } else if (const auto found = run.empty() ? std::nullopt : find_in_backlog(with, job, run);
             found && found->state == backlog_state::held) {
    cancel_in_backlog(with, job, run);
    return 1;
  } else if (const auto* record = run.empty() ? nullptr : with.run(job, run);
             record != nullptr && is_held_by_restore(record->postponed)) {
    dismiss_postponed(with, job, {run, record->tenant, record->postponed});
    return 1;
  } else if (record != nullptr && remove_hold_mark(with, job, run)) {
    cancel_run(with, job, run, reason::cancel_requested);
    return 1;
  }
  dismiss_held(with, job, run);
  return runs;
}

std::uint32_t release_held_runs(book& with, const std::string& job, const std::string& run) {
  if (!run.empty()) refuse_while_holding(with, job);
  const auto held = count_held_runs(with, job);
  if (held == 0 || with.job(job)->deleted ||
      (!run.empty() && !release_one_held_run(with, job, run))) {
    refuse(troupe::error_code::no_node,
           troupe::formatted("job \"{}\" has no held run{}; `troupe tasks explain {}` shows its "
                             "state, and `troupe tasks backfill` starts a held fire time",
                             job, run.empty() ? "" : " " + run, job));
  }
  if (run.empty()) decide_held_runs(with, job, {1, held_decision::end_of_time});
  with.events.freed_jobs.push_back(job);
  return run.empty() ? held : 1;
}

}  // namespace scheduler
