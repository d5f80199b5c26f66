#include "decisions/archive/outcome.hpp"

#include <algorithm>
#include <array>

#include <troupe/base/text.hpp>

#include "codec/history_codec.hpp"
#include "core/znodes/explanation_lines.hpp"
#include "decisions/archive/hang_notes.hpp"
#include "decisions/nodes/active_runs.hpp"
#include "decisions/nodes/job_state.hpp"

namespace scheduler {
namespace {

constexpr std::size_t max_quoted_bytes = 200;
constexpr std::array<std::string_view, 4> run_state_words{"ACTIVE", "SUCCEEDED", "FAILED",
                                                          "CANCELLED"};

enum class outcome_form : std::uint8_t { shown, stored };

/// A record never begins so.
bool is_history_text(std::string_view stored) { return stored.starts_with("run "); }

/// With the offset of the task's last change, so that a later clock step moves no date.
void convert_to_dates(task_outcome& task, troupe::milliseconds offset) {
  const auto convert = [offset](instant& time) { time += time == 0 ? 0 : offset.count(); };
  convert(task.first_ready);
  for (auto& attempt : task.attempts)
    for (auto* const time : {&attempt.assigned, &attempt.started, &attempt.ended})
      convert(*time);
}

run_outcome outcome_from_records(book& with, const std::string& job, const std::string& run,
                                 outcome_form form) {
  const auto* const record = with.run(job, run);
  if (record == nullptr) return {};
  auto outcome = begin_outcome(summary_of(with, job, run, *record));
  const auto names = tasks_of(with, job, run);
  auto name = names.begin();
  hang_notes hangs{with};
  for (; name != names.end() && outcome.text.size() <= max_outcome_bytes; ++name) {
    const auto* const task = with.task(*name);
    if (task == nullptr) continue;
    outcome.tasks.push_back(outcome_of_task(with, *name, *task));
    if (form == outcome_form::shown) hangs.add(*name, task->state, outcome.tasks.back().attempts);
    for (auto& attempt : outcome.tasks.back().attempts)
      for (auto* const text : {&attempt.error, &attempt.log, &attempt.explanation})
        text->resize(std::min(text->size(), max_quoted_bytes));
    // The history needs the text only as the measure of a run with many tasks.
    if (form == outcome_form::shown || names.size() > 1)
      outcome.text += task_lines(outcome.tasks.back());
  }
  outcome.has_more_tasks = name != names.end() || names.size() < record->tasks;
  if (outcome.has_more_tasks) outcome.text += more_tasks_line;
  return outcome;
}

template <class Number>
Number stored_number(std::string_view text, int base = 10) {
  return troupe::take_number<Number>(text, base).value_or(0);
}

template <class Number = instant>
Number stored_number(explanation_line& line, std::string_view key) {
  const auto* const field = line.field(key);
  return field == nullptr ? 0 : stored_number<Number>(field->value);
}

/// Restores the bytes that the field shows as blanks from the field KEY_blanks.
std::string stored_text(explanation_line& line, const std::string& key) {
  const auto* const field = line.field(key);
  auto text = field == nullptr ? std::string{} : field->value;
  if (const auto* const blanks = line.field(key + "_blanks")) {
    std::string_view rest = blanks->value;
    for (auto& c : text) {
      if (c != ' ' || rest.size() < 2) continue;
      c = static_cast<char>(stored_number<unsigned>(rest.substr(0, 2), 16));
      rest.remove_prefix(2);
    }
  }
  return text;
}

template <class Enum>
Enum stored_enum(const std::string& word, std::size_t count) {
  for (std::size_t i = 0; i < count; ++i)
    if (to_string(static_cast<Enum>(i)) == word) return static_cast<Enum>(i);
  return {};
}

run_outcome parse_history_text(std::string_view stored) {
  run_outcome outcome{.summary = facts_in(stored),
                      .has_more_tasks = stored.ends_with(more_tasks_line)};
  for (auto& line : parse_explanation(stored)) {
    if (line.word(0) == "task") {
      outcome.tasks.push_back(
          {line.word(1), stored_enum<task_state>(line.word(2), task_states),
           stored_enum<reason>(line.word(3), reasons), stored_number(line, "ready"),
           stored_number<std::uint32_t>(line, "attempts"), line.field("overdue") != nullptr});
    } else if (line.word(0) == "attempt" && !outcome.tasks.empty()) {
      outcome.tasks.back().attempts.push_back(
          {stored_number<std::uint32_t>(line.word(2)), stored_number<std::uint64_t>(line, "fence"),
           stored_text(line, "worker"), stored_number(line, "assigned"),
           stored_number(line, "started"), stored_number(line, "ended"),
           stored_enum<reason>(line.word(3), reasons), stored_text(line, "error"),
           stored_text(line, "chosen"), stored_text(line, "log"), stored_text(line, "note")});
    }
  }
  return outcome;
}

}  // namespace

task_outcome outcome_of_task(book& with, const task_name& name, const task_record& task) {
  task_outcome outcome{name.task,    task.state,   task.why,     task.first_ready,
                       task.attempt, task.overdue, task.attempts};
  convert_to_dates(outcome, with.tree().clock_offset(with.task_zxids(name).written));
  return outcome;
}

bool is_shown_as_blank(char byte) {
  return static_cast<unsigned char>(byte) <= ' ' || byte == '"' || byte == '\\' || byte == '\x7f';
}

std::string quoted_field(const std::string& key, const std::string& value) {
  if (value.empty()) return {};
  auto shown = value;
  std::ranges::replace_if(shown, is_shown_as_blank, ' ');
  return troupe::formatted(" {}=\"{}\"", key, shown);
}

std::string task_lines(const task_outcome& task, decltype(&quoted_field) quote) {
  auto text = troupe::formatted("task {} {} {} ready={} attempts={}{}", task.name,
                                to_string(task.state), to_string(task.why), task.first_ready,
                                task.attempt_count, task.overdue ? " overdue=1\n" : "\n");
  for (const auto& attempt : task.attempts) {
    text += troupe::formatted(
        "attempt {} {} fence={} worker={} assigned={} started={} ended={} {}{}{}{}{}\n", task.name,
        attempt.number, attempt.fence, attempt.worker, attempt.assigned, attempt.started,
        attempt.ended, to_string(attempt.why), quote("error", attempt.error),
        quote("log", attempt.log), quote("note", attempt.note),
        quoted_field("chosen", attempt.explanation));
  }
  return text;
}

run_outcome begin_outcome(const run_facts& run) {
  return {.summary = run,
          .text = troupe::formatted(
              "run {} {} due={} begun={} ended={} revision={} tasks={}{}", run.run,
              run_state_words.at(static_cast<std::size_t>(run.state)), run.due, run.begun,
              run.ended, run.revision, run.tasks, run.overdue ? " overdue=1\n" : "\n")};
}

std::optional<run_facts> facts_in(std::string_view outcome) {
  if (!is_history_text(outcome)) {
    auto record = decode_history_record(outcome, history_detail::summary);
    return record ? std::move(record->summary) : std::nullopt;
  }
  auto line = std::move(parse_explanation(outcome.substr(0, outcome.find('\n'))).front());
  run_facts run{line.word(1)};
  for (std::size_t i = 0; i < run_state_words.size(); ++i)
    if (run_state_words[i] == line.word(2)) run.state = static_cast<run_state>(i);
  run.due = stored_number(line, "due");
  run.begun = stored_number(line, "begun");
  run.ended = stored_number(line, "ended");
  run.tasks = stored_number<std::uint32_t>(line, "tasks");
  run.revision = stored_number<std::uint32_t>(line, "revision");
  run.overdue = line.field("overdue") != nullptr;
  run.started_by = stored_text(line, "started_by");
  run.repaired_by = stored_text(line, "repaired_by");
  run.key = key_of_run(run.run, stored_text(line, "key"));
  run.tenant = stored_text(line, "tenant");
  if (line.field("priority") != nullptr)
    run.priority = stored_number<std::int32_t>(line, "priority");
  run.key_until = stored_number(line, "key_until");
  run.start_id = stored_number<std::uint64_t>(line, "start_id");
  return run;
}

run_outcome outcome_to_archive(book& with, const std::string& job, const std::string& run) {
  return outcome_from_records(with, job, run, outcome_form::stored);
}

std::string without_tasks(std::string_view stored) {
  auto record = is_history_text(stored) ? std::nullopt
                                        : decode_history_record(stored, history_detail::summary);
  if (!record) return std::string{stored.substr(0, stored.find('\n') + 1)}.append(more_tasks_line);
  record->has_more_tasks = true;
  record->summary.value().placement = {};  // It can be larger than all the rest.
  return std::string{encode_history_record(*record).view()};
}

run_facts summary_of(book& with, const std::string& job, const std::string& name,
                     const run_record& run) {
  run_facts summary{name,      run.state,   run.due, run.begun,   run.ended,
                    run.tasks, run.overdue, {},      run.revision};
  if (run.state == run_state::active) summary.waiting = waiting_reason(with, job, name);
  summary.started_by = run.started_by;
  summary.repaired_by = run.repaired_by;
  summary.key = key_of_run(name, run.key);
  summary.tenant = run.tenant;
  summary.priority = run.priority;
  summary.placement = run.placement;
  return summary;
}

run_outcome decode_history(std::string_view stored) {
  auto outcome = is_history_text(stored) ? std::optional{parse_history_text(stored)}
                                         : decode_history_record(stored, history_detail::tasks);
  if (!outcome) return {};
  outcome->text = begin_outcome(outcome->summary.value()).text;
  for (const auto& task : outcome->tasks)
    outcome->text += task_lines(task);
  if (outcome->has_more_tasks) outcome->text += more_tasks_line;
  return std::move(*outcome);
}

run_outcome current_outcome(book& with, const std::string& job, const std::string& run) {
  return outcome_from_records(with, job, run, outcome_form::shown);
}

}  // namespace scheduler
