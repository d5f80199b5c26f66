/// `troupe tasks delete`, and the check that keeps a deletion from dropping a backlog unnoticed.
#include <ostream>
#include <string>

#include "commands/task_verbs.hpp"

namespace troupe::cli {
namespace {

/// Returns an empty summary for a job that is missing, corrupt, or closed to the caller.
tasks::job_facts summary_before_deletion(const task_wish& wish, task_door& door) try {
  const auto described =
      door.call_if_supported(tasks::describe_job{.job = wish.on.job, .mount = wish.mount});
  return described ? described->summary.value_or(tasks::job_facts{}) : tasks::job_facts{};
} catch (const call_refused&) {
  return {};
}

}  // namespace

std::string backlog_loss_error(const tasks::job_facts& job) {
  if (!job.backlog || job.backlog->runs == 0) return "";
  return "troupe: deleting the job " + job.job + " would drop " +
         count_of(job.backlog->runs, "run") + " in its backlog; see `troupe tasks runs " + job.job +
         " --backlog`, and pass --force to delete the job anyway\n";
}

int delete_job_or_run(const task_wish& wish, task_door& door, workplace& at) {
  const bool is_job = wish.on.run.empty();
  if (is_job && !wish.force) {
    const auto error = backlog_loss_error(summary_before_deletion(wish, door));
    at.err << error;
    if (!error.empty()) return exit_refused;
  }
  door.call(tasks::control{.action = is_job ? tasks::action::delete_job : tasks::action::delete_run,
                           .job = wish.on.job,
                           .run = wish.on.run,
                           .mount = wish.mount});
  at.show.done();
  return exit_ok;
}

}  // namespace troupe::cli
