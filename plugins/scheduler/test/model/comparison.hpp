/// Translates between the model and the scheduler's records, and compares them.
#pragma once

#include "job_model.hpp"
#include "stored_state.hpp"

namespace scheduler_model {

/// The tasks of a graph are named a, b, c and so on.
inline std::string node_name(std::size_t node) { return {static_cast<char>('a' + node)}; }

inline task_id id_of(const std::string& task) {
  task_id id{static_cast<std::size_t>(task.front() - 'a')};
  if (task.size() > 1) id.item = std::stoul(task.substr(2));
  return id;
}

struct modelled_job {
  modelled_job(std::string name, task_graph nodes) : graph(std::move(nodes)) {
    definition.name = std::move(name);
    for (const auto& node : graph) {
      task_definition task;
      task.name = node_name(definition.tasks.size());
      for (const auto up : node.upstream)
        task.upstream.push_back(node_name(up));
      task.rule = node.rule;
      if (node.source) task.each_of = node_name(*node.source);
      task.shards = static_cast<std::uint32_t>(node.shards);
      definition.tasks.push_back(std::move(task));
    }
  }

  task_graph graph;
  job_definition definition;
};

inline std::string job_text(const job_definition& job) {
  constexpr std::array policies{"allow", "forbid", "replace", "queue"};
  constexpr std::array rules{"all_success", "all_done", "one_success", "none_failed"};
  auto text = job.name + " " + policies.at(static_cast<std::size_t>(job.overlap.policy)) +
              " max_active=" + std::to_string(job.overlap.most_active) +
              " max_queued=" + std::to_string(job.overlap.most_queued) +
              " backlog=" + std::to_string(job.overlap.backlog);
  constexpr std::array misfires{"fire_once", "fire_all", "skip"};
  if (!job.schedule.empty()) {
    (text += " ") += misfires.at(static_cast<std::size_t>(job.misfire.policy));
    text += " tolerance=" + std::to_string(job.misfire.tolerance) +
            " start_deadline=" + std::to_string(job.misfire.start_deadline);
  }
  for (const auto& task : job.tasks) {
    text += "; " + task.name + (task.shards > 0 ? " sharded" : "");
    if (!task.each_of.empty()) text += " for_each " + task.each_of;
    if (!task.upstream.empty()) (text += " ") += rules.at(static_cast<std::size_t>(task.rule));
    for (const auto& input : task.upstream)
      text += " " + input;
  }
  return text;
}

inline task_state modelled_state(task_state state) {
  if (state == task_state::scheduled || state == task_state::retry_wait) return task_state::ready;
  return state == task_state::assigned ? task_state::running : state;
}

inline void compare_run(const std::string& name, const stored_run& run, admitted_run& model) {
  for (const auto& [part, task] : run.parts) {
    const auto& expected = model.graph.at(id_of(part));
    const auto state = expected.is_paused ? task_state::paused : expected.state;
    MODEL_EXPECT(modelled_state(task.state) == state,
                 "a task is " + std::string{to_string(task.state)} + " instead of " +
                     std::string{to_string(state)} + ": " + name + "." + part);
    MODEL_EXPECT(task.items == expected.items.size(), "the items differ: " + name + "." + part);
  }
  MODEL_EXPECT(run.state == model.state, "the run's state differs: " + name);
  MODEL_EXPECT(run.waiting == model.waiting, "only one side waits: " + name);
}

inline void compare_job(const std::string& job, const stored_runs& runs, job_model& model) {
  for (auto& [name, expected] : model.runs) {
    const auto found = runs.find(name);
    MODEL_EXPECT(found != runs.end(), "a run is missing: " + job + "." + name);
    const auto& run = found->second;
    if (run.changed || run.state == run_state::active || run.state != expected.state)
      compare_run(job + "." + name, run, expected);
  }
  if (runs.size() == model.runs.size()) return;
  for (const auto& [name, run] : runs)
    MODEL_EXPECT(model.runs.contains(name), "a run is unexpected: " + job + "." + name);
}

}  // namespace scheduler_model
