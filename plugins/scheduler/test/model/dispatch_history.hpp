/// Drives jobs and workers under the leader's real loop, beside the model of dispatch.
#pragma once

#include <troupe/base/prng.hpp>

#include "core/runs/start_id.hpp"
#include "decisions/calls/native.hpp"
#include "decisions/workers/draining.hpp"
#include "dispatch_model.hpp"
#include "list_attempts.hpp"
#include "looped_desk.hpp"

namespace scheduler_model {

class dispatch_history {
public:
  explicit dispatch_history(level_plan levels) : server(levels) {
    server.on_change = [this] { model.observe(server.stored, server.now()); };
  }

  void define(const std::string& job, const resources& costs = {}, dispatch_limits limits = {100}) {
    auto& definition = definitions_[job] = scheduler_tests::job(job, {scheduler_tests::task("t")});
    definition.overlap.most_active = static_cast<std::uint32_t>(limits.max_active);
    definition.overlap.backlog = 1'000;
    definition.overlap.tenant_limit = static_cast<std::uint32_t>(limits.per_tenant);
    definition.grace = 2'000;
    definition.tasks.front().needs.costs = costs;
    definition.tasks.front().retry.most_losses = 100;
    note("define " + job + " max_active=" + std::to_string(limits.max_active) +
         " tenant_limit=" + std::to_string(limits.per_tenant) + costs_text(costs));
    model.jobs[job] = limits;
    commit([&](book& with) { define_job(with, definition); });
  }

  /// Registers a worker, perhaps again. It keeps its drain.
  void add_worker(const std::string& name, dispatch_worker worker = {}) {
    note("worker " + name + " slots=" + std::to_string(worker.slots) +
         " load=" + std::to_string(worker.load) + labels_text(worker.labels));
    worker_record record;
    record.slots = worker.slots;
    record.load = worker.load;
    record.labels = worker.labels;
    record.features = {std::string{next_task_feature}};
    worker.is_online = true;
    worker.is_drained = model.workers[name].is_drained;
    model.workers[name] = std::move(worker);
    const auto session = sessions_[name] = server.tree.open().value;
    commit([&](book& with) { register_worker(with, name, write_worker(record), {session}); });
  }

  void stop_worker(const std::string& name) {
    note("stop " + name);
    model.workers.at(name).is_online = false;
    server.end_session(sessions_.at(name));
    settle_loop();
  }

  void drain(const std::string& name, bool draining) {
    note((draining ? "drain " : "end the drain of ") + name);
    model.workers.at(name).is_drained = draining;
    std::uint32_t tasks = 0;
    server.commit([&](book& with) { tasks = drain_worker(with, name, draining); });
    for (const auto& run : model.runs) {
      if (run.worker != name) continue;
      const auto state = server.stored.at(run.job).at(run.name).parts.at("t").state;
      MODEL_EXPECT(!draining || state != task_state::assigned,
                   "a drained worker keeps an unstarted task: " + run.text());
      --tasks;
    }
    MODEL_EXPECT(tasks == 0, "a drain reports a wrong number of tasks");
    if (!draining) server.request_batch();
    settle_loop();
  }

  void set_priority(const dispatched_run& run, std::int32_t priority) {
    note("priority " + run.text() + " " + std::to_string(priority));
    model.set_priority(run, priority);
    commit([&](book& with) { set_run_priority(with, {run.job, run.name}, priority); });
  }

  void cancel(const dispatched_run& run) {
    note("cancel " + run.text());
    model.leave_lane(run);
    commit([&](book& with) { cancel_all(with, run.job, run.name); });
  }

  void elect() {
    note("election");
    server.elect();
    settle_loop();
  }

  /// Starts `count` such runs in one call. Their keys count up, so their names are out of order.
  void submit(run_request request, std::size_t count = 1) {
    const auto& needs = definitions_.at(request.job).tasks.front().needs;
    dispatched_run run{request.job, "", request.inputs.tenant, request.inputs.priority};
    run.due = server.now() + request.delay;
    run.has_delay = request.delay > 0;
    const auto& placement = request.inputs.placement;
    run.labels = placement.labels;
    run.costs = placement.costs.empty() ? needs.costs : placement.costs;
    run.patience = placement.patience;
    run.has_own_costs = !placement.costs.empty();
    note("start " + std::to_string(count) + " of " + run.job + " from k-" +
         std::to_string(next_key_) + " tenant=" + run.tenant +
         " priority=" + std::to_string(run.priority) + " delay=" + std::to_string(request.delay) +
         " patience=" + std::to_string(run.patience) + labels_text(run.labels) +
         costs_text(run.costs));
    std::vector<run_request> list;
    for (const auto call = next_key_ + 1; list.size() < count; model.add(run)) {
      request.inputs.key = std::to_string(next_key_++);
      request.inputs.start_id = start_id_in_list(call, list.size());
      run.name = run_of_key(request.inputs.key);
      list.push_back(request);
    }
    const auto replies = attempt_list([&](list_attempt& attempt) {
      std::vector<run_reply> accepted;
      server.commit([&](book& with) {
        accepted = request_runs(with, list, attempt);
        server.assign_after_start(with);
      });
      return accepted;
    });
    MODEL_EXPECT(replies.size() == count, "a start is refused");
    settle_loop();
  }

  /// A second passes. Each worker then begins its new tasks, and finishes some or all others.
  void step(troupe::prng* random = nullptr) {
    server.pass(1'000);
    note("at " + std::to_string(server.now()));
    settle_loop();
    for (const auto& run : std::vector{model.runs})
      if (!run.worker.empty() && model.workers.at(run.worker).is_online) work_on(run, random);
  }

  /// Steps until every run has ended.
  void finish() {
    for (int steps = 0; !model.runs.empty(); ++steps) {
      MODEL_EXPECT(steps < 1'000, "a run does not end: " + model.runs.front().text());
      step();
    }
  }

  void commit(const std::function<void(book&)>& decision) {
    server.commit(decision);
    settle_loop();
  }

  void note(const std::string& line) { (trace += line) += '\n'; }

  looped_desk server;
  dispatch_model model;
  std::string trace;

private:
  static std::string labels_text(const std::vector<std::string>& labels) {
    std::string text;
    for (const auto& label : labels)
      text += " label=" + label;
    return text;
  }

  static std::string costs_text(const resources& costs) {
    std::string text;
    for (const auto& [label, amount] : costs)
      text += " " + label + ":" + std::to_string(amount);
    return text;
  }

  void settle_loop() {
    server.run_loop();
    model.check_no_slot_is_idle(server.now());
  }

  void work_on(const dispatched_run& run, troupe::prng* random) {
    const task_name name{run.job, run.name, "t"};
    const auto task = server.stored.at(run.job).at(run.name).parts.at("t");
    if (task.state == task_state::lost || task.attempt != run.attempt || !is_held(task.state))
      return;
    const claim by{run.worker, task.attempt, task.fence};
    if (random != nullptr && random->chance(1, 2)) {
      if (task.state == task_state::assigned)
        commit([&](book& with) { scheduler::begin(with, name, by); });
      return;
    }
    note("  " + run.worker + " ends " + run.text());
    const bool takes_next = random == nullptr || random->chance(1, 2);
    commit([&](book& with) {
      MODEL_EXPECT(complete(with, name, by, "", {}) == hearing::accepted, "a result is lost");
      if (takes_next) server.assign_after_report(with);
    });
  }

  std::map<std::string, job_definition> definitions_;
  std::map<std::string, std::uint64_t> sessions_;
  std::uint64_t next_key_ = 0;
};

}  // namespace scheduler_model
