#include "decisions/archive/level8_history.hpp"

#include <troupe/base/text.hpp>

namespace scheduler {
namespace {

/// If `quoted_field` changes the value, the field KEY_blanks follows. It has the original byte of
/// every blank, in hexadecimal.
std::string exact_quoted_field(const std::string& key, const std::string& value) {
  auto field = quoted_field(key, value);
  std::string blanks;
  for (const char byte : value)
    if (is_shown_as_blank(byte)) blanks += byte;
  if (blanks.find_first_not_of(' ') == std::string::npos) return field;
  return troupe::formatted("{} {}_blanks={}", field, key, troupe::to_hex(blanks));
}

std::string level8_run_line(const run_facts& run) {
  auto line = begin_outcome(run).text;
  line.pop_back();
  line += exact_quoted_field("started_by", run.started_by);
  line += exact_quoted_field("repaired_by", run.repaired_by);
  if (!run.run.starts_with("k-")) line += exact_quoted_field("key", run.key);
  line += exact_quoted_field("tenant", run.tenant);
  if (run.priority != no_priority) line += troupe::formatted(" priority={}", run.priority);
  if (run.start_id != no_start_id) line += troupe::formatted(" start_id={}", run.start_id);
  if (run.key_until != 0) line += troupe::formatted(" key_until={}", run.key_until);
  return line + "\n";
}

}  // namespace

std::string level8_history_text(const run_outcome& outcome) {
  auto text = level8_run_line(outcome.summary.value());
  auto task = outcome.tasks.begin();
  for (; task != outcome.tasks.end() && text.size() <= max_outcome_bytes; ++task)
    text += task_lines(*task, exact_quoted_field);
  if (outcome.has_more_tasks || task != outcome.tasks.end()) text += more_tasks_line;
  return text;
}

}  // namespace scheduler
