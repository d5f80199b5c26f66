/// The parts of `tasks`.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include <troupe/base/text.hpp>
#include <troupe/commands/command_spec.hpp>
#include <troupe/commands/reconnector.hpp>
#include <troupe/commands/workplace.hpp>
#include <troupe/commands/values.hpp>

#include "client/commands/json_output.hpp"
#include "client/tasks.hpp"

namespace troupe::cli {

/// What the words behind `tasks` may say; each command has some of it.
struct task_wish {
  std::string mount;
  task_target on;
  std::string file;
  std::string key;
  value_source parameters;
  std::string state;
  std::uint32_t limit = 100;
  std::string from, until;  ///< Valid times, or empty. `backfill` also takes dates.
  std::uint32_t at_a_time = 1;
  std::optional<std::int64_t> priority;
  std::optional<std::int64_t> run_priority;
  std::string pool;
  std::optional<std::int64_t> pool_limit;
  bool paused = false, resumed = false;
  bool all = false;  ///< jobs
  bool wait = false;
  bool follow = false;
  double max_outage_s = unlimited_outage;
  std::uint32_t attempt = 0;  ///< Zero means the newest one.
  double max_wait_s = -1;     ///< Negative if the wait has no limit.
  bool latest = false, now = false, force = false;
  std::vector<std::string> paths;
  std::string crontab, job_set, prefix;
  bool dry_run = false, prune = false, user_column = false;
  std::string tenant, start_at;  ///< `start_at` is a valid time, or empty.
  std::optional<std::string> only_tenant;
  double delay_s = 0;
  bool failed = false, backlog = false, newest_first = false;
  std::vector<std::string> labels, costs;  ///< Each is a list with commas.
  double patience_s = 0;
  std::string worker;
  bool undo = false, no_wait = false;
};

/// Declares `tasks` and its subcommands.
void add_task_verbs(command_spec& app, const take_job& take);

using task_job = int (*)(const task_wish& wish, task_door& door, workplace& at);

/// Prints a sentence on stderr if that is a terminal, to explain a bare value on stdout.
void tell_terminal(workplace& at, const std::string& sentence);
/// Reports a stored definition. A terminal gets a sentence, and a pipe only the number.
void show_revision(const std::string& job, std::int64_t revision, workplace& at);
/// Returns "1 run" or "2 runs".
inline std::string count_of(std::size_t count, const std::string& noun) {
  return formatted("{} {}{}", count, noun, count == 1 ? "" : "s");
}
/// Omits the runs. Returns an empty summary if the job is missing, corrupt or closed to the caller.
tasks::job_facts summary_if_readable(const task_wish& wish, task_door& door);
/// Returns the line that refuses to delete a job with runs in its backlog, or an empty text.
std::string backlog_loss_error(const tasks::job_facts& job);
/// Says on stderr how to repair the job's failed runs, if it has any.
void report_repairable_runs(const tasks::job_facts& job, workplace& at);
/// Whether `--now` is given or implied: a task must not wait for a run that waits for it.
bool starts_now(const task_wish& wish);
/// Says on stderr why a run waits, unless `reason` is empty.
void report_waiting(const std::string& run, const std::string& reason, workplace& at);
using table_line = std::vector<std::string>;
/// Returns a JSON object for each line, with the columns as its keys.
json_value objects_of_table(const table_line& columns, const std::vector<table_line>& lines);
/// Returns the jobs that the caller may read.
std::vector<tasks::job_facts> all_jobs(const std::string& mount, task_door& door);

int apply_jobs(const task_wish& wish, task_door& door, workplace& at);
int start_job_run(const task_wish& wish, task_door& door, workplace& at);
void add_placement(command_spec& command, task_wish& wish);
int start_many_runs(const task_wish& wish, task_door& door, workplace& at);
int change_priority(const task_wish& wish, task_door& door, workplace& at);
int change_drain(const task_wish& wish, task_door& door, workplace& at);
void add_backlog_list(command_spec& command, task_wish& wish);
void add_backlog_deletion(command_spec& command, task_wish& wish);
int delete_job_or_run(const task_wish& wish, task_door& door, workplace& at);
int configure_pool(const task_wish& wish, task_door& door, workplace& at);
int remove_pool(const task_wish& wish, task_door& door, workplace& at);
int backfill_runs(const task_wish& wish, task_door& door, workplace& at);
int dismiss_fire_times(const task_wish& wish, task_door& door, workplace& at);
int release_restored_runs(const task_wish& wish, task_door& door, workplace& at);
int rerun_tasks(const task_wish& wish, task_door& door, workplace& at);
/// Skips a task, or marks it as succeeded.
int mark_task(tasks::action action, const task_wish& wish, task_door& door, workplace& at);

// Those that only look.
int show_jobs(const task_wish& wish, task_door& door, workplace& at);
int show_definition(const task_wish& wish, task_door& door, workplace& at);
int show_runs(const task_wish& wish, task_door& door, workplace& at);
int explain_run(const task_wish& wish, task_door& door, workplace& at);
int show_result(const task_wish& wish, task_door& door, workplace& at);
/// Prints the progress of the run until it has ended. Returns `exit_ok` only if it succeeded.
int wait_for_run(const task_wish& wish, task_door& door, workplace& at);
int show_workers(const task_wish& wish, task_door& door, workplace& at);
int show_pools(const task_wish& wish, task_door& door, workplace& at);
int show_waiting(const task_wish& wish, task_door& door, workplace& at);

/// Returns the `name_hint` for the command's job.
std::string job_name_hint(const task_wish& wish, workplace& at);

}  // namespace troupe::cli
