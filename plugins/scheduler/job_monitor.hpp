/// The metrics and findings about single jobs.
#pragma once

#include <cstddef>
#include <cstdint>
#include <map>
#include <memory>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include <troupe/base/time.hpp>
#include <troupe/sdk/metrics.hpp>

#include "decisions/surveys.hpp"

namespace scheduler {

/// Holds the leader's copy of each job's health. The tree has the original, so a new leader shows
/// the same. The number of jobs with series is limited; the findings cover all.
class job_monitor {
public:
  job_monitor(std::shared_ptr<troupe::sdk::metrics> metrics, std::size_t max_jobs);

  void update(const job_survey& survey, troupe::monotonic_time now);
  /// The next `update` of the job shows it.
  void count_failed_run(const std::string& job) { ++jobs_[job].failed_runs; }
  /// Forgets all jobs, and removes their series.
  void clear();
  /// Returns all jobs once a minute, and otherwise none. No event reports a change of an ACL.
  [[nodiscard]] std::vector<std::string> take_stale_jobs(troupe::monotonic_time now);

  void add_findings(std::vector<std::pair<std::string, std::string>>& facts,
                    troupe::monotonic_time now) const;
  /// The finding counts the quarantined `scopes`, and names the `jobs` that they belong to.
  void add_quarantine_finding(std::vector<std::pair<std::string, std::string>>& facts,
                              std::size_t scopes, const std::set<std::string>& jobs) const;

private:
  struct job_entry {
    job_health health = {};
    bool has_series = false;
    troupe::monotonic_time missed_until = {};  ///< The finding lasts until then.
    std::uint64_t failed_runs = 0;
  };

  void show(job_entry& entry);
  void hide(job_entry& entry);

  const std::shared_ptr<troupe::sdk::metrics> metrics_;
  const std::size_t max_jobs_;
  const troupe::sdk::gauge omitted_;
  std::map<std::string, job_entry> jobs_;
  std::size_t shown_ = 0;  ///< The entries with `has_series`.
  troupe::monotonic_time next_refresh_ = {};
};

}  // namespace scheduler
