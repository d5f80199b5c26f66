/// What a pool logs about actors that outlive their attempts.
#pragma once

#include <string>

#include <troupe/base/text.hpp>
#include <troupe/sdk/log.hpp>

#include "core/znodes/text.hpp"

namespace troupe::tasks::detail {

inline std::string attempt_name(const ::scheduler::assignment_text& attempt) {
  return formatted("attempt {} of task {}", attempt.attempt, ::scheduler::entry_of(attempt.task));
}

inline void log_hung(const std::string& worker, const ::scheduler::assignment_text& attempt) {
  sdk::log::warning(
      "scheduler_handler_hung",
      {{"worker", worker},
       {"reason", attempt_name(attempt) + " has not returned since its stop, and takes a slot"},
       {"do", "give the handler's blocking calls a timeout"}});
}

inline void log_return(const std::string& worker, const ::scheduler::assignment_text& attempt) {
  sdk::log::info("scheduler_handler_returned",
                 {{"worker", worker},
                  {"reason", attempt_name(attempt) + " has returned, so its slot is free again"}});
}

inline void log_overlap(const std::string& worker, const ::scheduler::assignment_text& retry) {
  sdk::log::warning(
      "scheduler_retry_overlaps",
      {{"worker", worker},
       {"reason", attempt_name(retry) + " starts beside its earlier attempt, which is hung"},
       {"do", "fence the task's writes, because both attempts may write"}});
}

}  // namespace troupe::tasks::detail
