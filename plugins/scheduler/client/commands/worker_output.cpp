#include "client/commands/worker_output.hpp"

#include <troupe/base/text.hpp>
#include <troupe/commands/times.hpp>

#include "client/commands/json_output.hpp"

namespace troupe::cli {

void worker_output::print(const std::string& event, const json_value& fields,
                          const std::string& text) {
  const auto time = utc_text(wall_clock_ms());
  json_value object{{"time", time}, {"event", event}};
  object.update(fields);
  log_.record(json_line(object), formatted("{} {} {}\n", time, event, harmless(text)));
}

void worker_output::print_task(const std::string& event, const scheduler::assignment_text& task,
                               const std::string& key, const std::string& error) {
  json_value fields{{"job", task.task.job},
                    {"run", task.task.run},
                    {"task", task.task.task},
                    {"attempt", task.attempt}};
  const bool hides_key = !key.empty() && !task.task.run.starts_with("k-");
  if (hides_key) fields["key"] = key;
  if (!error.empty()) fields["error"] = error;
  print(event, fields,
        formatted("{} attempt {}{}{}", entry_of(task.task), task.attempt,
                  hides_key ? formatted(" (key {})", json_line(key)) : "",
                  error.empty() ? "" : ": " + error));
}

void worker_output::registered() {
  print("registered",
        {{"worker", settings_.name}, {"mount", settings_.mount}, {"slots", settings_.record.slots}},
        formatted("{} at {} with {}{}", settings_.name, settings_.mount, settings_.record.slots,
                  settings_.record.slots == 1 ? " slot" : " slots"));
}

void worker_output::connection_changed(const std::string& message) {
  log_.error(formatted("troupe: {}\n", harmless(message)));
}

void worker_output::output_dropped(const std::string& reason) {
  log_.error(formatted("troupe: warning: the tasks go on, but the scheduler does not store their "
                       "output: {}; --log-dir keeps the output on this worker\n",
                       harmless(reason)));
}

void worker_output::started(const scheduler::assignment_text& task, const std::string& key) {
  print_task("started", task, key);
}

void worker_output::ended(const scheduler::assignment_text& task, const std::string& key,
                          const scheduler::report_text* outcome) {
  if (outcome == nullptr)
    print_task("stopped", task, key);
  else if (outcome->state == scheduler::report_text::what::succeeded)
    print_task("succeeded", task, key);
  else
    print_task("failed", task, key, outcome->body);
}

void worker_output::signalled(const std::string& event, const std::string& explanation) {
  print(event, {{"worker", settings_.name}}, formatted("{}: {}", settings_.name, explanation));
}

}  // namespace troupe::cli
