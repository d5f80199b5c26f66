#include "client/worker/core/command_output.hpp"

#include <algorithm>
#include <utility>

#include <troupe/base/text.hpp>

#include "core/runs/cut_result.hpp"

namespace scheduler::worker {
namespace {

/// Leaves room for the exit code within the scheduler's limit for an error.
constexpr std::size_t max_error_bytes = most_words - 32;

/// Removes trailing white space, and the remainder of a UTF-8 character that was cut at the start.
std::string_view trim_error(std::string_view text) {
  while (!text.empty() && (static_cast<unsigned char>(text.front()) & 0xc0) == 0x80)
    text.remove_prefix(1);
  return text.substr(0, text.find_last_not_of(" \t\r\n") + 1);
}

/// Ends the result with a line that says that it is incomplete. Readers of every release see it.
std::string cut_result(std::string_view result, const std::string& reason) {
  const auto notice = log_remark("this result is cut: " + reason);
  return std::string{troupe::utf8_prefix(result, most_result - notice.size())} + notice;
}

}  // namespace

report_text failure_report(std::string error_class, std::string message) {
  report_text report;
  report.state = report_text::what::failed;
  report.error_class = std::move(error_class);
  report.body = std::move(message);
  return report;
}

report_text permanent_failure(std::string error_class, std::string message) {
  auto report = failure_report(std::move(error_class), std::move(message));
  report.retry = false;
  return report;
}

report_text no_shell_report() {
  return failure_report("no-shell",
                        "the task has a command, which only `troupe worker --shell` runs");
}

std::string log_remark(const std::string& remark) {
  return troupe::formatted("\n[troupe: {}]\n", remark);
}

std::string account_for_masking(report_text& report, result_use use, bool has_masked_output,
                                bool has_masked_items) {
  if (report.state != report_text::what::succeeded) return {};
  if (has_masked_items || (has_masked_output && use == result_use::whole)) {
    report = permanent_failure(
        "secret_in_output",
        troupe::formatted(
            "{} contains the value of a secret, and other tasks would read *** in its place; leave "
            "the value out, or move it from `secrets` to `env` if it is not secret{}",
            has_masked_items ? "an item" : "the result",
            has_masked_items ? "" : ", or set `result: none` if they do not need the result"));
    return log_remark(report.body);
  }
  if (!has_masked_output || use == result_use::discarded) return {};
  report.note = masked_result_note;
  return log_remark(report.note);
}

void command_output::add_stdout(std::string_view bytes) {
  stdout_bytes_ += bytes.size();
  result_ += bytes.substr(0, most_result - result_.size());
}

void command_output::add_stderr(std::string_view bytes) {
  error_ += bytes;
  error_.erase(0, error_.size() - std::min(error_.size(), max_error_bytes));
}

report_text command_output::report(int code, std::string_view items,
                                   const std::optional<std::string>& result_file) const {
  if (code != 0) {
    const auto error = trim_error(error_);
    return failure_report(
        "exit-" + std::to_string(code),
        troupe::formatted("exit code {}{}{}", code, error.empty() ? "" : ": ", error));
  }
  auto result = result_file.value_or(result_);
  if (use_ == result_use::discarded) {
    result.clear();
  } else if ((result_file ? result.size() : stdout_bytes_) > most_result) {
    const auto limit = std::to_string(most_result);
    const auto reason =
        result_file
            ? troupe::formatted("$TROUPE_RESULT_FILE exceeds the limit of {} bytes", limit)
            : troupe::formatted(
                  "the command wrote {} bytes to stdout, and a result is limited to {} bytes",
                  stdout_bytes_, limit);
    if (use_ == result_use::whole)
      return permanent_failure("result-too-large",
                               reason +
                                   "; other tasks depend on this one, so write a smaller result to "
                                   "$TROUPE_RESULT_FILE, or give the task `result: none`");
    result = cut_result(result, reason);
  }
  if (items.size() > max_items_bytes)
    return permanent_failure(
        "result-too-large",
        troupe::formatted("the items file is larger than {} bytes; write fewer or shorter items",
                          max_items_bytes));
  report_text report;
  report.state = report_text::what::succeeded;
  report.body = std::move(result);
  while (!items.empty()) {
    auto line = items.substr(0, items.find('\n'));
    items.remove_prefix(std::min(line.size() + 1, items.size()));
    if (line.ends_with('\r')) line.remove_suffix(1);
    if (!line.empty()) report.items.emplace_back(line);
  }
  return report;
}

}  // namespace scheduler::worker
