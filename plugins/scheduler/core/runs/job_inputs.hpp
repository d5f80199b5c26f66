/// Checks and resolves a job's inputs, and checks its `skip_dates`, `on_failure` and `job_set`.
#pragma once

#include <string>
#include <string_view>
#include <vector>

#include "core/runs/job.hpp"

namespace scheduler {

/// Returns what is wrong with these keys, as a sentence about the job; empty if nothing is.
std::string problem_of_inputs(const job_definition& job);

/// The job's variables, overridden by the task's.
variables env_of(const job_definition& job, const task_definition& task);
/// The job's and the task's secrets, sorted and without duplicates.
std::vector<std::string> secrets_of(const job_definition& job, const task_definition& task);
inline bool has_secrets(const job_definition& job, const task_definition& task) {
  return !job.secrets.empty() || !task.secrets.empty();
}

/// A worker has one internal label for each feature that it announces. No real label has a colon.
inline constexpr std::string_view feature_label_prefix = "feature:";
/// The task's demand, with the kind of worker and, as its last labels, the features that it needs.
demand demand_with_features(const job_definition& job, const task_definition& task);

}  // namespace scheduler
