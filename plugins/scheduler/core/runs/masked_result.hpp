/// How a task's record shows that its worker has masked a secret in the result.
#pragma once

#include <string_view>

#include "core/znodes/records.hpp"

namespace scheduler {

/// The workers of all libraries and releases put this text into the attempt's note.
inline constexpr std::string_view masked_result_note = "masked a secret in the result";

inline bool has_masked_result(const task_record& task) {
  return !task.attempts.empty() &&
         task.attempts.back().note.find(masked_result_note) != std::string::npos &&
         task.result.find("***") != std::string::npos;
}

}  // namespace scheduler
