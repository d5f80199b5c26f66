#include "decisions/sources/events.hpp"

#include <utility>

#include "decisions/runs/deferring.hpp"
#include "decisions/runs/ending.hpp"
#include "decisions/sources/backlog_source.hpp"
#include "decisions/sources/following.hpp"
#include "decisions/sources/triggers.hpp"

namespace scheduler {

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

void commit_decision(book& with) {
  do {  // A repair can end its run at once, and a postponed run can continue.
    handle_events(with);
    advance_backlogs(with);
  } while (!with.events.ended_runs.empty() || !with.events.deferring_runs.empty());
  with.commit();
}

}  // namespace scheduler
