/// The reference model of dispatch: which waiting run gets a free slot. Each run has one task.
///
/// The rules leave some ties open, so the model does not predict a start. It compares each start
/// with every run that still waits, and with every slot that is still free.
#pragma once

#include <algorithm>
#include <limits>
#include <map>
#include <ranges>
#include <string>
#include <tuple>
#include <vector>

#include "stored_state.hpp"

namespace scheduler_model {

struct dispatched_run {
  std::string job, name, tenant;
  std::int32_t priority = 0;
  instant due = 0;
  std::vector<std::string> labels = {};
  resources costs = {};
  duration patience = 0;
  bool has_delay = false, has_own_costs = false;

  std::size_t number = 0;     ///< The order of submission.
  instant lane_since = 0;     ///< Its lane has not waited for longer than since this time.
  bool is_active = false;     ///< The run has left the backlog.
  bool is_waiting = true;     ///< It is in the backlog, or its task is READY.
  bool has_moved = false;     ///< It has changed its priority, or has had a worker.
  std::uint32_t attempt = 0;  ///< The last one that the model has checked.
  std::string worker = {};    ///< Empty unless a worker has the task.

  [[nodiscard]] std::string text() const { return job + "." + name; }
};

struct dispatch_worker {
  std::vector<std::string> labels;
  std::uint32_t slots = 1;
  std::int64_t load = 0;  ///< Apart from its tasks.
  bool is_online = true, is_drained = false;
};

struct dispatch_limits {
  std::size_t max_active = 0;
  std::size_t per_tenant = 0;  ///< 0: none.
};

class dispatch_model {
public:
  void add(dispatched_run run) {
    run.number = ++submitted_;
    run.lane_since = run.due;
    first_due_ = std::min(first_due_, run.due);
    runs.push_back(std::move(run));
  }

  /// The run leaves its lane without a start, so the lane keeps the time that it has waited.
  void leave_lane(const dispatched_run& run) {
    for (auto& other : runs)
      if (group_of(other) == group_of(run) && other.tenant == run.tenant)
        other.lane_since = std::min(other.lane_since, run.lane_since);
  }

  void set_priority(const dispatched_run& run, std::int32_t priority) {
    leave_lane(run);
    auto& changed = *std::ranges::find(runs, run.number, &dispatched_run::number);
    changed.priority = priority;
    changed.has_moved = true;
  }

  /// Follows one transaction, and checks its starts.
  void observe(const stored_jobs& stored, instant now) {
    now_ = now;
    std::erase_if(runs, [&](const dispatched_run& run) {
      const auto* const record = find_run(stored, run);
      MODEL_EXPECT(record != nullptr || !run.is_active, "a run has vanished: " + run.text());
      return record != nullptr && record->state != run_state::active;
    });
    std::vector<observed_start> starts;
    std::vector<const dispatched_run*> created;
    for (auto& run : runs) {
      const auto* const record = find_run(stored, run);
      if (record == nullptr) continue;
      const auto& task = record->parts.at("t");
      const bool is_new = !std::exchange(run.is_active, true);
      if (is_new) created.push_back(&run);
      run.is_waiting = task.state == task_state::ready;
      run.worker = is_held(task.state) ? task.attempts.back().worker : "";
      if (std::exchange(run.attempt, task.attempt) != task.attempt && is_held(task.state))
        starts.push_back({&run, is_new});
    }
    for (const auto* run : created)
      check_creation(*run);
    for (const auto& start : starts)
      check_start(start, starts.size() == 1);
    for (const auto& start : starts)
      note_start(start, starts.size() == 1);
  }

  /// Call it when the leader has nothing left to do.
  void check_no_slot_is_idle(instant now) {
    now_ = now;
    for (const auto& [name, worker] : workers) {
      if (!has_free_slot(name)) continue;
      for (const auto& run : runs)
        MODEL_EXPECT(!could_start(run, name, nullptr),
                     run.text() + " waits although " + name + " has a free slot");
    }
  }

  [[nodiscard]] std::int64_t cost(const dispatched_run& run, const std::string& worker) const {
    auto lowest = run.costs.empty() ? 0 : most_cost;
    for (const auto& [label, amount] : run.costs)
      if (label == worker || std::ranges::contains(workers.at(worker).labels, label))
        lowest = std::min(lowest, amount);
    return lowest;
  }

  std::vector<dispatched_run> runs;  ///< The unfinished ones.
  std::map<std::string, dispatch_worker> workers;
  std::map<std::string, dispatch_limits> jobs;
  std::map<std::string, std::size_t> starts_by_worker;
  std::size_t cheapest_starts = 0;   ///< At the lowest stated cost.
  std::size_t contested_starts = 0;  ///< Another run could have had the slot.

private:
  static constexpr duration period = ageing{}.period;
  /// The leader has noticed a time so long after it has come.
  static constexpr duration notice_time = 1'100;

  struct observed_start {
    dispatched_run* run = nullptr;
    bool is_new = false;  ///< The same transaction has created the run.
  };

  /// A job, a priority and a placement. Its tenants take turns.
  using group =
      std::tuple<std::string, std::int32_t, std::vector<std::string>, resources, bool, duration>;

  static group group_of(const dispatched_run& run) {
    return {run.job, run.priority, run.labels, run.costs, run.has_own_costs, run.patience};
  }

  static const stored_run* find_run(const stored_jobs& stored, const dispatched_run& run) {
    const auto job = stored.find(run.job);
    if (job == stored.end()) return nullptr;
    const auto found = job->second.find(run.name);
    return found == job->second.end() ? nullptr : &found->second;
  }

  [[nodiscard]] bool is_cheapest(const dispatched_run& run, const std::string& worker) const {
    return run.costs.empty() ||
           cost(run, worker) == std::ranges::min(std::views::values(run.costs));
  }

  [[nodiscard]] bool fits(const dispatched_run& run, const std::string& worker,
                          instant time) const {
    const auto has_label = [&](const std::string& label) {
      return std::ranges::contains(workers.at(worker).labels, label);
    };
    return std::ranges::all_of(run.labels, has_label) &&
           (run.patience == 0 || time >= run.due + run.patience || is_cheapest(run, worker));
  }

  [[nodiscard]] std::int64_t tasks_at(const std::string& worker) const {
    return std::ranges::count(runs, worker, &dispatched_run::worker);
  }
  [[nodiscard]] std::int64_t load_of(const std::string& worker) const {
    return workers.at(worker).load + tasks_at(worker);
  }
  [[nodiscard]] bool has_free_slot(const std::string& name) const {
    const auto& worker = workers.at(name);
    return worker.is_online && !worker.is_drained && tasks_at(name) < worker.slots;
  }

  /// Whether the limits of the job and the tenant have a place for `run`, if `ignored` took none.
  [[nodiscard]] bool has_place(const dispatched_run& run, const dispatched_run* ignored) const {
    std::size_t of_job = 0, of_tenant = 0;
    for (const auto& other : runs) {
      if (!other.is_active || &other == ignored || other.job != run.job) continue;
      ++of_job;
      if (other.tenant == run.tenant) ++of_tenant;
    }
    const auto& limits = jobs.at(run.job);
    const bool is_limited = limits.per_tenant > 0 && !run.tenant.empty();
    return of_job < limits.max_active && (!is_limited || of_tenant < limits.per_tenant);
  }

  [[nodiscard]] bool could_start(const dispatched_run& run, const std::string& worker,
                                 const dispatched_run* instead_of) const {
    const auto noticed = now_ - notice_time;
    return run.is_waiting && (!run.has_delay || run.due <= noticed) && fits(run, worker, noticed) &&
           (run.is_active || has_place(run, instead_of));
  }

  void check_creation(const dispatched_run& run) const {
    MODEL_EXPECT(!run.worker.empty() || (run.due == now_ && !run.has_delay),
                 "a run leaves the backlog without a slot: " + run.text());
    MODEL_EXPECT(run.due <= now_, "a run starts early: " + run.text());
    MODEL_EXPECT(has_place(run, &run), "a run exceeds max_active or tenant_limit: " + run.text());
  }

  void check_start(const observed_start& start, bool is_alone) {
    const auto& run = *start.run;
    const auto prefix = run.text() + " starts at " + run.worker;
    const auto& worker = workers.at(run.worker);
    MODEL_EXPECT(worker.is_online && !worker.is_drained, prefix + ", which is offline or drained");
    MODEL_EXPECT(tasks_at(run.worker) <= worker.slots, prefix + ", which is full");
    MODEL_EXPECT(fits(run, run.worker, now_), prefix + " despite its labels or its patience");
    for (const auto& [name, other] : workers) {
      if (!has_free_slot(name) || !fits(run, name, now_ - notice_time)) continue;
      const auto saving = cost(run, run.worker) - cost(run, name);
      MODEL_EXPECT(saving <= 0, prefix + ", although " + name + " is cheaper");
      // The other starts of a batch may have needed this worker too.
      MODEL_EXPECT(saving < 0 || !is_alone || load_of(name) + 1 >= load_of(run.worker),
                   prefix + ", although " + name + " has a lower load");
    }
    bool is_contested = false;
    for (const auto& other : runs) {
      if (!could_start(other, run.worker, start.is_new ? &run : nullptr)) continue;
      is_contested = true;
      const char* const reason = precedence(other, start, is_alone);
      MODEL_EXPECT(reason == nullptr, prefix + " before " + other.text() + ", which " + reason);
    }
    if (is_contested) ++contested_starts;
  }

  /// Returns why `other` should have had the slot, or null.
  [[nodiscard]] const char* precedence(const dispatched_run& other, const observed_start& start,
                                       bool is_alone) const {
    const auto& run = *start.run;
    if (other.priority != run.priority) {
      // The oldest run of a priority raises that whole priority.
      auto oldest = run.due;
      for (const auto& equal : runs)
        if (equal.priority == run.priority) oldest = std::min(oldest, equal.due);
      const bool is_more_urgent = (other.priority - run.priority) * period > now_ - oldest;
      return is_more_urgent ? "is more urgent" : nullptr;
    }
    if (!other.has_moved && !run.has_moved && other.job == run.job &&
        group_of(other) == group_of(run)) {
      if (other.tenant == run.tenant)
        return std::pair(other.due, other.number) < std::pair(run.due, run.number)
                   ? "is ahead of it in its tenant's order"
                   : nullptr;
      if (is_alone && start.is_new && !other.is_active && is_second_turn(run, other))
        return "has waited through two turns of that tenant";
    }
    const auto saving = cost(run, run.worker) - cost(other, run.worker);
    if (saving > 0 && max_wait(start) < period) return "is cheaper there";
    if (!is_alone || other.job == run.job) return nullptr;
    const auto lead = min_wait(other) - max_wait(start);
    if (lead >= period) return "has waited one ageing period longer";
    return saving == 0 && lead > 0 ? "has waited longer" : nullptr;
  }

  [[nodiscard]] bool is_second_turn(const dispatched_run& run, const dispatched_run& other) const {
    const auto last = last_turns_.find(group_of(run));
    return last != last_turns_.end() && last->second.first == run.tenant &&
           other.due + notice_time < last->second.second && jobs.at(run.job).per_tenant == 0;
  }

  /// A lane of the backlog has waited only since its last start.
  [[nodiscard]] duration max_wait(const observed_start& start) const {
    const auto& run = *start.run;
    if (run.has_moved) return now_ - first_due_;  // It may have joined any lane.
    const auto last = lane_starts_.find({group_of(run), run.tenant});
    if (!start.is_new || last == lane_starts_.end()) return now_ - run.lane_since;
    return now_ - std::max(run.lane_since, last->second);
  }

  /// The run's job has waited at least since any of its runs has got a place or a worker.
  [[nodiscard]] duration min_wait(const dispatched_run& run) const {
    if (run.has_moved || run.has_delay || run.patience > 0 || run.is_active) return 0;
    const auto last = job_starts_.find(run.job);
    return now_ - (last == job_starts_.end() ? run.due : std::max(run.due, last->second));
  }

  void note_start(const observed_start& start, bool is_alone) {
    auto& run = *start.run;
    job_starts_[run.job] = now_;
    last_turns_.erase(group_of(run));
    // A run that starts on its arrival has been in no lane.
    if (start.is_new && run.due < now_) {
      lane_starts_[{group_of(run), run.tenant}] = now_;
      if (is_alone) last_turns_[group_of(run)] = {run.tenant, now_};
    }
    run.has_moved = true;
    ++starts_by_worker[run.worker];
    if (is_cheapest(run, run.worker)) ++cheapest_starts;
  }

  instant now_ = 0, first_due_ = std::numeric_limits<instant>::max();
  std::size_t submitted_ = 0;
  std::map<std::string, instant> job_starts_;
  std::map<std::pair<group, std::string>, instant> lane_starts_;  ///< By group and tenant.
  std::map<group, std::pair<std::string, instant>> last_turns_;   ///< The tenant, and the time.
};

}  // namespace scheduler_model
