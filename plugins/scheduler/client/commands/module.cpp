/// The commands that the scheduler adds to `troupe`.
#include <troupe/commands/plugin.hpp>

#include "client/commands/job_check.hpp"
#include "client/commands/task_verbs.hpp"
#include "client/commands/worker_verb.hpp"

namespace {

void add_suggestions_and_aliases(troupe::cli::command_spec& root) {
  auto& tasks = *root.find_subcommand("tasks");
  tasks.suggest("apply", {"create", "add", "schedule", "deploy"});
  tasks.suggest("apply --crontab FILE", {"cron", "crontab", "cronjob"});
  tasks.suggest("apply --dry-run", {"diff", "plan"});
  tasks.suggest("run", {"start", "submit", "trigger", "exec"});
  tasks.suggest("run --parameters JSON", {"--params", "--param", "--args", "--conf"});
  tasks.suggest("run --in DURATION", {"--delay", "--countdown", "--after"});
  tasks.suggest("run --at TIME", {"--eta", "--start-at"});
  tasks.suggest("run-many", {"start-many", "bulk", "batch"});
  tasks.suggest("runs --backlog JOB", {"backlog", "queued", "scheduled", "pending"});
  tasks.suggest("show", {"describe", "get"});
  tasks.suggest("explain", {"describe", "status", "why"});
  tasks.suggest("runs", {"history", "ps", "status"});
  tasks.suggest("runs --state failed", {"failed", "failures", "--failed"});
  tasks.suggest("rerun", {"retry", "restart", "repair", "clear"});
  tasks.suggest("logs", {"log", "tail", "output"});
  root.suggest("worker", {"tasks worker"});
  root.suggest("check", {"tasks check", "tasks validate"});
  tasks.weak_alias("job")->weak_alias("jobs");
}

void add_scheduler_commands(troupe::cli::command_host& host) {
  troupe::cli::add_task_verbs(host.root, host.take);
  troupe::cli::add_worker_verb(host);
  host.add_file_checker(troupe::cli::check_job_file);
  add_suggestions_and_aliases(host.root);
}

}  // namespace

TROUPE_COMMANDS(add_scheduler_commands)
