/// What people hear of the scheduler: metrics, the log, its status.

#include <utility>

#include <troupe/base/health.hpp>
#include <troupe/sdk/log.hpp>

#include "alerts.hpp"
#include "scheduler_actor.hpp"

namespace scheduler {

void scheduler_actor::tell(const tally& seen) {
  numbers_.count(seen);
  const auto counted_at = context().ports.clock.now();
  failed_runs_.add(seen.runs_failed, counted_at);
  missed_runs_.add(seen.missed, counted_at);
  for (const auto& one : seen.notices) {
    troupe::sdk::log::warning(one.event, {{"mount", mount()},
                                          {"job", one.job},
                                          {"run", one.run},
                                          {"task", one.task},
                                          {"reason", one.reason}});
    if (alerts_ && one.event == "scheduler_overdue") alerts_->tell(one);
  }
}

void scheduler_actor::complain(const char* event, troupe::error_code error, std::string why) {
  if (why.empty()) why = to_string(error);
  const auto complaint = event + (": " + why);
  if (std::exchange(complaint_, complaint) == complaint) return;
  troupe::sdk::log::warning(event, {{"mount", mount()}, {"reason", why},
                                    {"do", "the scheduler retries; if this lasts, fix the cause "
                                           "that the reason names, or report a bug"}});
}

void scheduler_actor::add_facts(std::vector<std::pair<std::string, std::string>>& facts) {
  facts.emplace_back("workers_polling", std::to_string(polls_.size()));
  for (const auto& one : aside_)
    facts.emplace_back("set_aside", one);
  if (!ready_ && !complaint_.empty()) facts.emplace_back("warning", complaint_);
  facts.emplace_back("reports_waiting", std::to_string(reports_.size()));
  using troupe::health::add_finding;
  const auto reported_at = context().ports.clock.now();
  add_finding(facts,
              {"scheduler_runs_failed", "recently failed runs",
               "run `troupe tasks runs --state failed`"},
              failed_runs_.at(reported_at));
  add_finding(facts,
              {"scheduler_runs_missed", "recently skipped fire times",
               "run `troupe tasks jobs`, and backfill the runs that you need"},
              missed_runs_.at(reported_at));
  add_finding(facts,
              {"scheduler_quarantined", "quarantined jobs, runs or workers",
               "the event `scheduler_set_aside` in the log gives the reason"},
              aside_.size());
}

}  // namespace scheduler
