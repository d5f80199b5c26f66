/// The outcome of a run, and its text form in `describeRun` and in the history of level 8.
#pragma once

#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "core/znodes/run_facts.hpp"
#include "decisions/nodes/book.hpp"

namespace scheduler {

/// An outcome has no further task once its text is longer.
inline constexpr std::size_t max_outcome_bytes = std::size_t{256} * 1'024;
inline constexpr std::string_view more_tasks_line = "and more tasks\n";

/// Blanks, quotes, backslashes and control characters.
bool is_shown_as_blank(char byte);
/// Returns ` KEY="VALUE"`, or nothing for an empty value.
std::string quoted_field(const std::string& key, const std::string& value);
/// The line of a task, and those of its attempts. `quote` writes the texts that a worker has sent.
std::string task_lines(const task_outcome& task, decltype(&quoted_field) quote = quoted_field);

/// Describes a task with its times as dates, and with the whole texts of its attempts.
task_outcome outcome_of_task(book& with, const task_name& name, const task_record& task);

/// Describes a run without its tasks.
run_outcome begin_outcome(const run_facts& run);

/// Shortens an outcome in the history to its summary.
std::string without_tasks(std::string_view stored);

run_facts summary_of(book& with, const std::string& job, const std::string& name,
                     const run_record& run);

/// The summary of an outcome in the history, in either format; nothing for other bytes.
std::optional<run_facts> facts_in(std::string_view outcome);

/// The history's record of a finished run. Its text may be incomplete.
run_outcome outcome_to_archive(book& with, const std::string& job, const std::string& run);

/// Describes a run from its znode in the history. A corrupt one gives no summary.
run_outcome decode_history(std::string_view stored);

/// Describes a run that has not moved to the history.
run_outcome current_outcome(book& with, const std::string& job, const std::string& run);

}  // namespace scheduler
