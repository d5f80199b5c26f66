#include "decisions/sources/events.hpp"

#include <utility>

#include "decisions/nodes/active_runs.hpp"
#include "decisions/runs/deferring.hpp"
#include "decisions/runs/ending.hpp"
#include "decisions/sources/backlog_source.hpp"
#include "decisions/sources/following.hpp"
#include "decisions/sources/triggers.hpp"

namespace scheduler {
namespace {

void add_run_key(book& with, notice& entry) try {
  if (!entry.run.starts_with("h-")) return;
  if (const auto* record = readable_run(with, entry.job, entry.run)) entry.key = record->key;
} catch (const troupe::decision_refused&) {
  return;  // The leader's loop quarantines a corrupt run, and reports it.
}

}  // namespace

void handle_events(book& with) {
  settle(with);
  for (const auto& [job, run] : std::exchange(with.events.deferring_runs, {}))
    review_deferral(with, {job, run});
  while (!with.events.ended_runs.empty()) {
    const auto [job, run] = take_event(with.events.ended_runs);
    wake_sources(with, job);
    with.events.backlog_jobs.insert(job);
    tell_followers(with, job, run);
  }
  while (!with.events.freed_jobs.empty()) {
    const auto job = take_event(with.events.freed_jobs);
    if (with.job(job) != nullptr && with.trigger(job) != nullptr) arm_trigger(with, job);
    with.events.backlog_jobs.insert(job);
  }
}

void handle_all_events(book& with) {
  do {  // A repair can end its run at once, and a postponed run can continue.
    handle_events(with);
    advance_backlogs(with);
  } while (!with.events.ended_runs.empty() || !with.events.deferring_runs.empty());
}

void commit_decision(book& with) {
  handle_all_events(with);
  for (auto& entry : with.seen.notices)
    add_run_key(with, entry);
  with.commit();
}

}  // namespace scheduler
