#include "job_monitor.hpp"

#include <algorithm>

#include <troupe/base/health.hpp>
#include <troupe/sdk/removable_metrics.hpp>

namespace scheduler {
namespace {

constexpr duration missed_finding_ms = 3'600'000;
constexpr std::size_t max_named_jobs = 5, default_jobs_with_series = 1'000;

/// Prometheus uses the label `job` for the scrape.
troupe::sdk::metric_labels labels_of_job(const std::string& job) { return {{"job_name", job}}; }

}  // namespace

job_monitor::job_monitor(std::shared_ptr<troupe::sdk::metrics> metrics,
                         std::optional<std::size_t> max_jobs)
    : metrics_(std::move(metrics)), max_jobs_(max_jobs),
      omitted_(metrics_->gauge("scheduler_jobs_without_metrics",
                               "Jobs that have no series, because of `max_job_metrics`.")) {}

void job_monitor::update(const job_survey& survey, troupe::monotonic_time now) {
  names_are_public_ = survey.names_are_public;
  for (const auto& health : survey.jobs) {
    auto& entry = jobs_[health.job];
    if (!health.exists) {
      hide(entry);
      jobs_.erase(health.job);
      continue;
    }
    entry.health = health;
    // A time in the future comes from a clock that was wrong.
    const auto age = survey.now - health.last_missed;
    const bool is_recent = health.last_missed != 0 && age >= 0 && age < missed_finding_ms;
    entry.missed_until = now + troupe::milliseconds{is_recent ? missed_finding_ms - age : 0};
    show(entry);
  }
  // The limit may have changed, or a deleted job may have made room for another.
  const auto wanted = std::min(limit(), jobs_.size());
  for (auto next = jobs_.begin(); next != jobs_.end() && shown_ != wanted; ++next) {
    if (shown_ > wanted)
      hide(next->second);
    else if (!next->second.has_series)
      show(next->second);
  }
  omitted_.set(static_cast<std::uint64_t>(jobs_.size() - shown_));
}

void job_monitor::clear() {
  for (auto& named : jobs_)
    hide(named.second);
  jobs_.clear();
  omitted_.set(0.0);
}

std::size_t job_monitor::limit() const {
  return max_jobs_.value_or(names_are_public_ ? default_jobs_with_series : 0);
}

void job_monitor::show(job_entry& entry) {
  const auto& health = entry.health;
  if (!health.exists || (!entry.has_series && shown_ >= limit())) return;
  if (!std::exchange(entry.has_series, true)) ++shown_;
  const auto labels = labels_of_job(health.job);
  metrics_->gauge("scheduler_job_failing", "1 if the job's newest finished run has failed.", labels)
      .set(health.failing ? 1.0 : 0.0);
  metrics_
      ->gauge("scheduler_job_last_success_timestamp_seconds",
              "The end of the job's newest successful run, or 0.", labels)
      .set(static_cast<double>(health.last_success) / 1e3);
  metrics_
      ->gauge("scheduler_job_last_missed_timestamp_seconds",
              "When the job last missed a fire time, or 0.", labels)
      .set(static_cast<double>(health.last_missed) / 1e3);
  metrics_
      ->counter("scheduler_job_failed_runs_total",
                "The job's failed runs since this member began to lead.", labels)
      .advance_to(entry.failed_runs);
}

void job_monitor::hide(job_entry& entry) {
  if (!std::exchange(entry.has_series, false)) return;
  --shown_;
  for (const auto* const name :
       {"scheduler_job_failing", "scheduler_job_last_success_timestamp_seconds",
        "scheduler_job_last_missed_timestamp_seconds", "scheduler_job_failed_runs_total"})
    troupe::sdk::remove_series(*metrics_, name, labels_of_job(entry.health.job));
}

std::string job_monitor::with_names(std::string subject,
                                    const std::vector<std::string>& jobs) const {
  if (!names_are_public_ || jobs.empty()) return subject;
  for (std::size_t i = 0; i < std::min(jobs.size(), max_named_jobs); ++i)
    subject += (i == 0 ? " (" : ", ") + jobs[i];
  return subject + (jobs.size() > max_named_jobs ? ", ...)" : ")");
}

void job_monitor::add_findings(std::vector<std::pair<std::string, std::string>>& facts,
                               troupe::monotonic_time now) const {
  std::vector<std::string> failing, missing;
  for (const auto& [job, entry] : jobs_) {
    if (entry.health.failing) failing.push_back(job);
    if (now < entry.missed_until) missing.push_back(job);
  }
  troupe::health::add_finding(facts,
                              {"scheduler_runs_failed", with_names("failing jobs", failing),
                               "run `troupe tasks runs --state failed`, and rerun or repair them"},
                              failing.size());
  troupe::health::add_finding(
      facts,
      {"scheduler_runs_missed", with_names("jobs that have recently missed a fire time", missing),
       "run `troupe tasks explain JOB`, and backfill the runs that you need"},
      missing.size());
}

}  // namespace scheduler
