/// The commands that execute on workers. A command outlives the scheduler's request to stop it,
/// until its worker sends a final report or `cancel_grace` has passed.
#pragma once

#include <algorithm>
#include <string>
#include <vector>

#include "core/runs/attempt.hpp"
#include "stored_state.hpp"

namespace scheduler_model {

struct worker_command {
  task_name task;
  std::string worker;
  std::uint32_t attempt = 0;
  std::uint64_t fence = 0;
  instant timeout_at = 0;  ///< The earlier end of `timeout` and `total_timeout`; 0 for none.
  instant stop_by = 0;     ///< The end of `cancel_grace`, once the command has to stop.
  bool is_assigned = true, is_deleted = false, may_overlap = false;
  bool is_lost = false, has_session = true;

  [[nodiscard]] claim as_claim() const { return {worker, attempt, fence}; }
  [[nodiscard]] bool has_timed_out(instant now) const {
    return timeout_at != 0 && timeout_at <= now;
  }
};

class worker_model {
public:
  /// Follows the job's assignments after a transaction, and checks each command that starts.
  void observe(const job_definition& job, const stored_runs& runs, instant now) {
    for (auto command = commands.begin(); command != commands.end();) {
      const bool stays = command->task.job != job.name || update(*command, job, runs, now);
      command = stays ? command + 1 : commands.erase(command);
    }
    for (const auto& [name, run] : runs) {
      if (!run.changed) continue;
      for (const auto& [part, task] : run.parts) {
        if (task.state != task_state::assigned || find({job.name, name, part}) != nullptr) continue;
        worker_command command{
            {job.name, name, part}, task.attempts.back().worker, task.attempt, task.fence};
        update(command, job, runs, now);
        check_start(command, job);
        commands.push_back(std::move(command));
      }
    }
  }

  /// The worker is about to send its final report.
  void end(const task_name& name, std::uint64_t fence) {
    std::erase_if(commands, [&](const auto& command) {
      return command.task == name && command.fence == fence;
    });
  }

  void end_session(const std::string& worker) {
    for (auto& command : commands)
      if (command.worker == worker) command.has_session = false;
  }

  /// Returns the command of the task's current attempt, or null.
  [[nodiscard]] const worker_command* find(const task_name& name) const {
    for (const auto& command : commands)
      if (command.is_assigned && command.task == name) return &command;
    return nullptr;
  }

  /// Until this time, commands of the job's deleted runs may execute.
  [[nodiscard]] instant deleted_until(const std::string& job) const {
    instant until = 0;
    for (const auto& command : commands)
      if (command.is_deleted && command.task.job == job) until = std::max(until, command.stop_by);
    return until;
  }

  /// Call it when no timer is due.
  void check_deadlines(instant now) const {
    for (const auto& command : commands) {
      if (!command.is_assigned || command.is_lost) continue;
      MODEL_EXPECT(command.stop_by == 0 ? !command.has_timed_out(now) : now < command.stop_by,
                   "an attempt outlasts its timeout or cancel_grace: " + entry_of(command.task));
    }
  }

  std::vector<worker_command> commands;

private:
  static instant timeout_of(const task_record& task, const timeouts& limits) {
    const auto started = task.attempts.back().started;
    const auto total =
        limits.schedule_to_close == 0 ? 0 : task.first_ready + limits.schedule_to_close;
    if (started == 0 || limits.start_to_close == 0) return total;
    const auto single = started + limits.start_to_close;
    return total == 0 ? single : std::min(single, total);
  }

  /// Lost workers, restores, preemption and `start_timeout` do not wait for a command.
  static bool is_abandoned(const worker_command& command, const task_record& task) {
    return !command.has_session || is_revoked(task) ||
           std::ranges::any_of(task.attempts, [&](const auto& attempt) {
             return attempt.fence == command.fence &&
                    (attempt.why == reason::withdrawn ||
                     attempt.why == reason::schedule_to_start_timeout);
           });
  }

  /// Returns false if the scheduler need not wait for the command any longer.
  static bool update(worker_command& command, const job_definition& job, const stored_runs& runs,
                     instant now) {
    if (!command.is_assigned) return now < command.stop_by;
    const auto run = runs.find(command.task.run);
    command.is_deleted = run == runs.end();
    const auto* task = command.is_deleted ? nullptr : &run->second.parts.at(command.task.task);
    if (task != nullptr) command.may_overlap = run->second.may_overlap;
    command.is_assigned = task != nullptr && task->fence == command.fence;
    if (command.stop_by == 0 && (!command.is_assigned || task->state == task_state::cancelling))
      command.stop_by = now + job.cancel_grace;
    if (!command.is_assigned)
      return !command.is_lost && now < command.stop_by &&
             (task == nullptr || !is_abandoned(command, *task));
    command.is_lost = task->state == task_state::lost;
    command.timeout_at = timeout_of(*task, job.tasks.at(task->definition).limits);
    return true;
  }

  void check_start(const worker_command& next, const job_definition& job) const {
    for (const auto& other : commands) {
      if (other.task.job != job.name || other.stop_by == 0 || !other.has_session) continue;
      if (other.task.run == next.task.run && !other.is_deleted) {
        MODEL_EXPECT(other.task != next.task,
                     "a retry starts beside a command that is stopping: " + entry_of(next.task));
      } else if (job.overlap.policy != overlap_policy::allow) {
        MODEL_EXPECT(other.may_overlap || next.may_overlap,
                     std::string{"a run starts beside a command that is "} +
                         (other.is_deleted ? "deleted: " : "stopping: ") + entry_of(next.task) +
                         " and " + entry_of(other.task));
      }
    }
  }
};

}  // namespace scheduler_model
