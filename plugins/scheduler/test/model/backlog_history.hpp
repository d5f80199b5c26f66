/// Random histories of a backlog under the leader's real loop. They check the manual's guarantees
/// on what happens, without the reference model.
#pragma once

#include <deque>

#include "decisions/runs/bulk.hpp"
#include "library_model.hpp"

namespace scheduler_model {

class backlog_history {
public:
  explicit backlog_history(std::uint64_t seed)
      : random_(seed), server_(level_plan::of_seed(seed, 200), keep_runs) {
    server_.on_change = [this] { observe(); };
  }

  /// Bursts, start times, cancellations, pauses and elections, while workers come and go.
  void run_mixed_work() {
    define(random_.chance(1, 2) ? max_active_limit : 1 + random_.below(8));
    add_worker(library_model::kind::postpones, 1 + random_.below(3));
    for (int i = 0; i < 120; ++i) {
      for (auto count = random_.chance(1, 12) ? random_.below(16) : 0; count > 0; --count) {
        const std::string tenant(random_.below(3), 't');
        const auto priority = 4 * random_.below(3);
        submit(tenant, priority, random_.chance(1, 4) ? 1 + random_.below(30'000) : 0);
      }
      if (random_.chance(1, 8)) disturb();
      step();
    }
    pause(false);
    for (int i = 0; ends_.size() < start_times_.size(); ++i) {
      MODEL_EXPECT(i < 2'000, "a run is lost, or does not end");
      step();
    }
  }

  /// One slot serves one tenant's burst. An urgent run, or another tenant's, arrives at any time.
  void run_latecomers() {
    define(random_.chance(1, 2) ? max_active_limit : 1 + random_.below(8));
    for (int i = 0; i < 80; ++i)
      submit("large", 3, 0);
    if (random_.chance(1, 2)) server_.pass(600'000);  // The burst is then ahead through waiting.
    add_worker(library_model::kind::never_hangs, 1);
    for (int i = 0; i < 8; ++i) {
      for (auto steps = random_.below(6); steps > 0; --steps)
        step();
      const auto before = assigned_.size();
      const auto run = random_.chance(1, 2) ? submit("large", 9, 0) : submit("small", 3, 0);
      for (int steps = 0; !assigned_.contains(run); ++steps) {
        MODEL_EXPECT(assigned_.size() < before + 3 && steps < 100,
                     run + " is not among the next three to start");
        if (random_.chance(1, 10)) server_.elect();
        step();
      }
    }
  }

  handler_effects effects;
  std::size_t archived_runs = 0;

private:
  static constexpr duration keep_runs = 60'000;

  void define(std::uint64_t max_active) {
    auto definition = scheduler_tests::job("j", {scheduler_tests::task("t")});
    definition.overlap.most_active = max_active_ = static_cast<std::uint32_t>(max_active);
    definition.overlap.backlog = 1'000;
    definition.grace = 2'000;
    definition.tasks.front().retry.most_attempts = 1;
    definition.tasks.front().retry.most_losses = 100;
    server_.commit([&](book& with) { define_job(with, definition); });
  }

  void add_worker(library_model::kind kind, std::uint64_t slots) {
    const auto name = "w" + std::to_string(workers_.size());
    slots_[name] = slots;
    workers_.emplace_back(server_, effects, name, kind, static_cast<std::uint32_t>(slots));
  }

  /// Random keys keep the order of names apart from the order of submission.
  std::string submit(std::string tenant, std::uint64_t priority, std::uint64_t delay) {
    run_request request{"j", {std::to_string(random_.below(1'000'000'000'000))}};
    request.inputs.tenant = std::move(tenant);
    request.inputs.priority = static_cast<std::int32_t>(priority);
    const auto start_time = server_.now() + static_cast<duration>(delay);
    if (delay % 2 == 0) request.delay = static_cast<duration>(delay);
    if (delay % 2 == 1) request.start_at = start_time;
    const auto run = run_of_key(request.inputs.key);
    start_times_[run] = waiting_[run] = start_time;
    server_.commit([&](book& with) {
      request_run(with, request);
      server_.assign_after_start(with);
    });
    return run;
  }

  void pause(bool wanted) {
    if (std::exchange(is_paused_, wanted) == wanted) return;
    server_.commit([&](book& with) { pause_job(with, "j", wanted); });
  }

  void disturb() {
    if (is_paused_) return pause(false);
    const auto choice = random_.below(5);
    if (choice == 0) pause(true);
    if (choice == 1) server_.elect();
    if (choice == 2 && workers_.size() < 3) add_worker(library_model::kind::postpones, 2);
    if (choice == 3) workers_.at(random_.below(workers_.size())).restart();
    if (choice != 4 || waiting_.empty()) return;
    const auto run = waiting_.extract(waiting_.begin()).key();
    cancelled_.insert(run);
    server_.commit([&](book& with) { cancel_all(with, "j", run); });
  }

  void step() {
    server_.pass(1'000);
    server_.run_loop();
    for (auto& worker : workers_) {
      worker.step(random_, true);
      server_.run_loop();
    }
    check_nothing_is_stranded();
  }

  /// Counts the active runs whose task has this property.
  template <class Predicate>
  std::size_t count_tasks(Predicate holds) {
    return static_cast<std::size_t>(std::ranges::count_if(server_.stored["j"], [&](auto& run) {
      return run.second.state == run_state::active && holds(run.second.parts.at("t"));
    }));
  }

  /// Only RetryLater makes a task of this job wait: a lost attempt is repeated at once.
  std::size_t counted_runs() {
    return count_tasks([](const auto& task) { return task.state != task_state::retry_wait; });
  }

  void check_nothing_is_stranded() {
    const auto due = std::ranges::find_if(
        waiting_, [&](const auto& run) { return run.second + 100 < server_.now(); });
    if (is_paused_ || due == waiting_.end() || counted_runs() >= max_active_) return;
    for (const auto& [worker, slots] : slots_) {
      const auto tasks = server_.node_names(server_.common.paths.inbox(worker)).size();
      MODEL_EXPECT(tasks >= slots, due->first + " waits although " + worker + " has a free slot");
    }
  }

  void observe() {
    auto& runs = server_.stored["j"];
    for (auto& [name, run] : runs)
      if (std::exchange(run.changed, false)) observe(name, run);
    for (auto& [name, end] : ends_) {
      if (end == 0 || runs.contains(name)) continue;
      MODEL_EXPECT(std::exchange(end, 0) + keep_runs <= server_.now(),
                   "a result does not last for keep_runs: " + name);
      ++archived_runs;
    }
  }

  void observe(const std::string& name, const stored_run& run) {
    const auto& task = run.parts.at("t");
    if (waiting_.erase(name) > 0) check_start(name);
    if (task.attempt > 0) assigned_.insert(name);
    if (run.state == run_state::active) {
      MODEL_EXPECT(!ends_.contains(name), "a run starts twice: " + name);
      return;
    }
    ends_.try_emplace(name, server_.now());
    const auto results = std::ranges::count(task.attempts, reason::completed, &attempt_record::why);
    MODEL_EXPECT(cancelled_.contains(name) ? run.state == run_state::cancelled && task.attempt == 0
                                           : run.state == run_state::succeeded && results == 1,
                 "a run has a wrong end: " + name);
  }

  void check_start(const std::string& name) {
    MODEL_EXPECT(start_times_.at(name) <= server_.now(), "a run starts early: " + name);
    // A run counts again after RetryLater, also above the limit.
    const auto fresh = count_tasks([](const auto& task) { return task.attempt == 0; });
    const auto first = count_tasks([](const auto& task) {
      return task.attempt == 0 || (task.attempt == 1 && is_held(task.state));
    });
    MODEL_EXPECT(first <= max_active_, "a run exceeds max_active: " + name);
    // Only a start that finds no line and no READY task creates its run without a slot.
    MODEL_EXPECT(fresh <= 1, "a run leaves the backlog without a slot: " + name);
  }

  troupe::prng random_;
  looped_desk server_;
  std::deque<library_model> workers_;
  std::map<std::string, std::size_t> slots_;
  std::map<std::string, instant> start_times_, waiting_;  ///< Of all runs, and of those that wait.
  std::map<std::string, instant> ends_;                   ///< 0 once the run is in the history.
  std::set<std::string> assigned_, cancelled_;
  std::uint32_t max_active_ = 0;
  bool is_paused_ = false;
};

}  // namespace scheduler_model
