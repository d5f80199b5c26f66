#include "codec/structured_fields.hpp"

#include <charconv>
#include <span>

#include <troupe/sdk/recipe.hpp>

#include "codec/amounts.hpp"
#include "codec/capnp_bytes.hpp"
#include "core/explanation_lines.hpp"
#include "core/text.hpp"

namespace scheduler {
namespace {

using troupe::sdk::bad_call;

/// The text form separates names by commas, colons and line ends.
void check_plain_name(const char* what, const std::string& name) {
  if (is_name(name)) return;
  throw bad_call(std::string{what} + " \"" + name.substr(0, 80) +
                 "\": a name is 1 to 64 of a-z A-Z 0-9 _ and -");
}

std::string state_name(std::string_view upper_case) {
  std::string name{upper_case};
  for (auto& c : name)
    if (c >= 'A' && c <= 'Z') c = static_cast<char>(c - 'A' + 'a');
  return name;
}

std::string field_text(explanation_line& line, std::string_view key) {
  const auto* const field = line.field(key);
  return field == nullptr ? std::string{} : field->value;
}

template <class Number>
Number number_or_zero(const std::string& text) {
  Number number = 0;
  std::from_chars(text.data(), text.data() + text.size(), number);
  return number;
}

/// `attempt TASK NUMBER fence=... REASON error="..."`
void put_attempt_line(explanation_line& line, wire::AttemptFacts::Builder to) {
  to.setAttempt(number_or_zero<std::uint32_t>(line.word(2)));
  to.setFence(number_or_zero<std::uint64_t>(field_text(line, "fence")));
  to.setWorker(text_of(field_text(line, "worker")));
  to.setAssignedMs(number_or_zero<instant>(field_text(line, "assigned")));
  to.setStartedMs(number_or_zero<instant>(field_text(line, "started")));
  to.setEndedMs(number_or_zero<instant>(field_text(line, "ended")));
  to.setReason(text_of(line.word(3)));
  to.setError(text_of(field_text(line, "error")));
  to.setLog(text_of(field_text(line, "log")));
}

/// `task NAME STATE REASON ready=...`, followed by the lines of its attempts.
void put_task_lines(std::span<explanation_line> lines, wire::TaskFacts::Builder to) {
  auto& line = lines.front();
  to.setTask(text_of(line.word(1)));
  to.setState(text_of(state_name(line.word(2))));
  to.setReason(text_of(line.word(3)));
  to.setReadyMs(number_or_zero<instant>(field_text(line, "ready")));
  to.setOverdue(line.field("overdue") != nullptr);
  unsigned count = 0;
  while (count + 1 < lines.size() && lines[count + 1].word(0) == "attempt")
    ++count;
  auto attempts = to.initAttempts(count);
  for (unsigned i = 0; i < count; ++i)
    put_attempt_line(lines[i + 1], attempts[i]);
}

}  // namespace

std::string record_text(wire::Scheduler::RegisterParams::Reader from) {
  if (!from.hasSettings()) return string_of(from.getRecord());
  if (from.getRecord().size() > 0) throw bad_call("give either `record` or the other settings");
  const auto settings = from.getSettings();
  worker_record worker{settings.getSlots(),
                       settings.getLoad(),
                       amounts_of(settings.getResources()),
                       {},
                       settings.getDraining()};
  for (const auto label : settings.getLabels())
    check_plain_name("the label", worker.labels.emplace_back(string_of(label)));
  for (const auto& resource : worker.capacity)
    check_plain_name("the resource", resource.first);
  return write_worker(worker);
}

std::string report_text_of(wire::Report::Reader from) {
  // No assignment has the fence 0, so such a report is not understood.
  if (from.getText().size() > 0 || from.getFence() == 0) return string_of(from.getText());
  if (from.getState() > wire::ReportState::CANCELLED)
    throw bad_call("a report has a state that this server does not know");
  report_text report;
  report.state = static_cast<report_text::what>(from.getState());
  report.attempt = from.getAttempt();
  report.fence = from.getFence();
  report.error_class = string_of(from.getErrorClass());
  report.body = string_of(from.getOutput());
  for (const auto item : from.getItems())
    report.items.push_back(string_of(item));
  report.log = string_of(from.getLog());
  report.retry = from.getRetry();
  return write_report(report);
}

void put_assignment(std::string_view text, wire::Assignment::Builder to) {
  const auto assignment = read_assignment(text);
  if (!assignment) return;
  to.setJob(text_of(assignment->task.job));
  to.setRun(text_of(assignment->task.run));
  to.setTask(text_of(assignment->task.task));
  to.setAttempt(assignment->attempt);
  to.setFence(assignment->fence);
  to.setCancelled(assignment->cancelled);
  to.setPayload(data_of(assignment->payload));
  to.setItem(data_of(assignment->item));
  to.setTimeoutMs(assignment->limits.start_to_close);
  to.setHeartbeatTimeoutMs(assignment->limits.heartbeat);
}

void put_outcome(std::string_view text, wire::Scheduler::DescribeRunResults::Builder to) {
  const auto run = facts_in(text);
  if (!run) return;
  put_run(*run, to.initSummary());
  auto lines = parse_explanation(text);
  std::vector<std::size_t> task_lines;
  for (std::size_t i = 0; i < lines.size(); ++i)
    if (lines[i].word(0) == "task") task_lines.push_back(i);
  auto tasks = to.initTasks(static_cast<unsigned>(task_lines.size()));
  for (unsigned i = 0; i < tasks.size(); ++i)
    put_task_lines(std::span{lines}.subspan(task_lines[i]), tasks[i]);
}

void put_run(const run_facts& run, wire::RunFacts::Builder to) {
  to.setRun(text_of(run.run));
  to.setState(static_cast<std::uint8_t>(run.state));
  to.setDueMs(run.due);
  to.setBegunMs(run.begun);
  to.setEndedMs(run.ended);
  to.setTasks(run.tasks);
  to.setOverdue(run.overdue);
  to.setJob(text_of(run.job));
  to.setRevision(run.revision);
}

void put_task(const task_details& task, wire::TaskDetails::Builder to) {
  const auto& record = task.record;
  to.setState(text_of(state_name(to_string(record.state))));
  to.setReason(text_of(std::string{to_string(record.why)}));
  to.setAttempt(record.attempt);
  to.setCommand(text_of(task.definition.command));
  to.setPayload(data_of(task.definition.payload));
  to.setItem(data_of(record.item));
  to.setParameters(data_of(task.parameters));
  const auto& upstream = task.definition.upstream;
  put_texts(to.initDependsOn(static_cast<unsigned>(upstream.size())), upstream);
  to.setItems(record.items);
  to.setProgress(data_of(record.progress));
  to.setResult(data_of(record.result));
  if (!record.attempts.empty()) to.setError(text_of(record.attempts.back().error));
}

}  // namespace scheduler
