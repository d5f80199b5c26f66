/// How a task's record shows that its worker has masked a secret in the result.
#pragma once

#include <string>
#include <string_view>

#include "core/runs/cut_result.hpp"
#include "core/znodes/records.hpp"

namespace scheduler {

inline bool has_masked_result(const task_record& task) {
  return !task.attempts.empty() &&
         task.attempts.back().note.find(masked_result_note) != std::string::npos &&
         task.result.find("***") != std::string::npos;
}

inline std::string incomplete_reason(const task_record& task) {
  return incomplete_reason(task.result, has_masked_result(task));
}

}  // namespace scheduler
