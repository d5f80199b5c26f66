/// The metrics and findings about single jobs.
#pragma once

#include <cstddef>
#include <cstdint>
#include <map>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include <troupe/base/health.hpp>
#include <troupe/base/time.hpp>
#include <troupe/sdk/metrics.hpp>

#include "decisions/surveys.hpp"
#include "decisions/workers/starved_runs.hpp"
#include "decisions/workers/unmatched.hpp"

namespace scheduler {

/// Holds the leader's copy of each job's health. The tree has the original, so a new leader shows
/// the same. The number of jobs with series is limited; the findings cover all.
class job_monitor {
public:
  job_monitor(std::shared_ptr<troupe::sdk::metrics> metrics, std::size_t max_jobs);

  void update(const job_survey& survey, troupe::monotonic_time now);
  /// The job needs an `update` to show it.
  void count_failed_run(const std::string& job) { ++jobs_[job].failed_runs; }
  /// Takes a complete pass over the ready tasks. A job is stalled once a head has stayed for five
  /// minutes. The heads of a leader's first pass count at once, so an election ends no finding.
  void set_waiting(unmatched_jobs unmatched, const std::vector<blocked_head>& heads,
                   troupe::monotonic_time now);
  void set_workers(worker_survey workers) { workers_ = std::move(workers); }
  void set_starvation(starvation found) { starvation_ = std::move(found); }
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
    troupe::monotonic_time missed_until = {};  ///< The finding lasts until then.
    troupe::monotonic_time lost_until = {};    ///< The finding mentions a restore until then.
    std::uint64_t failed_runs = 0;
    /// The series about its backlog, which exist only while that has runs.
    std::vector<std::pair<std::string, troupe::sdk::metric_labels>> backlog_series = {};
  };

  /// A note, which may be empty, for each job that has a finding.
  using job_notes = std::map<std::string, std::string>;

  [[nodiscard]] job_notes jobs_with(bool job_health::* trouble) const;
  /// The finding counts `jobs` and `others`, and names the jobs with an open ACL. `predicate`
  /// completes "The job etl".
  void add_job_finding(std::vector<std::pair<std::string, std::string>>& facts,
                       const troupe::health::recipe_finding& kind, const char* predicate,
                       const job_notes& jobs, std::size_t others = 0) const;
  void add_run_findings(std::vector<std::pair<std::string, std::string>>& facts,
                        troupe::monotonic_time now) const;
  void add_upgrade_findings(std::vector<std::pair<std::string, std::string>>& facts) const;
  void add_backlog_findings(std::vector<std::pair<std::string, std::string>>& facts) const;
  void add_stall_findings(std::vector<std::pair<std::string, std::string>>& facts) const;
  void show(job_entry& entry);
  void show_backlog(job_entry& entry);
  void hide_backlog(job_entry& entry);
  void hide(job_entry& entry);

  const std::shared_ptr<troupe::sdk::metrics> metrics_;
  const std::size_t max_jobs_;
  const troupe::sdk::gauge omitted_;
  std::map<std::string, job_entry> jobs_;
  job_notes unmatched_, stalled_;
  /// When each head counts as stalled. It has no value before the first pass.
  std::optional<std::map<std::string, troupe::monotonic_time>> stall_times_;
  worker_survey workers_;
  starvation starvation_;
  std::size_t objects_at_limit_ = 0;
  std::size_t shown_ = 0;  ///< The entries with `has_series`.
  troupe::monotonic_time next_refresh_ = {};
};

}  // namespace scheduler
