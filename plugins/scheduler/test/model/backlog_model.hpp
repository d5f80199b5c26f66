/// The reference model of a job's backlog: which runs wait, and the order within each lane. It
/// keeps one list, and searches all of it for each answer. `dispatch_model` has the choice among
/// lanes.
#pragma once

#include <algorithm>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "decisions/nodes/backlog_keys.hpp"

namespace scheduler_model {

using scheduler::instant;

/// Waiting for this time is worth one priority. It is short, so that runs often overtake others.
inline constexpr scheduler::duration ageing_period = 2'000;

/// Added to the time of a postponed run while a restore holds it.
inline constexpr instant never = scheduler::backlog_keys::held_due_base;

struct waiting_run {
  enum class phase : std::uint8_t { scheduled, in_line, held };

  std::string name, tenant;
  std::int32_t priority = 0;
  instant since = 0;  ///< Its start time, or else the time of its submission.
  phase state = phase::scheduled;
  bool has_own_priority = false;
  std::size_t number = 0;  ///< The order of arrival in the backlog.
};

class backlog_model {
public:
  using enum waiting_run::phase;

  [[nodiscard]] bool contains(const std::string& name) const {
    return std::ranges::count(runs, name, &waiting_run::name) > 0;
  }
  [[nodiscard]] std::size_t count(waiting_run::phase state) const {
    return static_cast<std::size_t>(std::ranges::count(runs, state, &waiting_run::state));
  }

  [[nodiscard]] bool is_empty() const { return runs.empty() && postponed.empty(); }
  [[nodiscard]] bool has_line() const { return count(in_line) > 0 || !due_.empty(); }
  [[nodiscard]] bool is_postponed(const std::string& name) const {
    return std::ranges::count(postponed, name, &waiting_run::name) > 0;
  }
  [[nodiscard]] std::size_t due_lanes() const { return due_.size(); }
  /// Whether the time of a postponed run has come by `time`, and its lane takes no turns for it.
  [[nodiscard]] bool has_overslept(instant time) const {
    return std::ranges::any_of(postponed, [&](const auto& run) {
      return run.since <= time && !due_.contains(lane_of(run));
    });
  }
  /// The same for any run with a time.
  [[nodiscard]] bool has_missed(instant time) const {
    return has_overslept(time) || std::ranges::any_of(runs, [&](const waiting_run& run) {
             return run.state == scheduled && run.since <= time;
           });
  }

  /// `run.since` is the time at which the run is due.
  void postpone(waiting_run run, instant now) {
    const auto known = std::ranges::find(postponed, run.name, &waiting_run::name);
    if (known != postponed.end() && known->since >= never) run.since = known->since;
    if (known != postponed.end() && known->since == run.since && known->priority == run.priority)
      return;
    end_postponement(run.name, now);
    run.number = ++arrivals_;
    postponed.insert(std::ranges::upper_bound(postponed, run.since, {}, &waiting_run::since), run);
    if (first_postponed(lane_of(run))->name == run.name) review_lane(lane_of(run), now);
  }

  void end_postponement(const std::string& name, instant now) {
    const auto run = std::ranges::find(postponed, name, &waiting_run::name);
    if (run == postponed.end()) return;
    const auto owner = lane_of(*run);
    const bool is_first = first_postponed(owner)->name == name;
    postponed.erase(run);
    if (is_first) review_lane(owner, now);
  }

  void add(waiting_run run, instant now) {
    if (run.number == 0) run.number = ++arrivals_;
    const auto place = std::ranges::upper_bound(runs, age_of(run), {}, age_of);
    auto& added = *runs.insert(place, std::move(run));
    if (added.since <= now) added.state = in_line;
  }

  /// A run whose start time lies in a lost interval may have run, so it is held.
  void pass_start_times(instant now, instant lost_until) {
    for (const auto& run : postponed)
      review_lane(lane_of(run), now);
    for (auto& run : runs) {
      if (run.state != scheduled || run.since > now) continue;
      run.state = run.since <= lost_until ? held : in_line;
    }
  }

  /// A restore holds all runs, also those whose time is ahead.
  void hold_restored() {
    for (auto& run : runs)
      run.state = held;
    for (auto& run : postponed)
      if (run.since < never) run.since += never;
    sort_postponed();
    due_.clear();
  }

  [[nodiscard]] std::vector<std::string> held_runs() const {
    std::vector<std::string> names;
    for (const auto* list : {&runs, &postponed})
      for (const auto& run : *list)
        if (run.state == held || run.since >= never) names.push_back(run.name);
    return names;
  }

  void release_held(instant from, instant until, instant now) {
    for (auto run : std::vector{runs}) {
      if (run.state != held || run.since < from || run.since / 1'000 > until / 1'000) continue;
      remove(run.name);
      run.state = scheduled;
      add(std::move(run), now);
    }
    for (const auto& run : std::vector{postponed}) {
      const auto date = run.since - never;
      if (date < from || date / 1'000 > until / 1'000) continue;
      std::ranges::find(postponed, run.name, &waiting_run::name)->since = date;
      sort_postponed();
      if (first_postponed(lane_of(run))->name == run.name) review_lane(lane_of(run), now);
    }
  }

  void remove(const std::string& name) {
    std::erase_if(runs, [&](const auto& run) { return run.name == name; });
  }

  /// The run keeps its age.
  const waiting_run& set_priority(const std::string& name, std::int32_t priority) {
    auto& run = *std::ranges::find(runs, name, &waiting_run::name);
    run.priority = priority;
    run.has_own_priority = true;
    return run;
  }

  /// Returns the first run of the same lane that is postponed, or else in line, as `run` is.
  [[nodiscard]] const waiting_run& head_of_lane(const waiting_run& run) const {
    if (is_postponed(run.name)) return *first_postponed(lane_of(run));
    return *std::ranges::find_if(runs, [&](const waiting_run& other) {
      return other.state == in_line && lane_of(other) == lane_of(run);
    });
  }

  std::vector<waiting_run> runs;       ///< By `since`, and then by submission.
  std::vector<waiting_run> postponed;  ///< Likewise. These have started, and have no `state`.

private:
  using lane = std::pair<std::int32_t, std::string>;  ///< A priority and a tenant.

  static lane lane_of(const waiting_run& run) { return {run.priority, run.tenant}; }

  static std::pair<instant, std::size_t> age_of(const waiting_run& run) {
    return {run.since, run.number};
  }
  void sort_postponed() { std::ranges::sort(postponed, {}, age_of); }

  void review_lane(const lane& owner, instant now) {
    if (const auto* first = first_postponed(owner); first != nullptr && first->since <= now)
      due_.insert(owner);
    else
      due_.erase(owner);
  }

  [[nodiscard]] const waiting_run* first_postponed(const lane& turn) const {
    const auto found = std::ranges::find(postponed, turn, lane_of);
    return found == postponed.end() ? nullptr : &*found;
  }

  std::set<lane> due_;  ///< The lanes in which a postponed run is known to be due.
  std::size_t arrivals_ = 0;
};

}  // namespace scheduler_model
