/// Warns when a pool gets tasks that its actors were probably not written for.
#pragma once

#include <string>
#include <utility>

#include <troupe/base/text.hpp>
#include <troupe/sdk/log.hpp>

#include "core/znodes/layout.hpp"

namespace troupe::tasks {

class job_notices {
public:
  /// The pool does not run the task's command. A repeated notice is dropped.
  void command_unused(const std::string& worker, const ::scheduler::task_name& task,
                      const char* reason, bool has_labels) {
    if (std::exchange(last_command_notice_, task.job + reason) == task.job + reason) return;
    sdk::log::warning("scheduler_command_unused",
                      {{"worker", worker},
                       {"task", ::scheduler::entry_of(task)},
                       {"reason", reason},
                       {"do", has_labels ? "remove the task's command, or change its labels"
                                         : "give the pool a name that no other worker uses"}});
  }

  /// A pool without `jobs` has got a task of this job.
  void got_job(const std::string& worker, const std::string& job) {
    if (first_job_.empty()) first_job_ = job;
    if (job == first_job_ || std::exchange(has_several_jobs_, true)) return;
    sdk::log::warning("scheduler_pool_takes_all_jobs",
                      {{"worker", worker},
                       {"jobs", formatted("{}, {}", first_job_, job)},
                       {"do", "set the pool's `jobs`; \"*\" takes all jobs on purpose"}});
  }

private:
  std::string last_command_notice_;  ///< Its job and its reason.
  std::string first_job_;
  bool has_several_jobs_ = false;
};

}  // namespace troupe::tasks
