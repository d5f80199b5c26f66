/// The status of a run and its tasks, as the calls and the history report it.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "core/znodes/records.hpp"

namespace scheduler {

struct run_facts {
  std::string run;
  run_state state = run_state::active;
  instant due = 0, begun = 0, ended = 0;
  std::uint32_t tasks = 0;
  bool overdue = false;  ///< later than its job promises
  std::string job = {};
  std::uint32_t revision = 0;  ///< The revision of the definition that the run uses.
  bool archived = false;       ///< The run is in the history.
  std::string waiting = {};    ///< Why the run has to wait its turn, if it does.
  std::string started_by = {}, repaired_by = {};
  std::string key = {}, tenant = {};
  std::int32_t priority = no_priority;  ///< The priority that the run was started with.
  bool in_backlog = false;              ///< The run has no tasks yet.
  instant key_until = 0;  ///< Of a run that was evicted: the end of `keep_runs`, in elapsed time.
  std::uint64_t start_id = no_start_id;  ///< Only of a run that holds its key from the history.
  run_placement placement = {};

  [[nodiscard]] bool is_evicted() const noexcept { return key_until != 0; }
};

struct task_outcome {
  std::string name;
  task_state state = task_state::blocked;
  reason why = reason::created;
  instant first_ready = 0;
  std::uint32_t attempt_count = 0;
  bool overdue = false;
  std::vector<attempt_record> attempts = {};  ///< In a `run_outcome`, texts end at 200 bytes.
  std::string missing_worker = {};
};

struct run_outcome {
  std::optional<run_facts> summary = {};  ///< Empty if `text` describes no run.
  std::vector<task_outcome> tasks = {};   ///< The tasks that fit into `text`.
  std::string text = {};
  bool has_more_tasks = false;
};

}  // namespace scheduler
