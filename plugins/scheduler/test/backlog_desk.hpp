/// A job with a backlog, and a worker that executes one task at a time.
#pragma once

#include <string>
#include <vector>

#include "decisions/calls/explaining.hpp"
#include "decisions/nodes/backlog_store.hpp"
#include "desk.hpp"

namespace scheduler_tests {

using namespace scheduler;

struct backlog_desk : desk {
  using run_keys = std::vector<std::string>;

  explicit backlog_desk(std::uint32_t max_active = 100, std::uint32_t backlog = max_backlog) {
    definition.overlap.most_active = max_active;
    definition.overlap.backlog = backlog;
    define();
  }
  void define() {
    decide([&](book& with) { define_job(with, definition); });
  }
  /// Lets a millisecond pass first, so that ready tasks keep the order of their runs.
  run_reply start(run_request request) {
    pass(1);
    request.job = "j";
    return decide([&](book& with) { return request_run(with, request); });
  }
  run_reply start(const std::string& key, const std::string& tenant = {},
                  std::int32_t priority = no_priority) {
    return start({"j", {.key = key, .priority = priority, .tenant = tenant}});
  }
  void start_later(const std::string& key, duration delay, instant start_at = 0) {
    start({"j", {key}, false, delay, start_at});
  }
  /// Starts the runs PREFIX0, PREFIX1 and so on, 50 in a decision.
  void start_many(const std::string& prefix, int count, run_request request = {}) {
    request.job = "j";
    for (int next = 0; next < count;) {
      pass(1);
      decide([&](book& with) {
        for (const int end = std::min(count, next + 50); next < end; ++next) {
          request.inputs.key = prefix + std::to_string(next);
          request_run(with, request);
        }
      });
    }
  }
  /// Handles the timers of the next 100 ms.
  void ring() {
    pass(100);
    while (tick() > 0) {
    }
  }
  /// Returns the task that the worker has, after a batch. Its job is empty if there is none.
  task_name take() {
    if (!has_node("/tasks/eu/workers/w")) worker("w", 1, "slots: 1");
    pass(1);
    assign();
    const auto inbox = node_names("/tasks/eu/inbox/w");
    return inbox.empty() ? task_name{} : *task_of(*inbox.begin());
  }
  claim claim_of(const task_name& name) {
    const auto task = record(name);
    return {"w", task.attempt, task.fence};
  }
  void finish(const task_name& name) {
    decide([&, by = claim_of(name)](book& with) { complete(with, name, by, "", {}); });
  }
  /// Executes up to `count` tasks, and returns the keys of their runs.
  run_keys execute(std::size_t count) {
    run_keys keys;
    for (task_name name; keys.size() < count && !(name = take()).job.empty(); finish(name))
      keys.push_back(name.run.starts_with("k-") ? name.run.substr(2) : name.run);
    return keys;
  }
  trigger_record trigger() {
    return decide([](book& with) { return trigger_of(with, "j"); });
  }
  backlog_status status() {
    return decide([](book& with) { return status_of_backlog(with, "j"); });
  }
  run_facts summary(const std::string& key) {
    return decide([&](book& with) { return *load_outcome(with, "j", run_of_key(key)).summary; });
  }
  std::string explain() {
    return decide([](book& with) { return explain_job(with, "j"); });
  }

  job_definition definition = job("j", {task("a")});
};

}  // namespace scheduler_tests
