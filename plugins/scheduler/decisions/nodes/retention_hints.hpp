/// The leader's notes about the past of each job: its finished runs, history and logs.
#pragma once

#include <algorithm>
#include <array>
#include <cstddef>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <utility>

#include <troupe/base/check.hpp>

#include "core/cron/schedule.hpp"
#include "decisions/nodes/settled_runs.hpp"

namespace scheduler {

/// What a znode counts against the limits of the tree and the mount.
inline std::size_t stored_bytes(const std::string& path, std::size_t data_bytes) {
  return 160 + path.size() + data_bytes;
}

/// The bytes that must stay free beside each backlog (backlog_room.hpp). No entry has 0 bytes.
class backlog_reserves {
public:
  struct reserve {
    std::size_t bytes = 0;
    std::string quota = {};  ///< The job's fullest quota, which other jobs may share.
  };

  [[nodiscard]] const std::map<std::string, reserve>& jobs() const noexcept { return jobs_; }
  [[nodiscard]] std::size_t total_without(const std::string& job) const {
    const auto own = jobs_.find(job);
    return total_ - (own == jobs_.end() ? 0 : own->second.bytes);
  }
  void set(const std::string& job, std::size_t bytes) {
    total_ = total_without(job) + bytes;
    if (bytes == 0)
      jobs_.erase(job);
    else
      jobs_[job].bytes = bytes;
  }
  void set_quota(const std::string& job, std::string quota) {
    jobs_.at(job).quota = std::move(quota);
  }

  instant renewed_at = 0;  ///< Elapsed time.

private:
  std::map<std::string, reserve> jobs_;
  std::size_t total_ = 0;
};

/// The hints select a job and shorten searches. A decision that is rolled back may leave wrong
/// ones, so only the tree decides whether a record may go. For decisions, which run on one thread.
class retention_hints {
public:
  /// Nothing can be evicted up to this folder of the history, and up to this run.
  struct cursor {
    std::string folder = {}, run = {};
  };
  /// The numbers of a job's finished runs that have failed, and of the others.
  struct finished_runs {
    std::size_t successes = 0, failures = 0;
  };
  /// The times are elapsed time.
  struct job_hints {
    std::size_t bytes = 0;               ///< An estimate. Only `set_bytes` changes it.
    instant idle_until = 0;              ///< The job had nothing left to evict.
    std::array<cursor, 2> cursors = {};  ///< The second one is for failed runs.
    instant cursors_expire = 0;
    bool cursors_by_start = false;  ///< The cursors' runs are entries of the job's `run_order`.
    std::array<std::string, 2> surplus_cursors = {};  ///< The same for the surplus (surplus.hpp).
    instant surplus_cursors_expire = 0;
    /// Other records stay until then, because the surplus can go in a moment.
    instant awaits_surplus_until = 0;
    instant recent_surplus_at = 0;     ///< When a search last found such a surplus.
    bool is_awaiting_surplus = false;  ///< The last search has spared other records for it.
    std::string checked_logs = {};     ///< The last run whose logs were checked for an owner.
    std::string newest_folder = {};    ///< The folder of the history that got the last run.
    instant next_full_walk = 0;  ///< Until then, a large job's compaction skips its young runs.
    std::optional<finished_runs> finished = {};    ///< Empty while the `run_order` is incomplete.
    std::optional<std::size_t> gain_per_run = {};  ///< The bytes that archiving a run frees.
    bool gains_znodes = false;  ///< Archiving a run that is one znode frees none.
    settled_runs settled = {};
    /// `overlap: replace` has nothing to cancel up to this active run.
    std::string replaced_until = {};
    instant replaced_until_expires = 0;
  };

  job_hints& of(const std::string& job) { return jobs_[job]; }
  [[nodiscard]] const std::map<std::string, job_hints>& jobs() const noexcept { return jobs_; }
  [[nodiscard]] std::size_t total_bytes() const noexcept { return total_bytes_; }

  void set_bytes(const std::string& job, std::size_t bytes) {
    auto& known = of(job).bytes;
    TROUPE_CHECK(known <= total_bytes_, "the total includes every job");
    total_bytes_ = total_bytes_ - known + bytes;
    known = bytes;
  }
  void add_bytes(const std::string& job, std::size_t bytes) {
    set_bytes(job, of(job).bytes + bytes);
  }
  /// Lets eviction consider the jobs again that are idle because they wait for their surplus.
  void end_waits(instant now) {
    for (auto& [job, hints] : jobs_)
      if (hints.is_awaiting_surplus) hints.idle_until = std::min(hints.idle_until, now);
  }
  void forget(const std::string& job) {
    set_bytes(job, 0);
    jobs_.erase(job);
    backlogs.set(job, 0);
  }

  backlog_reserves backlogs;
  instant next_check = 0;              ///< Of `jobs_over_budget`.
  std::set<std::string> crowded_jobs;  ///< They need a compaction now.

private:
  std::map<std::string, job_hints> jobs_;
  std::size_t total_bytes_ = 0;
};

}  // namespace scheduler
