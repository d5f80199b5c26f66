#include "decisions/sources/events.hpp"

#include "decisions/runs/ending.hpp"
#include "decisions/sources/following.hpp"
#include "decisions/sources/triggers.hpp"

namespace scheduler {

void handle_events(book& with) {
  settle(with);
  while (!with.events.ended_runs.empty()) {
    const auto [job, run] = take_event(with.events.ended_runs);
    wake_sources(with, job);
    tell_followers(with, job, run);
  }
  while (!with.events.freed_jobs.empty()) {
    const auto job = take_event(with.events.freed_jobs);
    if (with.job(job) != nullptr && with.trigger(job) != nullptr) arm_trigger(with, job);
  }
}

void commit_decision(book& with) {
  handle_events(with);
  with.commit();
}

}  // namespace scheduler
