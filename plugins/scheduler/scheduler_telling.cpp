/// What people hear of the scheduler: metrics, the log, its status.

#include <utility>
#include <vector>

#include <troupe/base/health.hpp>
#include <troupe/sdk/log.hpp>

#include "alerts.hpp"
#include "scheduler_actor.hpp"

namespace scheduler {
namespace {

constexpr troupe::milliseconds survey_pause{1'000}, census_pause{5'000};

bool is_alert(const notice& one) {
  return one.event == "scheduler_overdue" || one.event == "scheduler_run_failed" ||
         one.event == "scheduler_instant_dropped" || one.event == "scheduler_failure_not_announced";
}

}  // namespace

void scheduler_actor::tell(const tally& seen) {
  numbers_.count(seen);
  for (const auto& one : seen.notices) {
    std::vector<troupe::sdk::log::field> fields{
        {"mount", mount()}, {"job", one.job}, {"run", one.run}};
    if (!one.task.empty()) fields.emplace_back("task", one.task);
    fields.emplace_back("reason", one.reason);
    troupe::sdk::log::write(troupe::sdk::log::level::warning, one.event, fields);
    if (alerts_ && is_alert(one)) alerts_->tell(one);
    if (one.event != "scheduler_run_failed") continue;
    job_monitor_.count_failed_run(one.job);
    unsurveyed_.insert(one.job);
    survey_soon();
  }
}

void scheduler_actor::restart_surveys(bool leading) {
  numbers_.show({});
  job_monitor_.clear();
  unsurveyed_.clear();
  awaiting_overview_.clear();
  survey_timer_.reset();
  census_timer_.reset();
  counting_ = is_batch_partial_ = is_census_stale_ = false;
  surveying_ = leading;
  if (leading) survey_all_jobs();
}

void scheduler_actor::survey_all_jobs() {
  transact(
      "jobs",
      [path = paths_.folder("jobs")](troupe::decision_tree& tree) { return tree.children(path); },
      [this](const troupe::sdk::decided<std::vector<std::string>>& outcome) {
        if (outcome.value == nullptr) {
          survey_timer_ = after(survey_pause, [this] { survey_all_jobs(); });
          return;
        }
        unsurveyed_.insert(outcome.value->begin(), outcome.value->end());
        survey();
      });
}

void scheduler_actor::survey_soon() {
  if (std::exchange(surveying_, true)) return;
  survey_timer_ = after(survey_pause, [this] { survey(); });
}

void scheduler_actor::survey() {
  std::vector<std::string> jobs;
  while (!unsurveyed_.empty() && jobs.size() < max_surveyed_jobs)
    jobs.push_back(std::move(unsurveyed_.extract(unsurveyed_.begin()).value()));
  transact(
      "survey",
      [with_all = common(), jobs](troupe::decision_tree& tree) {
        book with{tree, *with_all, 1};
        return survey_jobs(with, jobs);
      },
      [this, jobs](const troupe::sdk::decided<job_survey>& outcome) {
        if (outcome.value == nullptr) {
          unsurveyed_.insert(jobs.begin(), jobs.end());
        } else {
          job_monitor_.update(*outcome.value, context().ports.clock.now());
          if (jobs.size() == max_surveyed_jobs) return survey();
        }
        surveying_ = false;
        if (!unsurveyed_.empty()) survey_soon();
      });
}

void scheduler_actor::show_batch(const batch_reply& batch) {
  numbers_.show(batch);
  is_batch_partial_ = is_census_stale_ = !batch.saw_all;
  census_soon();
}

void scheduler_actor::census_soon() {
  if (!is_census_stale_ || std::exchange(counting_, true)) return;
  census_timer_ = after(census_pause, [this] {
    is_census_stale_ = false;
    take_census({});
  });
}

void scheduler_actor::take_census(const census& so_far) {
  transact(
      "census",
      [with_all = common(), so_far](troupe::decision_tree& tree) {
        book with{tree, *with_all, 1};
        return continue_census(with, so_far);
      },
      [this](const troupe::sdk::decided<census>& outcome) {
        if (outcome.value == nullptr)
          is_census_stale_ = is_batch_partial_;
        else if (!outcome.value->is_complete)
          return take_census(*outcome.value);
        else if (is_batch_partial_)
          numbers_.show(outcome.value->totals);
        counting_ = false;
        census_soon();
      });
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
  if (const auto stale = job_monitor_.take_stale_jobs(context().ports.clock.now());
      !stale.empty()) {
    unsurveyed_.insert(stale.begin(), stale.end());
    survey_soon();
  }
  job_monitor_.add_findings(facts, context().ports.clock.now());
  using troupe::health::add_finding;
  add_finding(facts,
              {"scheduler_quarantined", "quarantined jobs, runs or workers",
               "the event `scheduler_set_aside` in the log gives the reason"},
              aside_.size());
}

}  // namespace scheduler
