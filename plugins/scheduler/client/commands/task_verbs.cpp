#include "client/commands/task_verbs.hpp"

#include <unistd.h>

#include <cstdlib>
#include <limits>
#include <memory>
#include <ostream>
#include <vector>

#include <troupe/base/text.hpp>
#include <troupe/commands/recipe_commands.hpp>
#include <troupe/commands/times.hpp>

#include "client/commands/apply_warnings.hpp"
#include "client/commands/codec/job_file.hpp"
#include "client/commands/job_check.hpp"
#include "client/commands/job_source.hpp"
#include "client/commands/log_views.hpp"
#include "client/commands/missing_workers.hpp"
#include "client/commands/task_names.hpp"
#include "client/commands/word_checks.hpp"
#include "codec/job_codec.hpp"

namespace troupe::cli {
namespace {

constexpr const char* force_deletion_help = "Delete a job even if runs wait in its backlog";

int wrong(workplace& at, const std::string& words) {
  at.err << "troupe: " << words << '\n';
  return exit_usage;
}

scheduler::job_definition define_encoded_job(const job_file::entry& entry, const task_wish& wish,
                                             task_door& door, workplace& at) {
  const auto written = scheduler::decode_job(entry.job).value_or(scheduler::job_definition{});
  auto job = written;
  // A copy from `tasks show` names its original's set, whose next `--prune` would delete it.
  job.job_set.clear();
  // The server reports the other errors.
  if (const auto error = settle_dependent_keys(job, entry.tree); error && check_new_job(job))
    throw call_refused(harmless(*error));
  const auto bytes = job == written ? entry.job : std::string{scheduler::encode(job).view()};
  if (const auto error = scheduler::definition_size_error(job))
    throw call_refused(harmless(*error));
  const auto is_programs = [&] {
    auto named = wish;
    named.on.job = job.name;
    return summary_if_readable(named, door).by_program;
  };
  const bool was_programs = is_programs();
  const auto revision = door.define(wish.mount, bytes);
  if (was_programs && !is_programs()) at.err << takeover_warning(job.name);
  show_revision(job.name, revision, at);
  at.err << describe_schedule(bytes);
  return job;
}

int define(const task_wish& wish, task_door& door, workplace& at) {
  const bool from_stdin = wish.file == "-";
  if (from_stdin && at.in_shell)
    return wrong(at, "the shell reads its commands from stdin; name a FILE instead of -");
  const auto name = from_stdin ? "stdin" : wish.file;
  const auto text = read_job_input(wish.file);
  if (!text) return wrong(at, text.error().message + '\n' + job_file_sample);
  if (text->empty())
    return wrong(
        at, formatted("{} is empty; a job needs `name` and `tasks`\n{}", name, job_file_sample));
  const auto file = read_job_file(name, *text);
  if (const auto error = file.jobs.empty() ? foreign_file_error(name, *text) : std::nullopt) {
    at.err << *error << job_file_sample << '\n';
    return exit_usage;
  }
  if (file.jobs.empty() && looks_like_crontab(*text))
    return wrong(
        at, formatted("{} is a crontab; use `troupe tasks apply --crontab {}`", name, wish.file));
  at.err << file.errors;
  if (file.jobs.empty()) at.err << job_file_sample << '\n';
  std::vector<scheduler::job_definition> defined;
  defined.reserve(file.jobs.size());
  for (const auto& entry : file.jobs)
    defined.push_back(define_encoded_job(entry, wish, door, at));
  warn_of_missing_workers(defined, wish.mount, door, at);
  return file.jobs.empty() ? exit_usage : exit_ok;
}

int act(tasks::action what, const task_wish& wish, task_door& door, workplace& at) {
  door.call(tasks::control{.action = what,
                           .job = wish.on.job,
                           .run = wish.on.run,
                           .task = wish.on.task,
                           .mount = wish.mount});
  at.show.done();
  return exit_ok;
}
/// Either a job or one of its tasks, or all jobs.
int act_on_some(tasks::action on_all, tasks::action on_job, tasks::action on_task,
                const task_wish& wish, task_door& door, workplace& at) {
  if (wish.all) return act(on_all, wish, door, at);
  if (wish.on.job.empty()) return wrong(at, "name a JOB, or pass --all");
  return act(wish.on.task.empty() ? on_job : on_task, wish, door, at);
}
int pause(const task_wish& wish, task_door& door, workplace& at) {
  return act_on_some(tasks::action::pause_all, tasks::action::pause_job, tasks::action::pause_task,
                     wish, door, at);
}
int resume(const task_wish& wish, task_door& door, workplace& at) {
  return act_on_some(tasks::action::resume_all, tasks::action::resume_job,
                     tasks::action::resume_task, wish, door, at);
}
int cancel(const task_wish& wish, task_door& door, workplace& at) {
  return act(wish.on.task.empty() ? tasks::action::cancel_run : tasks::action::cancel_task, wish,
             door, at);
}
int stop_backfill(const task_wish& wish, task_door& door, workplace& at) {
  return act(tasks::action::stop_backfill, wish, door, at);
}
int hand_over(const task_wish& wish, task_door& door, workplace& at) {
  door.call(
      tasks::control{.action = tasks::action::hand_over, .job = wish.on.job, .mount = wish.mount});
  at.show.done();
  tell_terminal(at, "a program's `define` may now replace the job " + wish.on.job);
  return exit_ok;
}
int skip(const task_wish& wish, task_door& door, workplace& at) {
  return mark_task(tasks::action::skip_task, wish, door, at);
}
int succeed(const task_wish& wish, task_door& door, workplace& at) {
  return mark_task(tasks::action::mark_success, wish, door, at);
}

/// A command that changes a run needs its name, because a newer run can start at any moment.
bool accepts_latest(task_job how) {
  return how == explain_run || how == show_result || how == show_log;
}

/// `refusal` is a `call_refused` or a `recipe_refusal`.
std::string hint_for_refusal(const auto& refusal, const task_wish& wish,
                             const std::string& typed_run, workplace& at) {
  const std::string message = refusal.what();
  if (typed_run != wish.on.run && wish.on.run.starts_with("h-") &&
      message.find(wish.on.run) != std::string::npos)
    return formatted("; {} is the name of the run {}", wish.on.run, harmless(typed_run));
  return refusal.recipe_code == "no_job" ? job_name_hint(wish, at) : "";
}

int with_door(task_job how, task_wish wish, workplace& at) {
  task_door door{at.with.native()};
  const auto typed_run = wish.on.run;
  try {
    wish.mount = scheduler_mount(wish.mount, at.with.mounts());
    if (accepts_latest(how) && means_newest_run(wish.on, wish.mount, door))
      wish.on.run = newest_run_of(wish.on.job, wish.mount, door);
    else if (!wish.on.run.empty())
      wish.on.run = run_named(wish.on.run, wish.on.job, wish.mount, door);
    return how(wish, door, at);
  } catch (const usage_error& error) {
    return wrong(at, error.what());
  } catch (const call_refused& why) {
    at.err << "troupe: " << why.what() << hint_for_refusal(why, wish, typed_run, at) << '\n';
    return exit_refused;
  } catch (const recipe_refusal& refusal) {
    at.err << "troupe: " << harmless(refusal.what())
           << hint_for_refusal(refusal, wish, typed_run, at) << '\n';
    return refusal.error == error_code::operation_timeout ? exit_unreachable : exit_refused;
  }
}

/// Declares commands below `tasks`.
class declarer {
public:
  declarer(command_spec& under, const take_job& take) : under_(under), take_(take) {
    under.add_option("--mount", wish_->mount,
                     "The component or its mount, if it is not the default");
  }

  /// `example` has the arguments after the command's name.
  command_spec& add(const std::string& name, const char* summary, task_job how,
                    const std::string& example) {
    auto& command = *under_.add_subcommand(name, summary);
    command.example(formatted("tasks {}{}", name, example.empty() ? "" : " " + example));
    command.callback([take = take_, wish = wish_, how, &command] {
      if (how == backfill_runs && command.get_option("--at-a-time")->given()) wish->now = true;
      take([wish, how](workplace& at) { return with_door(how, *wish, at); });
    });
    return command;
  }
  /// Of a job, a run and a task: the first `needed` have to be there, `most` may.
  command_spec& about(command_spec& command, int needed, int most,
                      const char* run_help = "The run's name, k-KEY, fire time or date") {
    const struct {
      const char* name;
      std::string& value;
      const char* help;
    } words[] = {{"JOB", wish_->on.job, "The job's name"},
                 {"RUN", wish_->on.run, run_help},
                 {"TASK", wish_->on.task, "The task's name, such as pack, or pack~0 in a fan-out"}};
    for (int i = 0; i < most; ++i)
      command.add_option(words[i].name, words[i].value, words[i].help)
          ->required(i < needed)
          ->check(not_empty_word);
    command.complete_with([most](session& with, const std::vector<std::string>& given) {
      return std::ssize(given) < most ? complete_task_names(with, given)
                                      : std::vector<std::string>{};
    });
    return command;
  }
  task_wish& wish() { return *wish_; }

private:
  command_spec& under_;
  const take_job& take_;
  const std::shared_ptr<task_wish> wish_ = std::make_shared<task_wish>();
};

void add_views(declarer& to) {
  to.add("jobs", "List the jobs, their next fire times, and which are failing", show_jobs, "");
  to.about(to.add("show", "Print a job's definition as a job file", show_definition, "etl"), 1, 1);
  auto& runs = to.about(to.add("runs", "List current and past runs of one job or of all jobs",
                               show_runs, "etl --state failed"),
                        0, 1);
  runs.example("tasks runs --state failed");
  runs.add_option("--state", to.wish().state, "List only the runs in this state")
      ->one_of({"active", "succeeded", "failed", "cancelled"});
  runs.add_option("--from", to.wish().from, "The earliest fire time, such as 2026-11-22T05:00:00Z")
      ->check(problem_of_bound);
  runs.add_option("--until", to.wish().until, "The latest fire time")->check(problem_of_bound);
  runs.add_option("-n,--limit", to.wish().limit, "The maximum number of runs")
      ->between(1, 100'000)
      ->show_default();
  runs.add_flag("--newest-first", to.wish().newest_first, "Begin with the run that started last")
      ->needs(runs.get_option("JOB"));
  add_backlog_list(runs, to.wish());
  const char* const run_help = "The run's name, k-KEY, fire time or date, or latest for the newest";
  to.about(to.add("explain", "Show a run's tasks and attempts, or why a job did not run",
                  explain_run, "etl latest"),
           1, 2, run_help);
  to.about(to.add("result", "Print the result of a task", show_result, "etl first pack"), 2, 3,
           run_help)
      .footer("TASK defaults to the run's only final task, on which no other task depends.");
  auto& logs =
      to.about(to.add("logs", "Print the stored output of a run or a task", show_log, "etl"), 1, 3,
               run_help);
  logs.example("tasks logs etl first pack --follow");
  logs.footer(
      "RUN defaults to the newest run that is not waiting, and TASK to its failed tasks, or else "
      "all.");
  logs.add_option("--attempt", to.wish().attempt, "The attempt's number (default: the newest)")
      ->positive()
      ->needs(logs.get_option("TASK"));
  auto* const follow =
      logs.add_flag("-f,--follow", to.wish().follow,
                    "Keep printing until the attempt, or without TASK the run, has ended");
  add_max_outage(logs, to.wish().max_outage_s)->needs(follow);
  to.add("workers", "List the workers and their load", show_workers, "");
  to.add("pools", "List the pools with their limits and usage", show_pools, "");
  to.add("waiting", "Show which kinds of tasks wait for a worker, and why", show_waiting, "");
}

void add_apply(declarer& to) {
  auto& apply = to.add("apply", "Create and update jobs from job files or a crontab", apply_jobs,
                       "jobs/ --prune");
  apply.footer(job_file_sample);
  apply.example("tasks apply --crontab /etc/crontab --dry-run");
  apply.add_option("-f,PATH", to.wish().paths, "Job files, or directories that contain them")
      ->local_path()
      ->check(not_empty_word);
  auto* const table = apply
                          .add_option("--crontab", to.wish().crontab,
                                      "Replace the jobs of this crontab; - is stdin")
                          ->type_name("FILE")
                          ->local_path()
                          ->check(not_empty_word);
  apply
      .add_flag("--user-column", to.wish().user_column,
                "The crontab names a user before each command, as /etc/crontab does")
      ->needs(table);
  apply
      .add_option("--prefix", to.wish().prefix, "Begin the names of the crontab's jobs with NAME-")
      ->type_name("NAME")
      ->check(problem_of_prefix)
      ->needs(table);
  apply.add_flag("--dry-run", to.wish().dry_run,
                 "Only check and print the changes; print a crontab as job files");
  apply.add_flag("--prune", to.wish().prune,
                 "Delete the jobs that an earlier apply took from this set, and that it now lacks");
  apply.add_flag("--force", to.wish().force, force_deletion_help)
      ->needs_one_of({apply.get_option("--prune"), table});
  apply
      .add_option("--job-set", to.wish().job_set,
                  "The set's name (default: the Git remote or the host, and the path)")
      ->type_name("NAME")
      ->check(not_empty_word);
}

void add_waiting(command_spec& command, task_wish& wish) {
  command.add_flag("--wait", wish.wait,
                   "Show progress until the run ends; exit with 0 only if it succeeded");
  add_duration(command, "--max-wait", wish.max_wait_s,
               "Like --wait, but exit with 3 if the run is still active after this time");
}

void add_bulk_start(declarer& to) {
  auto& command = to.add("run-many", "Start a run for each line of a file", start_many_runs,
                         "deliver parcels.jsonl");
  to.about(command, 1, 1)
      .footer(R"(A line is a JSON object with any of these fields:
  {"key": "p7", "parameters": {"to": "Oslo"}, "tenant": "acme", "priority": 5,
   "labels": ["van"], "costs": {"north": 0, "east": 5}, "patience_ms": 600000}
Use delay_ms or start_at_ms for a later start. The command stops at the first
line that is refused. If you repeat it, each line without a key runs again.)")
      ->add_option("FILE", to.wish().file, "One JSON object per line, or - for stdin")
      ->local_path()
      ->required();
}

void add_steering(declarer& to) {
  auto& priority = to.add("priority", "Change the priority of a run or of one task",
                          change_priority, "deliver first 9");
  to.about(priority, 2, 3).example("tasks priority etl first pack 9");
  priority.footer("Without TASK, PRIORITY follows RUN, and applies to the whole run.");
  priority.add_option("PRIORITY", to.wish().priority, "0 (lowest) to 9 (highest)");
  auto& drain = to.add("drain", "Give a worker no new tasks, and print how many it still has",
                       change_drain, "north-1");
  drain.add_option("WORKER", to.wish().worker, "The worker's name")->required();
  drain.add_flag("--undo", to.wish().undo, "Let the worker take tasks again");
}

void add_beginnings(declarer& to) {
  to.add("define", "Create or update a job from a YAML or JSON file", define, "etl.yaml")
      .footer(job_file_sample)
      ->add_option("FILE", to.wish().file, "The job file, or - for stdin")
      ->local_path()
      ->required();
  auto& run_command =
      to.add("run", "Start a run of a job", start_job_run, "etl --key first --wait");
  to.about(run_command, 1, 1);
  run_command.example("tasks run deliver --key order:17 --in 2h --tenant acme");
  run_command
      .add_option(
          "--key", to.wish().key,
          "Any text; it starts no second run until its run is deleted or has been over for the "
          "scheduler's keep_runs, or with unique_keys for history_days (default: a new key)")
      ->check(problem_of_key);
  auto* const delay =
      add_duration(run_command, "--in", to.wish().delay_s, "Start the run after this time");
  run_command
      .add_option("--at", to.wish().start_at, "Start it at a time, such as 2026-11-22T05:00:00Z")
      ->type_name("TIME")
      ->check(problem_of_time)
      ->excludes(delay);
  run_command
      .add_option("--tenant", to.wish().tenant, "Its customer; in the backlog, tenants take turns")
      ->type_name("NAME")
      ->check(not_empty_word);
  add_value(run_command, "--parameters", to.wish().parameters,
            "Input for all tasks (default: the job's parameters)");
  run_command
      .add_option("--priority", to.wish().run_priority,
                  "The priority of all its tasks; 9 is the highest (default: each task's own)")
      ->between(scheduler::least_priority, scheduler::most_priority);
  add_placement(run_command, to.wish());
  add_waiting(run_command, to.wish());
  add_bulk_start(to);
  auto& range = to.about(to.add("backfill", "Start the missing runs of a past time range",
                                backfill_runs, "etl 2026-11-01 2026-11-22"),
                         1, 1);
  range
      .add_option("FROM", to.wish().from,
                  "The first date in the job's time zone, or a time such as 2026-11-22T05:00:00Z")
      ->required()
      ->check(problem_of_time_or_date);
  range.add_option("UNTIL", to.wish().until, "The last date or time, which is included")
      ->required()
      ->check(problem_of_time_or_date);
  range
      .add_option("--at-a-time", to.wish().at_a_time,
                  "The maximum number of active backfill runs; implies --now")
      ->show_default();
  range.add_flag("--force", to.wish().force,
                 "Include fire times that may have run, but whose history was evicted or lost");
  auto& dismiss = to.about(to.add("dismiss", "Drop the fire times and runs that a restore has held",
                                  dismiss_fire_times, "etl"),
                           0, 2);
  dismiss.add_flag("--all", to.wish().all, "Drop all jobs' held fire times and missed bookings")
      ->excludes(dismiss.get_option("JOB"));
  auto& release = to.about(
      to.add("release", "Let the runs that a restore has held go on", release_restored_runs, "etl"),
      0, 2);
  release.add_flag("--all", to.wish().all, "Release the held runs of all jobs")
      ->excludes(release.get_option("JOB"));
  release.add_flag("--no-wait", to.wish().no_wait, "Also stop waiting for the restore's lost runs")
      ->needs(release.get_option("JOB"))
      ->excludes(release.get_option("RUN"));
}

void add_controls(declarer& to) {
  const auto some = [&to](command_spec& command) {
    to.about(command, 0, 3).get_option("RUN")->needs(command.get_option("TASK"));
    command.add_flag("--all", to.wish().all, "Change the global pause, not each job's own pause")
        ->excludes(command.get_option("JOB"));
  };
  some(to.add("pause", "Pause a job, all jobs or one waiting task", pause, "etl"));
  some(to.add("resume", "Resume a job, all jobs or one task", resume, "etl"));
  to.about(to.add("cancel", "Cancel a run or one task", cancel, "etl first"), 2, 3);
  auto& rerun = to.about(
      to.add("rerun", "Repeat a run's unsuccessful tasks", rerun_tasks, "etl first"), 1, 2);
  rerun.example("tasks rerun etl first --task pack --latest");
  rerun.example("tasks rerun deliver --failed");
  rerun.add_flag("--failed", to.wish().failed, "Repair all failed runs of the job");
  rerun
      .add_option("--task", to.wish().on.task,
                  "Repeat this task and all tasks below it, even if they succeeded")
      ->type_name("NAME")
      ->check(not_empty_word);
  rerun.add_flag("--latest", to.wish().latest,
                 "Use the job's current definition instead of the run's own");
  add_waiting(rerun, to.wish());
  to.about(to.add("hand-over", "Let a program's `define` replace a job", hand_over, "etl"), 1, 1);
  to.about(to.add("stop-backfill", "Stop a backfill; active runs continue", stop_backfill, "etl"),
           1, 1);
  to.about(to.add("skip", "Mark a waiting or dead task as skipped; the run goes on", skip,
                  "etl first pack"),
           3, 3);
  to.about(to.add("succeed", "Mark a waiting or dead task as succeeded; the run goes on", succeed,
                  "etl first pack"),
           3, 3);
  auto& remove = to.add("delete", "Delete a job, one run or a job's backlog", delete_job_or_run,
                        "etl first");
  to.about(remove, 1, 2).add_flag("--force", to.wish().force, force_deletion_help);
  add_backlog_deletion(remove, to.wish());
  auto& pool =
      to.add("pool", "Limit the concurrent tasks of a pool", configure_pool, "db --limit 4");
  pool.add_option("POOL", to.wish().pool, "The pool (default: all tasks)")->check(not_empty_word);
  pool.add_option("--limit", to.wish().pool_limit, "The maximum number of assigned tasks")
      ->between(0, std::numeric_limits<std::uint32_t>::max());
  auto* const pause_flag =
      pool.add_flag("--pause", to.wish().paused, "Stop assigning the pool's tasks");
  pool.add_flag("--resume", to.wish().resumed, "End the pool's pause")->excludes(pause_flag);
  to.add("delete-pool", "Remove an unused pool's limit, or the overall limit", remove_pool, "db")
      .add_option("POOL", to.wish().pool, "The pool (default: all tasks)")
      ->check(not_empty_word);
}

}  // namespace

void tell_terminal(workplace& at, const std::string& sentence) {
  if (::isatty(STDERR_FILENO) != 0) at.err << harmless(sentence) << '\n';
}

bool starts_now(const task_wish& wish) {
  const char* const own_job = std::getenv("TROUPE_JOB");
  return wish.now || (own_job != nullptr && wish.on.job == own_job);
}

void report_waiting(const std::string& run, const std::string& reason, workplace& at) {
  if (!reason.empty())
    at.err << "troupe: the run " << harmless(formatted("{} waits its turn: {}", run, reason))
           << '\n';
}

void add_task_verbs(command_spec& app, const take_job& take) {
  auto& command = *app.add_subcommand("tasks", "Define, run and inspect the scheduler's jobs");
  command.require_subcommand();
  declarer to{command, take};
  add_beginnings(to);
  add_apply(to);
  add_views(to);
  add_controls(to);
  add_steering(to);
  for (const char* const name : {"run", "backfill", "rerun", "skip", "succeed"})
    command.find_subcommand(name)->add_flag(
        "--now", to.wish().now, "Do not wait for the job's other runs, whatever its overlap");
  const auto exclude = [&](const char* name, const char* option,
                           std::initializer_list<const char*> others) {
    auto& verb = *command.find_subcommand(name);
    for (const char* const other : others)
      verb.get_option(option)->excludes(verb.get_option(other));
  };
  exclude("run", "--now", {"--in", "--at"});
  exclude("rerun", "--failed", {"RUN", "--task", "--now", "--wait", "--max-wait"});
  command.find_subcommand("jobs")->alias("list");
}

}  // namespace troupe::cli
