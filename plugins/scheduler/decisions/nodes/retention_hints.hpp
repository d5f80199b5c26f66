/// The leader's notes about the past of each job: its finished runs, history and logs.
#pragma once

#include <array>
#include <cstddef>
#include <map>
#include <set>
#include <string>

#include <troupe/base/check.hpp>

#include "core/cron/schedule.hpp"

namespace scheduler {

/// What a znode counts against the limits of the tree and the mount.
inline std::size_t stored_bytes(const std::string& path, std::size_t data_bytes) {
  return 160 + path.size() + data_bytes;
}

/// The hints select a job and shorten searches. A decision that is rolled back may leave wrong
/// ones, so only the tree decides whether a record may go. For decisions, which run on one thread.
class retention_hints {
public:
  /// Nothing can be evicted up to this folder of the history, and up to this run.
  struct cursor {
    std::string folder = {}, run = {};
  };
  /// The times are elapsed time.
  struct job_hints {
    std::size_t bytes = 0;               ///< An estimate. Only `set_bytes` changes it.
    instant idle_until = 0;              ///< The job had nothing left to evict.
    std::array<cursor, 2> cursors = {};  ///< The second one is for failed runs.
    instant cursors_expire = 0;
    std::string checked_logs = {};  ///< The last run whose logs were checked for an owner.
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
  void forget(const std::string& job) {
    set_bytes(job, 0);
    jobs_.erase(job);
  }

  instant next_check = 0;              ///< Of `jobs_over_budget`.
  std::set<std::string> crowded_jobs;  ///< They are near their limit of runs.

private:
  std::map<std::string, job_hints> jobs_;
  std::size_t total_bytes_ = 0;
};

}  // namespace scheduler
