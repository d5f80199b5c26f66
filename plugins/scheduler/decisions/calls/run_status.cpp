#include "decisions/calls/run_status.hpp"

#include <algorithm>
#include <map>
#include <vector>

#include <troupe/base/text.hpp>
#include <troupe/base/znode_path.hpp>

#include "codec/job_codec.hpp"
#include "core/assignment/placement.hpp"
#include "core/cron/dates.hpp"
#include "core/runs/attempt.hpp"
#include "decisions/calls/backlog_report.hpp"
#include "decisions/nodes/backlog_store.hpp"
#include "decisions/nodes/held_runs.hpp"
#include "decisions/nodes/job_state.hpp"

namespace scheduler {
namespace {

bool is_executing_task(const task_outcome& task) {
  return is_held(task.state) && task.state != task_state::lost;
}

/// Finds out why a task that has not ended is not executing.
class wait_explainer {
public:
  wait_explainer(book& with, task_name name)
      : with_(with), name_(std::move(name)), task_(*with.task(name_)),
        subject_("task " + name_.task) {}

  /// Returns an empty text for a task that only waits for other tasks.
  std::string explain() {
    switch (task_.state) {
    case task_state::ready:
      return why_ready();
    case task_state::retry_wait:
      return why_retrying();
    case task_state::scheduled:
      return troupe::formatted("{} has a delay until {}", subject_, end_of_wait());
    case task_state::paused:
      return troupe::formatted("{} is paused; `troupe tasks resume {} {} {}` resumes it", subject_,
                               name_.job, name_.run, name_.task);
    case task_state::lost:
      return troupe::formatted("{} has lost its worker, which may return until {}", subject_,
                               end_of_wait());
    case task_state::cancelling:
      return troupe::formatted(
          "{}{}, but has not stopped yet; its worker has until {} (cancel_grace)", subject_,
          is_timing_out(task_) ? " has timed out" : " is cancelled", end_of_wait());
    default:
      return {};
    }
  }

  /// Returns why the job or the pools of a READY task admit no task.
  std::vector<std::string> closures() {
    std::vector<std::string> reasons;
    if (with_.job(name_.job)->paused) {
      reasons.push_back(
          troupe::formatted("the job is paused; `troupe tasks resume {}` resumes it", name_.job));
    }
    const std::string_view own_pool = with_.definition(name_, task_).needs.pool;
    for (const auto pool : {all_tasks, own_pool})
      if (auto closed = why_pool_is_closed(pool); !closed.empty()) reasons.push_back(closed);
    return reasons;
  }

  /// Returns why no worker can take a READY task, even with a free slot.
  std::string lacking_worker() {
    const auto kind = stored_class();
    auto reason = explain_missing_worker(with_, ready_class(), kind);
    const auto until = with_.run(name_.job, name_.run)->patient_until;
    if (kind.needs.is_patient && !reason.empty() && until > with_.elapsed())
      reason += "; its patience lasts until " + local_time_text({}, until + with_.clock_offset());
    return reason;
  }

private:
  [[nodiscard]] std::string end_of_wait() const {
    return local_time_text({}, task_.until + with_.clock_offset());
  }

  [[nodiscard]] std::string why_retrying() const {
    if (!task_.deferred)
      return troupe::formatted("{} has failed, and its backoff lasts until {}", subject_,
                               end_of_wait());
    auto text = troupe::formatted("{} has asked to be retried at {}", subject_, end_of_wait());
    const auto& run = *with_.run(name_.job, name_.run);
    if (is_held_by_restore(run.postponed))
      return troupe::formatted("{}; {}", text, why_run_is_held(name_.job, name_.run));
    if (task_.until <= with_.elapsed() && run.is_postponed())
      text += ", and waits for its turn; " + backlog_obstacle(with_, name_.job);
    return text;
  }

  /// Returns why the pool admits no task, if that is so.
  std::string why_pool_is_closed(std::string_view pool) {
    if (pool.empty() || with_.aside().has(with_.paths().pool(pool))) return {};
    const auto* const record = with_.pool(pool);
    if (record == nullptr || (!record->paused && record->used < record->limit)) return {};
    if (record->paused && pool == all_tasks)
      return "all jobs are paused; `troupe tasks resume --all` resumes them";
    return (pool == all_tasks ? "the pool of all tasks" : troupe::formatted("the pool {}", pool)) +
           (record->paused ? " is paused"
                           : troupe::formatted(" is full (limit {})", record->limit));
  }

  std::string why_ready() {
    if (const auto closed = closures(); !closed.empty()) return closed.front();
    auto reason = lacking_worker();
    if (reason.empty()) reason = stored_class().obstacle;
    return troupe::formatted("{} waits for a worker{}", subject_,
                             reason.empty() ? "" : ": " + reason);
  }

  [[nodiscard]] std::string_view ready_class() const {
    using troupe::parent_path;
    return task_.place.empty() ? std::string_view{}
                               : parent_path(parent_path(parent_path(task_.place)));
  }

  /// Returns the task's class, with what the last batch has found out about it.
  class_record stored_class() {
    if (task_.place.empty()) return {};
    const auto node = with_.tree().node(ready_class());
    const auto kind = node ? decode_class(node->data.view()) : std::nullopt;
    return kind.value_or(class_record{});
  }

  book& with_;
  const task_name name_;
  const task_record& task_;
  const std::string subject_;
};

std::string why_run_waits(book& with, const std::string& job, const run_outcome& outcome) {
  const auto& summary = *outcome.summary;
  if (!summary.waiting.empty()) return summary.waiting;
  const auto makes_progress = [](const task_outcome& task) {
    return is_executing_task(task) && task.state != task_state::cancelling;
  };
  if (std::ranges::any_of(outcome.tasks, makes_progress)) return {};
  if (with.bulk(job, summary.run) != nullptr) return "the run is being cancelled or repaired";
  for (const auto& task : outcome.tasks) {
    const task_name name{job, summary.run, task.name};
    if (with.task(name)->expanded) continue;  // Its items are listed too.
    if (auto reason = wait_explainer{with, name}.explain(); !reason.empty()) return reason;
  }
  return {};
}

}  // namespace

run_status status_of_run(book& with, const std::string& job, const run_outcome& outcome,
                         const troupe::identities& caller) {
  const auto& summary = outcome.summary.value();
  const auto is_readable = [&](const std::string& path) {
    return with.tree().allows_object(with.paths().job(job), path, troupe::permission_read, caller);
  };
  run_status status;
  if (summary.archived) return status;
  if (summary.state == run_state::active) status.waiting = why_run_waits(with, job, outcome);
  for (const auto& task : outcome.tasks) {
    const task_name name{job, summary.run, task.name};
    if (!is_executing_task(task) || with.task(name)->progress.empty()) continue;
    if (is_readable(with.task_znode(name))) status.progress = with.task(name)->progress;
    break;
  }
  if (summary.in_backlog && is_readable(with.paths().runs(job)))
    status.parameters = find_in_backlog(with, job, summary.run).value().inputs.parameters;
  // A run without parameters of its own has a copy of those in the definition.
  auto parameters = with.run_parameters(job, summary.run);
  if (!parameters.empty() && is_readable(with.parameters_znode(job, summary.run)) &&
      is_readable(with.paths().definition(job, summary.revision)))
    status.parameters = std::move(parameters);
  return status;
}

std::set<std::string> explain_ready_tasks(book& with, const std::string& job,
                                          run_outcome& outcome) {
  constexpr std::size_t max_definitions = 100;
  std::set<std::string> obstacles;
  const auto& summary = outcome.summary.value();
  if (summary.archived) return obstacles;
  if (summary.in_backlog) {
    if (auto reason = obstacle_in_line(with, job, summary.run); !reason.empty())
      obstacles.insert(std::move(reason));
    return obstacles;
  }
  std::map<std::string, std::string> missing;  // The items of a fan-out need the same worker.
  for (auto& task : outcome.tasks) {
    if (task.state != task_state::ready) continue;
    const auto [known, is_new] = missing.try_emplace(task.name.substr(0, task.name.find('~')));
    if (is_new && missing.size() <= max_definitions) {
      wait_explainer explainer{with, {job, summary.run, task.name}};
      obstacles.insert_range(explainer.closures());
      known->second = explainer.lacking_worker();
      if (!known->second.empty()) obstacles.insert(known->second);
    }
    task.missing_worker = known->second;
  }
  return obstacles;
}

}  // namespace scheduler
