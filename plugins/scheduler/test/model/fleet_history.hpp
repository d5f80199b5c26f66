/// A random history of a fleet of workers: handlers that never return, outages of any length, and a
/// long backlog of mixed priorities. It checks the guarantees of the manual on what happens.
#pragma once

#include <array>
#include <deque>

#include "library_model.hpp"

namespace scheduler_model {

class fleet_history {
public:
  /// Selects a guarantee, so that one failure does not hide another.
  enum class guarantee : std::uint8_t { no_task_is_stranded, priorities_and_waiting_take_turns };

  fleet_history(std::uint64_t seed, guarantee checked)
      : random_(seed), checked_(checked), server_(level_plan::of_seed(seed, 1'000)) {
    auto definition = scheduler_tests::job("j", {scheduler_tests::task("t")});
    definition.overlap.most_active = max_active_limit;
    definition.cancel_grace = 5'000;
    auto& task = definition.tasks.front();
    task.retry.most_attempts = random_.chance(1, 2) ? 1 : 3;
    task.retry.most_losses = 100;
    task.limits.start_to_close = 20'000;
    task.limits.heartbeat = random_.chance(1, 2) ? 6'000 : 0;
    server_.commit([&](book& with) { define_job(with, definition); });
    server_.on_change = [this] { observe_starts(); };
  }

  void run() {
    for (int i = 0; i < 60; ++i)
      request(static_cast<std::int32_t>(random_.below(4)));
    for (int i = 0; i < 600; ++i)
      step();
    add_workers();
    for (int i = 0; i < 240; ++i) {
      if (random_.chance(2, 3)) request(random_.chance(2, 3) ? 9 : 5);
      if (random_.chance(1, 10)) disturb();
      step();
    }
    if (!finish_runs()) return;
    // Without a backlog, starts assign their own tasks.
    for (int i = 0; i < 60; ++i) {
      for (auto count = random_.chance(1, 4) ? 1 + random_.below(3) : 0; count > 0; --count)
        request(random_.chance(1, 2) ? 9 : 5);
      if (random_.chance(1, 10)) disturb();
      step();
    }
    if (finish_runs()) check_end();
  }

  handler_effects effects;

private:
  /// Returns whether all runs have ended.
  bool finish_runs() {
    for (int i = 0; !unfinished_run().empty(); ++i) {
      MODEL_EXPECT(i < 1'500 || checked_ != guarantee::no_task_is_stranded,
                   "a run does not end: " + unfinished_run());
      if (i == 1'500) return false;
      step();
    }
    return true;
  }

  void add_workers() {
    using enum library_model::kind;
    workers_.emplace_back(server_, effects, "reliable", never_hangs, 1);
    for (auto count = random_.below(4); count > 0; --count) {
      // Compilers evaluate arguments in different orders, which would change a seed's history.
      const auto library = random_.chance(1, 2) ? old : current;
      workers_.emplace_back(server_, effects, "w" + std::to_string(count), library,
                            random_.chance(1, 2) ? 1 : 2);
    }
  }

  void request(std::int32_t priority) {
    server_.commit([&](book& with) {
      request_run(with, {"j", {.key = std::to_string(++last_key_), .priority = priority}});
      effects.assigned_by_starts += server_.assign_after_start(with);
    });
  }

  void step() {
    server_.pass(1'000);
    server_.run_loop();
    for (auto& worker : workers_) {
      worker.step(random_, is_worker_outage_);
      server_.run_loop();
    }
    if (checked_ == guarantee::no_task_is_stranded) check_unstarted_tasks();
  }

  /// An election may come at any time. The other disturbances do not overlap.
  void disturb() {
    if (random_.chance(1, 2)) {
      calm_since_ = server_.now();
      return server_.elect();
    }
    if (server_.now() < next_outage_) return;
    constexpr std::array<duration, 5> lengths{3'000, 15'000, 30'000, 30'000, 600'000};
    const auto length = lengths.at(random_.below(lengths.size()));
    next_outage_ = server_.now() + length + 30'000;
    auto& worker = workers_.at(random_.below(workers_.size()));
    is_worker_outage_ = &worker != &workers_.front();
    if (!is_worker_outage_) return stop_server(length);
    if (random_.chance(1, 4))
      worker.restart();
    else
      worker.disconnect(length);
  }

  /// The server either restarts or was only paused. Its workers need a few seconds to notice.
  void stop_server(duration length) {
    for (auto& worker : workers_)
      worker.disconnect(length + static_cast<duration>(random_.below(5'000)));
    server_.pause(length);
    if (random_.chance(1, 2)) server_.elect();
    calm_since_ = server_.now();
  }

  void check_unstarted_tasks() {
    for (const auto& [name, run] : server_.stored["j"]) {
      if (run.state != run_state::active) continue;
      const auto& task = run.parts.at("t");
      if (task.state != task_state::assigned) continue;
      const auto& attempt = task.attempts.back();
      const bool is_own_retry = std::ranges::any_of(task.attempts, [&](const auto& earlier) {
        return earlier.worker == attempt.worker && earlier.started != 0;
      });
      // Each election postpones the next move by up to ten seconds.
      const auto waited = server_.now() - std::max(attempt.assigned, calm_since_);
      MODEL_EXPECT(waited <= (is_own_retry ? 45'000 : 15'000),
                   "a task is stranded: " + name + " waits at " + attempt.worker + " for " +
                       std::to_string(waited) + " ms");
    }
  }

  [[nodiscard]] duration aged_priority(const task_record& task) const {
    return duration{task.priority} * 60'000 + server_.now() - task.ready;
  }

  /// Returns the tasks that the last transaction has taken from the queue.
  std::vector<const task_record*> take_starts() {
    std::vector<const task_record*> started;
    for (auto& [name, run] : server_.stored["j"]) {
      if (!std::exchange(run.changed, false)) continue;
      const auto& task = run.parts.at("t");
      const auto before = std::exchange(states_[name], task.state);
      if (task.state == task_state::assigned && before != task.state) started.push_back(&task);
      // A late outcome may take the overtaken task out of the queue.
      if (is_over(task.state) && before == task_state::ready) may_overtake_ = 1;
    }
    return started;
  }

  void observe_starts() {
    const auto started = take_starts();
    if (started.empty() || checked_ != guarantee::priorities_and_waiting_take_turns) return;
    std::int32_t top_priority = 0;
    duration top_aged = 0;
    for (const auto& [name, run] : server_.stored["j"]) {
      if (const auto& task = run.parts.at("t"); task.state == task_state::ready) {
        top_priority = std::max(top_priority, task.priority);
        top_aged = std::max(top_aged, aged_priority(task));
      }
    }
    for (const auto* const task : started)
      may_overtake_ += task->priority < top_priority ? -1 : 1;
    MODEL_EXPECT(may_overtake_ >= 0,
                 "two starts in a row overtake a task of priority " + std::to_string(top_priority));
    may_overtake_ = std::min(may_overtake_, 1);
    const bool passes_oldest = std::ranges::all_of(
        started, [&](const auto* task) { return aged_priority(*task) + 1'000 < top_aged; });
    MODEL_EXPECT(!(std::exchange(has_passed_oldest_, passes_oldest) && passes_oldest),
                 "two starts in a row pass the task that waiting has put first");
  }

  std::string unfinished_run() {
    for (const auto& [name, run] : server_.stored["j"])
      if (run.state == run_state::active) return name;
    return {};
  }

  void check_end() {
    for (const auto& [name, run] : server_.stored["j"]) {
      MODEL_EXPECT(run.state == run_state::succeeded || effects.may_fail.contains(name),
                   "a run fails although its handlers did not: " + name);
    }
    server_.decide([](book& with) {
      for (const auto& worker : with.tree().children(with.paths().folder("inbox"))) {
        const auto& holding = *with.holding(worker);
        MODEL_EXPECT(holding.tasks == 0 && holding.load == 0 && holding.used.empty(),
                     "an idle worker counts tasks: " + worker);
      }
    });
  }

  troupe::prng random_;
  guarantee checked_;
  looped_desk server_;
  std::deque<library_model> workers_;  ///< The first one neither hangs nor loses its session.
  std::map<std::string, task_state> states_;
  instant calm_since_ = 0, next_outage_ = 0;
  int last_key_ = 0;
  int may_overtake_ = 1;  ///< 0 after a start that has overtaken a higher priority.
  bool has_passed_oldest_ = false, is_worker_outage_ = false;
};

}  // namespace scheduler_model
