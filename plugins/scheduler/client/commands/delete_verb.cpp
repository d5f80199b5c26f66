/// `troupe tasks delete`, and the check that keeps a deletion from dropping a backlog unnoticed.
#include <chrono>
#include <ostream>
#include <string>
#include <thread>

#include <troupe/base/text.hpp>

#include "client/commands/task_verbs.hpp"

namespace troupe::cli {
namespace {

int delete_backlog_runs(const task_wish& wish, task_door& door, workplace& at) {
  const auto reply = door.call(tasks::delete_backlog{.job = wish.on.job,
                                                     .tenant = wish.only_tenant.value_or(""),
                                                     .all_tenants = !wish.only_tenant,
                                                     .mount = wish.mount});
  at.show.number("runs", reply.runs);
  const auto is_cleaning_up = [&] {
    const auto backlog = summary_if_readable(wish, door).backlog;
    return backlog && backlog->deleting > 0;
  };
  while (is_cleaning_up())
    std::this_thread::sleep_for(std::chrono::milliseconds{100});
  return exit_ok;
}

}  // namespace

tasks::job_facts summary_if_readable(const task_wish& wish, task_door& door) try {
  const tasks::describe_job request{.job = wish.on.job, .mount = wish.mount};
  return door.call(request).summary.value_or(tasks::job_facts{});
} catch (const call_refused&) {
  return {};
}

void add_backlog_deletion(command_spec& command, task_wish& wish) {
  command.example("tasks delete deliver --backlog --tenant acme");
  auto* backlog = command.add_flag("--backlog", wish.backlog,
                                   "Delete only the runs in the backlog, and print their number");
  backlog->excludes(command.get_option("RUN"))->excludes(command.get_option("--force"));
  command.get_option("--force")->excludes(command.get_option("RUN"));
  command
      .add_option("--tenant", wish.only_tenant, "Only this tenant's runs; '' for those without one")
      ->type_name("NAME")
      ->needs(backlog);
}

std::string backlog_loss_error(const tasks::job_facts& job) {
  if (!job.backlog || job.backlog->runs == 0) return "";
  return formatted("troupe: deleting the job {} would drop {} in its backlog; see `troupe tasks "
                   "runs {} --backlog`, and pass --force to delete the job anyway\n",
                   job.job, count_of(job.backlog->runs, "run"), job.job);
}

int delete_job_or_run(const task_wish& wish, task_door& door, workplace& at) {
  if (wish.backlog) return delete_backlog_runs(wish, door, at);
  const bool is_job = wish.on.run.empty();
  if (is_job && !wish.force) {
    const auto error = backlog_loss_error(summary_if_readable(wish, door));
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
