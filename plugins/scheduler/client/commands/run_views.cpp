/// The commands that follow one run: `explain`, `result` and `run --wait`.
#include <unistd.h>

#include <algorithm>
#include <map>
#include <optional>
#include <ostream>
#include <set>
#include <vector>

#include <troupe/base/text.hpp>
#include <troupe/commands/recipe_commands.hpp>
#include <troupe/commands/times.hpp>

#include "client/commands/explanation.hpp"
#include "client/commands/log_views.hpp"
#include "client/commands/run_description.hpp"
#include "client/commands/run_follower.hpp"
#include "client/commands/run_reports.hpp"
#include "client/commands/task_verbs.hpp"
#include "core/runs/cut_result.hpp"

namespace troupe::cli {
namespace {

tasks::describe_run_result describe_run(const task_wish& wish, task_door& door) {
  return door.call(tasks::describe_run{wish.on.job, wish.on.run, wish.mount});
}

/// The text has blanks for special characters, so errors and logs come from the call's fields.
explanation explained_lines(const tasks::describe_run_result& run) {
  auto lines = parse_explanation(run.text);
  std::vector<tasks::attempt_facts> attempts;  // In the order of the text.
  for (const auto& task : run.tasks)
    attempts.insert(attempts.end(), task.attempts.begin(), task.attempts.end());
  auto attempt = attempts.begin();
  for (auto& line : lines) {
    if (line.word(0) != "attempt" || attempt == attempts.end()) continue;
    if (auto* const error = line.field("error")) error->value = attempt->error;
    if (auto* const log = line.field("log")) log->value = attempt->log;
    ++attempt;
  }
  return lines;
}

/// Adds `waiting` to each READY task that lacks a worker, and returns the distinct reasons.
std::set<std::string> add_missing_workers(json_value& fields,
                                          const tasks::describe_run_result& run) {
  std::map<std::string, std::string> missing;
  for (const auto& task : run.tasks)
    if (!task.missing_worker.empty()) missing[task.task] = task.missing_worker;
  std::set<std::string> reasons;
  if (!fields.contains("tasks")) return reasons;
  for (auto& task : fields["tasks"]) {
    const auto found = missing.find(task.value("name", ""));
    if (found == missing.end()) continue;
    task["waiting"] = found->second;
    reasons.insert(found->second);
  }
  return reasons;
}

int no_result(const task_wish& wish, const std::string& reason, workplace& at) {
  at.err << "troupe: "
         << (wish.on.task.empty() ? "" : formatted("the task {} of ", harmless(wish.on.task)))
         << "the run " << wish.on.run << " has no result: " << harmless(reason) << '\n';
  return exit_refused;
}

/// Explains why the task has no record.
int missing_task(const task_wish& wish, task_door& door, workplace& at) {
  const auto described = describe_run(wish, door);
  const auto& text = described.text;
  if (!text.starts_with("run ")) return no_result(wish, text.substr(0, text.find('\n')), at);
  const auto summary = described.summary.value_or(tasks::run_facts{});
  if (summary.in_backlog) return no_result(wish, "the run has not started: " + summary.waiting, at);
  if (summary.evicted)
    return no_result(wish,
                     "the run has moved to the history early, because the scheduler was short of "
                     "room; read results sooner, or raise the job's quota, max_mount_bytes or "
                     "tree.max_bytes",
                     at);
  if (summary.archived)
    return no_result(wish,
                     "the run has moved to the history, which keeps no results; the scheduler's "
                     "option keep_runs sets how long results are kept while there is room",
                     at);
  return no_result(
      wish,
      formatted("the run has no such task; `troupe tasks explain {} {}` lists its tasks",
                wish.on.job, wish.on.run),
      at);
}

/// Only the description of the run names the task's worker.
std::string status_of_unfinished(const task_wish& wish, const tasks::describe_task_result& details,
                                 task_door& door) {
  const auto run = describe_run(wish, door);
  const auto found = std::ranges::find(run.tasks, wish.on.task, &tasks::task_facts::task);
  auto task = found == run.tasks.end() ? tasks::task_facts{} : *found;
  task.state = details.state;
  if (!task.attempts.empty()) task.attempts.back().error = details.error;
  return task_status(task);
}

/// Returns the only task on which no other depends, or an empty text if the run has no tasks.
std::string only_final_task(const task_wish& wish, task_door& door) {
  const auto run = describe_run(wish, door);
  if (!run.summary || run.summary->archived || run.summary->in_backlog) return "";
  const auto described = door.call(tasks::describe_job{
      .job = wish.on.job, .revision = run.summary->revision, .mount = wish.mount});
  const auto graph = described.definition.value_or(tasks::job{}).tasks;
  std::set<std::string> names;
  for (const auto& task : graph)
    names.insert(task.name);
  for (const auto& task : graph)
    for (const auto& upstream : task.depends_on)
      names.erase(upstream);
  if (names.size() > 1)
    throw usage_error(formatted("the run has {}; name a TASK, such as {} or {}",
                                count_of(names.size(), "final task"), *names.begin(),
                                *names.rbegin()));
  return names.empty() ? "" : *names.begin();
}

/// Adds the tenant, and a key that the run's name does not show, to the end of the run's line.
void add_key_and_tenant(explanation& lines, const tasks::run_facts& run) {
  if (lines.empty() || lines.front().word(0) != "run") return;
  auto& tokens = lines.front().tokens;
  if (!run.tenant.empty()) tokens.push_back({.key = "tenant", .value = run.tenant, .quoted = true});
  if (!run.key.empty() && !run.run.starts_with("k-"))
    tokens.push_back({.key = "key", .value = run.key, .quoted = true});
}

void add_placement_fields(json_value& run, const tasks::placement& placement) {
  if (!placement.labels.empty()) run["labels"] = placement.labels;
  for (const auto& cost : placement.costs)
    run["costs"][cost.name] = cost.amount;
  if (placement.patience.count() > 0) run["patience_ms"] = placement.patience.count();
}

/// A fanned-out task has no attempts; its tasks are listed themselves.
void print_failed_logs(const json_value& tasks, const task_wish& wish, task_door& door,
                       workplace& at) {
  constexpr std::size_t max_logs = 3;
  std::size_t failed = 0;
  for (const auto& task : tasks)
    if (task.at("state") == "dead" && !task.at("attempts").empty() && ++failed <= max_logs)
      print_log_end(wish.mount, {wish.on.job, wish.on.run, task.at("name").get<std::string>()},
                    door, at);
  if (failed > max_logs) {
    const auto more = failed - max_logs;
    at.err << more << (more == 1 ? " more task failed\n" : " more tasks failed\n");
  }
}

/// Returns an empty summary if the command is about a run, or if the job cannot be read.
tasks::job_facts explained_job(const task_wish& wish, task_door& door, workplace& at) try {
  if (!wish.on.run.empty()) return {};
  const auto described = door.call(tasks::describe_job{.job = wish.on.job, .mount = wish.mount});
  return described.summary.value_or(tasks::job_facts{});
} catch (const std::runtime_error& error) {
  at.err << "troupe: cannot tell whether the job is failing: " << harmless(error.what()) << '\n';
  return {};
}

void report_failed_run(const tasks::job_facts& job, workplace& at) {
  const auto& name = job.job;
  if (!job.failing) return;
  const auto failed = std::ranges::find(job.runs, tasks::state::failed, &tasks::run_facts::state);
  at.err << "troupe: the job is failing";
  if (failed == job.runs.end())
    at.err << "; see `troupe tasks runs " << name << " --state failed`\n";
  else
    at.err << ": its run " << harmless(failed->run) << " has failed; see `troupe tasks explain "
           << name << ' ' << harmless(failed->run) << "`\n";
}

}  // namespace

int explain_run(const task_wish& wish, task_door& door, workplace& at) {
  auto run = describe_run(wish, door);
  add_whole_errors(run, {wish.on.job, wish.on.run, wish.mount}, door);
  auto lines = explained_lines(run);
  json_value object{{"explanation", run.text}};
  object.update(explanation_fields(lines));
  const auto summary = run.summary.value_or(tasks::run_facts{});
  if (!summary.waiting.empty()) object["run"]["waiting"] = summary.waiting;
  if (!summary.started_by.empty()) object["run"]["started_by"] = summary.started_by;
  if (!summary.repaired_by.empty()) object["run"]["repaired_by"] = summary.repaired_by;
  if (!summary.key.empty()) object["run"]["key"] = summary.key;
  if (!summary.tenant.empty()) object["run"]["tenant"] = summary.tenant;
  if (summary.priority) object["run"]["priority"] = *summary.priority;
  if (summary.in_backlog) object["run"]["in_backlog"] = true;
  if (run.runs_ahead) object["run"]["runs_ahead"] = *run.runs_ahead;
  if (summary.placement) add_placement_fields(object["run"], *summary.placement);
  if (!run.waiting.empty()) object["waiting"] = run.waiting;
  const auto job = explained_job(wish, door, at);
  if (job.repairable_runs > 0 && object.contains("job"))
    object["job"]["failed_runs"] = job.repairable_runs;
  add_key_and_tenant(lines, summary);
  const auto missing = add_missing_workers(object, run);
  const bool is_terminal = ::isatty(STDOUT_FILENO) != 0;
  at.show.record(json_line(object),
                 is_terminal ? explanation_report(wish.on.job, object) : readable_text(lines));
  report_failed_run(job, at);
  report_repairable_runs(job, at);
  if (is_terminal) return exit_ok;
  report_waiting(wish.on.run, summary.waiting, at);
  if (run.runs_ahead) at.err << "troupe: runs ahead of it: about " << *run.runs_ahead << '\n';
  for (const auto& reason : missing)
    at.err << "troupe: waiting: " << reason << '\n';
  return exit_ok;
}

int show_result(const task_wish& wish, task_door& door, workplace& at) {
  if (wish.on.task.empty()) {
    auto named = wish;
    named.on.task = only_final_task(wish, door);
    return named.on.task.empty() ? missing_task(wish, door, at) : show_result(named, door, at);
  }
  tasks::describe_task_result task;
  try {
    task = door.call(tasks::describe_task{wish.on.job, wish.on.run, wish.on.task, wish.mount});
  } catch (const call_refused& refusal) {
    if (refusal.kind == client::fault::no_node || refusal.kind == client::fault::bad_arguments)
      return missing_task(wish, door, at);
    if (refusal.kind != client::fault::incomplete_result) throw;
    at.err << "troupe: " << harmless(refusal.what()) << '\n';
    return exit_failure;
  }
  if (task.fanned_out && task.items > 0)
    return no_result(
        wish, formatted("it is fanned out; name one of its tasks, such as {}~0", wish.on.task), at);
  if (task.state != "succeeded")
    return no_result(wish,
                     formatted("its state is {}; see `troupe tasks explain {} {}`",
                               status_of_unfinished(wish, task, door), wish.on.job, wish.on.run),
                     at);
  if (task.fanned_out)
    return no_result(wish, "its fan-out has no items; check the task that its for_each names", at);
  // Below level 9, the server returns such a result.
  if (const auto reason = scheduler::incomplete_reason(task.result, task.result_masked);
      !reason.empty()) {
    at.err << "troupe: the result of the task " << harmless(wish.on.task)
           << " is incomplete: " << harmless(reason) << '\n';
    return exit_failure;
  }
  json_value object{{"job", wish.on.job}, {"run", wish.on.run}, {"task", wish.on.task}};
  const auto encoded = base64_if_binary(task.result);
  object[encoded ? "result_base64" : "result"] = encoded.value_or(task.result);
  at.show.record(json_line(object), task.result);
  return exit_ok;
}

int wait_for_run(const task_wish& wish, task_door& door, workplace& at) {
  at.show.record("", wish.on.run + "\n");
  std::optional<tasks::describe_run_result> run;
  try {
    run = follow_run(wish, door, at);
  } catch (const not_connected&) {
    // A user who takes this for a failed run would start the job a second time.
    at.err
        << "troupe: the wait has ended, but that does not stop the run; see `troupe tasks explain "
        << wish.on.job << ' ' << wish.on.run << "`\n";
    throw;
  }
  if (!run) {
    at.err << "troupe: cannot read the outcome of the run " << wish.on.run
           << ": the run or its job has been deleted\n";
    return exit_failure;
  }
  const auto fields = explanation_fields(explained_lines(*run));
  const auto state = fields.value(json_value::json_pointer{"/run/state"}, "unknown");
  const json_value object{{"run", wish.on.run},
                          {"state", state},
                          {"tasks", fields.value("tasks", json_value::array())}};
  at.show.record(json_line(object), "");
  print_failed_logs(object.at("tasks"), wish, door, at);
  at.err << "run " << wish.on.run << ": " << state;
  if (state == "active") at.err << " after --max-wait; the run goes on";
  if (state != "succeeded")
    at.err << "; see `troupe tasks explain " << wish.on.job << ' ' << wish.on.run << '`';
  at.err << '\n';
  return state == "succeeded" ? exit_ok : state == "active" ? exit_refused : exit_failure;
}

}  // namespace troupe::cli
