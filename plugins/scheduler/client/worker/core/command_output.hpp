/// Turns what a task's command wrote, and its exit code, into the report for the scheduler.
#pragma once

#include <cstddef>
#include <optional>
#include <string>
#include <string_view>

#include "client/worker/core/task_inputs.hpp"
#include "core/znodes/text.hpp"

namespace scheduler::worker {

/// The size limit of the file in which a command lists the items for `for_each` tasks.
inline constexpr std::size_t max_items_bytes = 512 << 10;

/// Holds a bounded part of the output, however much the command writes.
class command_output {
public:
  command_output() = default;
  explicit command_output(result_use use) : use_(use) {}

  void add_stdout(std::string_view bytes);
  void add_stderr(std::string_view bytes);

  /// @param code the exit code, or 128 plus the number of a signal.
  /// @param items the contents of the items file: one item per line.
  /// @param result_file the start of the result file, if the command has created one. It replaces
  ///        stdout as the result.
  [[nodiscard]] report_text report(int code, std::string_view items,
                                   const std::optional<std::string>& result_file = {}) const;

private:
  result_use use_ = result_use::whole;
  std::string result_;            ///< The start of stdout, at most `most_result` bytes.
  std::size_t stdout_bytes_ = 0;  ///< The full size of stdout.
  std::string error_;             ///< The end of stderr.
};

/// Returns the report of a failed attempt.
report_text failure_report(std::string error_class, std::string message);

/// Returns the report of a failure that another attempt would only repeat.
report_text permanent_failure(std::string error_class, std::string message);

/// Returns the report of a worker without `--shell` for a task that has a command.
report_text no_shell_report();

/// Notes in a successful report that its result is masked. Makes it a failure instead if other
/// tasks would read a masked result or item. Returns a text for the attempt's log, or "".
std::string account_for_masking(report_text& report, result_use use, bool has_masked_output,
                                bool has_masked_items);

/// Returns a remark of the worker as a line of an attempt's log.
std::string log_remark(const std::string& remark);

}  // namespace scheduler::worker
