/// The metrics and findings about single jobs.
#pragma once

#include <cstddef>
#include <cstdint>
#include <map>
#include <memory>
#include <set>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include <troupe/base/time.hpp>
#include <troupe/sdk/metrics.hpp>

#include "decisions/surveys.hpp"
#include "decisions/workers/unmatched.hpp"

namespace scheduler {

/// Holds the leader's copy of each job's health. The tree has the original, so a new leader shows
/// the same. The number of jobs with series is limited; the findings cover all.
class job_monitor {
public:
  job_monitor(std::shared_ptr<troupe::sdk::metrics> metrics, std::size_t max_jobs);

  void update(const job_survey& survey, troupe::monotonic_time now);
  /// Takes a log event of this leader. Returns whether the job needs an `update` to show it.
  bool note_event(const std::string& job, std::string_view event, troupe::monotonic_time now);
  void set_unmatched(unmatched_jobs jobs) { unmatched_ = std::move(jobs); }
  void set_objects_at_limit(std::size_t count) noexcept { objects_at_limit_ = count; }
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
    /// The findings last until then.
    troupe::monotonic_time missed_until = {}, overdue_until = {}, unannounced_until = {};
    std::uint64_t failed_runs = 0;
  };

  void add_held_finding(std::vector<std::pair<std::string, std::string>>& facts) const;
  void show(job_entry& entry);
  void hide(job_entry& entry);

  const std::shared_ptr<troupe::sdk::metrics> metrics_;
  const std::size_t max_jobs_;
  const troupe::sdk::gauge omitted_;
  std::map<std::string, job_entry> jobs_;
  unmatched_jobs unmatched_;
  std::size_t objects_at_limit_ = 0;
  std::size_t shown_ = 0;  ///< The entries with `has_series`.
  troupe::monotonic_time next_refresh_ = {};
};

}  // namespace scheduler
