#include "commands/run_reports.hpp"

#include <unistd.h>

#include <algorithm>
#include <tuple>
#include <vector>

#include <absl/time/time.h>

#include <troupe/commands/recipe_commands.hpp>
#include <troupe/commands/times.hpp>

#include "commands/task_verbs.hpp"
#include "core/znodes/layout.hpp"

namespace troupe::cli {
namespace {

/// The server lists runs by name, so the newest ones can be on any page.
constexpr std::uint32_t max_runs_sorted = 10'000;
constexpr std::size_t max_failures_detailed = 5;

std::string report_time(std::int64_t ms) { return utc_text(ms - ms % 1000); }

std::string report_duration(std::int64_t from_ms, std::int64_t until_ms) {
  if (from_ms <= 0 || until_ms < from_ms) return "-";
  const auto ms = until_ms - from_ms;
  return absl::FormatDuration(absl::Milliseconds(ms < 1000 ? ms : ms - ms % 1000));
}

/// Returns zero for an event that has not happened.
std::int64_t reported_ms(const json_value& object, const std::string& event) {
  // A job's fire time that has milliseconds comes in the form of a run's name.
  if (!object.contains(event + "_ms"))
    return scheduler::due_of(object.value(event, "")).value_or(0);
  const auto& time = object.at(event + "_ms");
  return time.is_number() ? time.get<std::int64_t>() : 0;
}

/// Returns an indented line, or nothing for an empty value.
std::string report_line(std::string label, const std::string& value) {
  label.resize(std::max<std::size_t>(label.size() + 1, 13), ' ');
  return value.empty() ? "" : "  " + label + harmless(value) + '\n';
}

std::string reason_in_words(const json_value& object) {
  auto reason = object.at("reason").is_string() ? object.value("reason", "") : "";
  if (reason == "upstream_rule") return "its upstream tasks do not meet its rule";
  if (reason == "marked_success") return "marked as succeeded";
  if (reason == "created" || reason == "completed" || reason == "claimed") return "";
  std::ranges::replace(reason, '_', ' ');
  return reason;
}

bool is_failing_task(const json_value& task) {
  return task.at("state") == "dead" || task.at("state") == "retry_wait";
}

/// `run` is "JOB RUN".
std::string failure_report(const std::string& run, const json_value& task) {
  const auto name = task.value("name", "");
  auto text = '\n' + harmless("task " + name + " failed: " + reason_in_words(task)) + '\n';
  const auto& attempts = task.at("attempts");
  for (const auto& attempt : attempts)
    text += report_line("attempt " + attempt.at("number").dump(),
                        attempt.value("error", reason_in_words(attempt)));
  if (attempts.empty()) return text;
  return text + report_line("log file", attempts.back().value("log", "")) +
         report_line("output", "troupe tasks logs " + run + ' ' + name);
}

json_value task_report_row(const json_value& task) {
  const auto last = task.at("attempts").empty() ? json_value::object() : task.at("attempts").back();
  return {{"task", task.at("name")},
          {"state", task.value("state", "") + (task.at("overdue") == true ? ", overdue" : "")},
          {"attempts", task.at("attempt_count")},
          {"worker", last.value("worker", "-")},
          {"duration", report_duration(reported_ms(last, "assigned"), reported_ms(last, "ended"))},
          {"reason", task.value("waiting", reason_in_words(task))}};
}

std::string tasks_report(const std::string& run, json_value::array_t all) {
  // The failures come first, and then the tasks in the order in which they became ready.
  std::ranges::stable_sort(all, {}, [](const json_value& task) {
    const auto ready = reported_ms(task, "ready");
    return std::tuple{!is_failing_task(task), task.at("attempts").empty(), ready == 0, ready};
  });
  std::string text, notes;
  auto rows = json_value::array();
  for (const auto& task : all) {
    for (const auto& attempt : task.at("attempts"))
      notes += report_line(task.value("name", ""), attempt.value("note", ""));
    if (is_failing_task(task) && rows.size() < max_failures_detailed)
      text += failure_report(run, task);
    rows.push_back(task_report_row(task));
  }
  return text + (notes.empty() ? "" : "\nnotes of workers:\n" + notes) + '\n' +
         table_text(rows, {"task", "state", "attempts", "worker", "duration", "reason"});
}

std::string run_report(const std::string& job, const json_value& fields) {
  const auto& run = fields.at("run");
  const auto name = run.value("name", ""), waiting = run.value("waiting", "");
  const auto state = waiting.empty() ? run.value("state", "") : "waiting";
  auto text =
      harmless("run " + name + " of " + job + ": " + state) +
      (run.at("overdue") == true ? ", overdue\n" : "\n") + report_line("reason", waiting) +
      report_line("fire time", report_time(reported_ms(run, "due"))) +
      report_line("started", waiting.empty() ? report_time(reported_ms(run, "begun")) : "") +
      report_line("ended", report_time(reported_ms(run, "ended"))) +
      report_line("started by", run.value("started_by", "")) +
      report_line("repaired by", run.value("repaired_by", "")) +
      report_line("revision", std::to_string(run.value("revision", 0)));
  if (fields.contains("tasks"))
    text += tasks_report(job + ' ' + name, fields.at("tasks").get<json_value::array_t>());
  if (fields.contains("truncated"))
    text += "this list is incomplete: the run has " + std::to_string(run.value("tasks", 0)) +
            " tasks\n";
  return text;
}

std::string job_report(const json_value& job) {
  return "job " + harmless(job.value("name", "")) +
         (job.at("paused") == true ? ": paused\n" : "\n") +
         report_line("last run", report_time(reported_ms(job, "last"))) +
         report_line("next run", report_time(reported_ms(job, "next"))) +
         report_line("active runs", std::to_string(job.value("active", 0))) +
         report_line("queued", std::to_string(job.value("queued", 0))) +
         report_line("backfill at", report_time(reported_ms(job, "backfill")));
}

std::string run_state_word(const tasks::run_facts& run) {
  const std::string name{name_of(run.state)};
  return name.empty() ? std::to_string(static_cast<unsigned>(run.state)) : name;
}

/// Returns up to `limit` runs. `next` is empty if there are no more.
tasks::list_runs_result matching_runs(const task_wish& wish, std::uint32_t limit, task_door& door) {
  tasks::list_runs request{.job = wish.on.job, .mount = wish.mount};
  if (const auto from = read_utc(wish.from)) request.from = time_at(*from);
  if (const auto until = read_utc(wish.until)) request.until = time_at(*until);
  for (const auto state : {tasks::state::active, tasks::state::succeeded, tasks::state::failed,
                           tasks::state::cancelled})
    if (name_of(state) == wish.state) request.state = state;
  tasks::list_runs_result all;
  do {
    request.limit = limit - static_cast<std::uint32_t>(all.runs.size());
    const auto page = door.call(request);
    all.runs.insert(all.runs.end(), page.runs.begin(), page.runs.end());
    all.next = request.after = page.next;
  } while (!all.next.empty() && all.runs.size() < limit);
  return all;
}

json_value run_row_for_scripts(const tasks::run_facts& run) {
  const auto* const overdue = run.overdue ? "overdue" : "";
  return {{"job", run.job},
          {"run", run.run},
          {"state", run_state_word(run)},
          {"due", utc_text(epoch_ms(run.due))},
          {"begun", utc_text(epoch_ms(run.started))},
          {"ended", utc_text(epoch_ms(run.ended))},
          {"tasks", std::to_string(run.tasks)},
          {"promise", overdue},
          {"sla", overdue}};
}

/// Shows the `limit` newest runs, with the newest one last.
std::string newest_runs_table(std::vector<tasks::run_facts> runs, std::size_t limit) {
  std::ranges::stable_sort(runs, {}, [](const tasks::run_facts& run) { return epoch_ms(run.due); });
  auto rows = json_value::array();
  for (auto i = runs.size() - std::min(limit, runs.size()); i < runs.size(); ++i) {
    const auto& run = runs[i];
    const auto state = run.waiting.empty() ? run_state_word(run) : "waiting";
    auto& row = rows.emplace_back(run_row_for_scripts(run));
    row["state"] = state + (run.overdue ? ", overdue" : "");
    row["fire time"] = report_time(epoch_ms(run.due));
    row["duration"] = report_duration(epoch_ms(run.started), epoch_ms(run.ended));
  }
  return table_text(rows, {"job", "run", "state", "fire time", "duration", "tasks"});
}

}  // namespace

std::string explanation_report(const std::string& job, const json_value& fields) {
  if (fields.contains("run")) return run_report(job, fields);
  auto text = fields.contains("job") ? job_report(fields.at("job")) : "";
  if (fields.contains("job") && fields.contains("no_runs")) {
    text += "\nThe scheduler dropped or held these runs. `troupe tasks runs " + harmless(job) +
            "` shows any that a backfill has started since.\n";
  }
  for (const auto& range : fields.value("no_runs", json_value::array())) {
    auto line = "no run " + range.value("first", "");
    if (range.at("last") != range.at("first")) line += " to " + range.value("last", "");
    text += harmless(line + ": " + range.value("reason", "")) + '\n';
  }
  return text;
}

int show_runs(const task_wish& wish, task_door& door, workplace& at) {
  const bool is_terminal = ::isatty(STDOUT_FILENO) != 0;
  const auto all =
      matching_runs(wish, std::max(wish.limit, is_terminal ? max_runs_sorted : 0), door);
  auto rows = json_value::array();
  for (const auto& run : all.runs)
    if (rows.size() < wish.limit) rows.push_back(run_row_for_scripts(run));
  const std::vector<std::string> columns{"job",   "run",   "state", "due",
                                         "begun", "ended", "tasks", "promise"};
  at.show.record(json_line({{"runs", rows}}),
                 is_terminal ? newest_runs_table(all.runs, wish.limit) : table_text(rows, columns));
  if (is_terminal && !all.next.empty() && wish.on.job.empty())
    tell_terminal(at,
                  "over " + std::to_string(all.runs.size()) +
                      " runs match, so jobs may be missing; narrow the list with JOB or --from");
  else if (!all.next.empty() || all.runs.size() > wish.limit)
    tell_terminal(at, "the list ends at --limit " + std::to_string(wish.limit) +
                          "; raise it, or narrow the list with JOB or --from");
  return exit_ok;
}

}  // namespace troupe::cli
