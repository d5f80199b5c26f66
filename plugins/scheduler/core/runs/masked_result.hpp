/// How a task's record shows that its worker has masked a secret in the result.
#pragma once

#include <string>
#include <string_view>

#include "core/runs/cut_result.hpp"
#include "core/znodes/records.hpp"

namespace scheduler {

/// The workers of all libraries and releases put this text into the attempt's note.
inline constexpr std::string_view masked_result_note = "masked a secret in the result";

inline bool has_masked_result(const task_record& task) {
  return !task.attempts.empty() &&
         task.attempts.back().note.find(masked_result_note) != std::string::npos &&
         task.result.find("***") != std::string::npos;
}

/// Returns why the task's result differs from what the task has produced, and what to do. Returns
/// "" for a whole result.
inline std::string incomplete_reason(const task_record& task) {
  if (const auto reason = cut_reason(task.result); !reason.empty())
    return std::string{reason} + "; store large data elsewhere, and return its location";
  if (!has_masked_result(task)) return {};
  return "its worker has masked a secret in it; leave the value out, or move it from `secrets` to "
         "`env` if it is not secret";
}

}  // namespace scheduler
