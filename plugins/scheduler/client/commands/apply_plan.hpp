/// Works out what `troupe tasks apply` has to change, without calling a server.
#pragma once

#include <cstdint>
#include <map>
#include <string>
#include <vector>

#include "client/commands/job_source.hpp"

namespace troupe::cli {

struct job_change {
  /// `unschedule` replaces `remove` for a crontab's job while its command runs.
  enum class kind : std::uint8_t { create, update, remove, unschedule };
  kind action = kind::create;
  std::string job;
  const sourced_job* source = nullptr;  ///< Only for `create` and `update`.
  /// For `update`: lines such as `- tasks.pack.timeout: 5m` and `+ tasks.pack.timeout: 10m`.
  std::vector<std::string> differences = {};
  /// For `create`: the paused job that this one replaces, whose pause it takes over.
  std::string paused_like = {};
};

struct apply_plan {
  /// In the order of execution: a job is defined after the jobs that it refers to, and deleted
  /// before them. Deletions come last.
  std::vector<job_change> changes;
  std::vector<const sourced_job*> unchanged;
  std::vector<std::string> orphans;  ///< Jobs of these sets that have no file, and are not pruned.
  std::string errors;  ///< Lines for a terminal. If there are any, nothing is applied.
};

/// Returns an error for each job whose name an earlier one has.
std::string duplicate_job_errors(const std::vector<sourced_job>& jobs);

/// Returns the jobs that `job` follows, and the job that handles its failures.
std::vector<std::string> referenced_jobs(const scheduler::job_definition& job);

/// @param wanted has unique names, and outlives the plan.
/// @param stored has the server's jobs that are wanted or belong to the sets. If a job is to be
/// pruned, it also has the other jobs, which may refer to that one.
/// @param sets are those of the paths on the command line.
/// @param replaced_set is pruned even without `prune`, unless it is empty.
apply_plan plan_apply(const std::vector<sourced_job>& wanted,
                      const std::map<std::string, scheduler::job_definition>& stored,
                      const std::vector<std::string>& sets, bool prune,
                      const std::string& replaced_set = {});

}  // namespace troupe::cli
