/// Chooses the result of a run, or explains why there is none. The client libraries only relay it.
#pragma once

#include <cstdint>
#include <string>
#include <vector>

#include "core/znodes/run_facts.hpp"
#include "decisions/nodes/book.hpp"

namespace scheduler {

/// The numbers are those of `OutcomeCode` in scheduler.capnp.
enum class result_code : std::uint8_t {
  ok,
  active,
  run_failed,
  run_cancelled,
  no_result,
  incomplete_result,
};

struct result_outcome {
  result_code code = result_code::ok;
  std::string task = {};
  std::string result = {};
  std::string message = {};  ///< Empty only with `ok`.
  std::string error = {};    ///< With `run_failed`, that of the task's last attempt.

  [[nodiscard]] std::size_t bytes() const { return result.size() + message.size() + error.size(); }
};

/// The parameters of `read_results`.
struct result_query {
  std::string job;
  std::vector<std::string> runs = {};  ///< Exactly one with `items`.
  std::string task = {};               ///< Empty: the only final task.
  bool items = false;
  bool upstream = false;
  std::uint32_t offset = 0;
  troupe::identities caller = {};
};

struct result_page {
  std::vector<result_outcome> outcomes = {};
  std::size_t total = 0;
};

/// Returns the outcome of the only final task of the run that `summary` describes. Refuses if
/// `caller` may not read that task. For a failed run, it reads up to `summary.tasks` tasks.
result_outcome final_outcome(book& with, const std::string& job, const run_facts& summary,
                             const troupe::identities& caller);

/// Refuses only if the first outcome of the page cannot be read.
result_page read_results(book& with, const result_query& query);

}  // namespace scheduler
