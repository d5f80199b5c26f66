/// Read-only decisions for metrics and findings.
#pragma once

#include <cstdint>
#include <span>
#include <string>
#include <vector>

#include "decisions/nodes/backlog_store.hpp"
#include "decisions/nodes/book.hpp"

namespace scheduler {

struct job_health {
  std::string job;
  bool exists = false;  ///< False also if the job is being deleted, or is corrupt.
  bool failing = false;
  instant last_success = 0;
  instant last_missed = 0;  ///< When the newest missed fire time was noticed.
  bool is_open = false;     ///< No ACL restricts reading the job.
  bool is_quota_full = false;
  bool is_retention_cut_short = false;
  std::string path = {};    ///< The znode whose grants govern the job.
  std::string held = {};    ///< The range of its held fire times; empty if there are none.
  bool is_overdue = false;  ///< It has missed an SLA in the last hour, or that run is still active.
  bool is_unannounced = false;  ///< In the last hour, a failure has not reached its `on_failure`.
  bool is_always_replaced = false;
  instant last_lost = 0;  ///< Like `last_missed`, for the fire times of a restore's lost interval.
  backlog_status backlog = {};
  bool is_backlog_full = false;        ///< It has nine tenths of the runs that it may have.
  std::uint32_t evicted_failures = 0;  ///< Only with `is_retention_cut_short`.
  std::string upgrade_changes = {};    ///< Empty once the job's record `is_upgraded`.
};

struct job_survey {
  std::vector<job_health> jobs;
  instant now = 0;
};

inline constexpr std::size_t max_surveyed_jobs = 500;
job_survey survey_jobs(book& with, std::span<const std::string> jobs);

struct troubled_worker {
  std::string worker;
  std::string path;      ///< The znode whose grants govern the worker.
  std::string problem;   ///< Completes "The worker w1".
  bool is_open = false;  ///< No ACL restricts reading the worker's znode, which has the same names.
};

struct worker_survey {
  std::vector<troubled_worker> hung = {};  ///< They have hung handlers, or are stalled.
  std::vector<troubled_worker> without_jobs = {};
  std::string next = {};  ///< The worker after which the next page begins; empty on the last page.
};

worker_survey survey_workers(book& with, const std::string& after_worker);

}  // namespace scheduler
