/// Lists of jobs and workers, for callers that cannot decode the scheduler's records.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "decisions/archive/outcome.hpp"
#include "decisions/calls/queries.hpp"
#include "decisions/nodes/backlog_store.hpp"
#include "decisions/nodes/book.hpp"

namespace scheduler {

struct job_status {
  std::string job;
  bool quarantined = false;  ///< If set, the following fields are empty.
  bool paused = false;
  std::uint32_t revision = 0;  ///< Of the current definition.
  std::string schedule = {}, zone = {};
  std::uint32_t tasks = 0, active_runs = 0;
  instant next = 0;                  ///< The next fire time; 0 if there is none.
  std::vector<run_facts> runs = {};  ///< The newest first.
  bool failing = false;              ///< The newest finished run has failed.
  instant last_success = 0;
  std::string job_set = {};
  std::uint32_t held_fire_times = 0;
  end_counts recent = {};
  bool by_program = false;
  backlog_status backlog = {};
  std::uint32_t repairable_runs = 0;  ///< The failed runs outside the history.
  bool is_deleted = false;            ///< If set, only `job` and `revision` have values.
  std::uint32_t queued = 0;
  instant last = 0;  ///< The time up to which the schedule has been followed.
  std::uint32_t held_without_run = 0;
  std::uint32_t hidden_followers = 0;  ///< The followers that the caller may not read.
};

struct job_page {
  std::vector<job_status> jobs;
  std::string next;  ///< The name after which the next page begins; empty on the last page.
  bool all_paused = false;
  std::vector<job_status> deleted_jobs = {};  ///< Their deletion is in progress.
};

struct job_details {
  job_status status;
  job_definition definition;
};

struct worker_status {
  std::string worker;
  worker_record settings;
  troupe::session_id session;
  instant since = 0;
  std::uint32_t tasks = 0;
  std::vector<std::string> assignments = {};  ///< The first few, if the caller may read the inbox.
  bool is_stalled = false;
  bool is_drained = false;  ///< By an operator.
  std::int64_t task_load = 0;
  resources used = {};
  std::string error = {};  ///< Why the znode is invalid or missing; the worker gets no tasks.
  std::vector<std::string> ignored_keys = {};
};

struct worker_page {
  std::vector<worker_status> workers;
  std::string next;          ///< The name after which the next page begins; empty on the last page.
  bool is_complete = false;  ///< The caller may read all workers.
  std::vector<worker_status> invalid_workers = {};  ///< Their name or record is invalid.
};

struct pool_status {
  std::string pool;
  std::optional<pool_record> record = {};  ///< Empty if the pool is quarantined.
};

struct pool_page {
  std::vector<pool_status> pools;
  std::string next;  ///< The name after which the next page begins; empty on the last page.
};

struct waiting_status {
  std::string kind;
  class_record record;
  instant since = 0;  ///< In calendar time.
};

struct waiting_page {
  std::vector<waiting_status> kinds;
  std::string next;  ///< The name after which the next page begins; empty on the last page.
};

/// Leaves out the jobs whose definition `caller` may not read.
/// @param search a part of the name, in any case
job_page list_jobs(book& with, const std::string& after, const troupe::identities& caller,
                   const std::string& search, bool only_failing);

/// Refuses if the job or the revision does not exist, or if `caller` may not read the definition.
/// @param revision 0 for the current one
job_details describe_job(book& with, const std::string& job, std::uint32_t revision,
                         const troupe::identities& caller);

/// Refuses unless `caller` may list the workers. Leaves out workers whose znode it may not read.
/// A drained worker is also listed while it is offline, without a session.
worker_page list_workers(book& with, const std::string& after, const troupe::identities& caller);

/// Leaves out the pools that `caller` may not read.
pool_page list_pools(book& with, const std::string& after, const troupe::identities& caller);

/// Leaves out the kinds of the jobs that `caller` may not read.
waiting_page list_waiting(book& with, const std::string& after, const troupe::identities& caller);

}  // namespace scheduler
