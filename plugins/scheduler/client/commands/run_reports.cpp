#include "client/commands/run_reports.hpp"

#include <algorithm>
#include <tuple>
#include <vector>

#include <absl/time/time.h>

#include <troupe/base/text.hpp>
#include <troupe/commands/printer.hpp>
#include <troupe/commands/recipe_commands.hpp>
#include <troupe/commands/times.hpp>

#include "core/runs/names.hpp"

namespace troupe::cli {
namespace {

constexpr std::size_t max_failures_detailed = 5;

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
  return value.empty() ? "" : formatted("  {}{}\n", label, harmless(value));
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
  auto text = '\n' + harmless(formatted("task {} failed: {}", name, reason_in_words(task))) + '\n';
  const auto& attempts = task.at("attempts");
  for (const auto& attempt : attempts)
    text += report_line("attempt " + attempt.at("number").dump(),
                        attempt.value("error", reason_in_words(attempt)));
  if (attempts.empty()) return text;
  return text + report_line("log file", attempts.back().value("log", "")) +
         report_line("output", formatted("troupe tasks logs {} {}", run, name));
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

std::string placement_report(const json_value& run) {
  std::vector<std::string> costs;
  const auto stated = run.value("costs", json_value::object());
  for (const auto& cost : stated.items())
    costs.push_back(formatted("{}={}", cost.key(), cost.value().dump()));
  const auto patience = absl::Milliseconds(run.value("patience_ms", std::int64_t{0}));
  return report_line("labels", joined(run.value("labels", std::vector<std::string>{}), ",")) +
         report_line("costs", joined(costs, ",")) +
         report_line("patience", run.contains("patience_ms") ? absl::FormatDuration(patience) : "");
}

std::string run_report(const std::string& job, const json_value& fields) {
  const auto& run = fields.at("run");
  const auto name = run.value("name", ""), waiting = run.value("waiting", "");
  const auto state = waiting.empty() ? run.value("state", "") : "waiting";
  auto text =
      harmless(formatted("run {} of {}: {}", name, job, state)) +
      (run.at("overdue") == true ? ", overdue\n" : "\n") + report_line("reason", waiting) +
      report_line("waiting", waiting.empty() ? fields.value("waiting", "") : "") +
      report_line("runs ahead",
                  run.contains("runs_ahead") ? "about " + run.at("runs_ahead").dump() : "") +
      report_line("key", name.starts_with("k-") ? "" : run.value("key", "")) +
      report_line("tenant", run.value("tenant", "")) +
      report_line("priority", run.contains("priority") ? run.at("priority").dump() : "") +
      placement_report(run) +
      report_line(run.contains("in_backlog") ? "due" : "fire time",
                  report_time(reported_ms(run, "due"))) +
      report_line("started", waiting.empty() ? report_time(reported_ms(run, "begun")) : "") +
      report_line("ended", report_time(reported_ms(run, "ended"))) +
      report_line("started by", run.value("started_by", "")) +
      report_line("repaired by", run.value("repaired_by", "")) +
      report_line("revision",
                  run.contains("in_backlog") ? "" : std::to_string(run.value("revision", 0)));
  if (fields.contains("tasks"))
    text +=
        tasks_report(formatted("{} {}", job, name), fields.at("tasks").get<json_value::array_t>());
  if (fields.contains("truncated"))
    text += formatted("this list is incomplete: the run has {} tasks\n", run.value("tasks", 0));
  return text;
}

std::string job_report(const json_value& job) {
  return formatted("job {}{}{}{}{}{}{}", harmless(job.value("name", "")),
                   job.at("paused") == true ? ": paused\n" : "\n",
                   report_line("last run", report_time(reported_ms(job, "last"))),
                   report_line("next run", report_time(reported_ms(job, "next"))),
                   report_line("active runs", std::to_string(job.value("active", 0))),
                   report_line("queued", std::to_string(job.value("queued", 0))),
                   report_line("backfill at", report_time(reported_ms(job, "backfill"))));
}

}  // namespace

std::string report_time(std::int64_t ms) { return utc_text(ms - ms % 1000); }

std::string report_duration(std::int64_t from_ms, std::int64_t until_ms) {
  if (from_ms <= 0 || until_ms < from_ms) return "-";
  const auto ms = until_ms - from_ms;
  return absl::FormatDuration(absl::Milliseconds(ms < 1000 ? ms : ms - ms % 1000));
}

std::string explanation_report(const std::string& job, const json_value& fields) {
  if (fields.contains("run")) return run_report(job, fields);
  auto text = fields.contains("job") ? job_report(fields.at("job")) : "";
  for (const auto& line : fields.value("backlog", json_value::array()))
    text += report_line("backlog", line.get<std::string>());
  if (fields.contains("job") && fields.contains("no_runs")) {
    text += formatted("\nThe scheduler dropped or held these runs. `troupe tasks runs {}` shows "
                      "any that a backfill has started since.\n",
                      harmless(job));
  }
  for (const auto& range : fields.value("no_runs", json_value::array())) {
    auto line = "no run " + range.value("first", "");
    if (range.at("last") != range.at("first")) line += " to " + range.value("last", "");
    text += harmless(formatted("{}: {}", line, range.value("reason", ""))) + '\n';
  }
  return text;
}

}  // namespace troupe::cli
