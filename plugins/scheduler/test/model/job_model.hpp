/// The reference model of one job: which requests become runs, and when those may execute.
#pragma once

#include <deque>
#include <map>
#include <set>
#include <string>

#include "run_model.hpp"

namespace scheduler_model {

using scheduler::instant;
using scheduler::overlap_policy;

/// A job with a schedule fires at the multiples of this time.
inline constexpr scheduler::duration fire_interval = 10'000;

enum class origin : std::uint8_t { fire_time, follows, event, failure, manual, backfill, repair };

struct admitted_run {
  run_model graph;
  origin from;
  run_state state = run_state::active;
  bool waiting = false;
  bool counts = true;  ///< False for a backfill that does not take turns.
  bool is_backfill = false;
  instant since = 0;  ///< When it began to wait, or to execute.
};

struct ended_run {
  std::string name;
  bool succeeded = false;
  bool is_announced = false;
  bool is_backfill = false;
};

class job_model {
public:
  job_model(const task_graph& graph, scheduler::overlap_rules rules)
      : graph_(&graph), rules_(rules) {}

  void follow(const ended_run& run) {
    follows.push_back(run.name);
    catching_up_ = catching_up_ || run.is_backfill;
  }

  /// `tasks run`. Returns false for a refusal.
  bool request(const std::string& name, bool now) {
    if (!runs.contains(name)) {
      if (quota_full || is_at_max_active()) return false;
      create(name, origin::manual);
    }
    if (now && runs.at(name).waiting) start(name);
    return true;
  }

  /// Applies an operation of `run_model`. One that changes a finished run is a repair.
  template <class Operation>
  bool change(const std::string& name, Operation operation, bool now = false) {
    auto& run = runs.at(name);
    auto graph = run.graph;
    if (!operation(graph)) return false;
    const bool is_repair = run.state != run_state::active && run.graph.tasks != graph.tasks;
    run.graph = std::move(graph);
    if (is_repair) {
      const bool waits = must_wait() && !now;
      run.from = origin::repair;
      run.counts = true;
      activate(name, waits);
    } else if (now && run.waiting) {
      start(name);
    } else {
      advance(name);
    }
    return true;
  }

  void begin_backfill(std::deque<std::string> names, std::size_t at_a_time, bool now) {
    backfill = std::move(names);
    lost_before_backfill_ = lost_until;
    backfill.emplace_back();  // The backfill ends when it finds no further fire time.
    backfill_limit_ = std::min<std::size_t>(at_a_time, rules_.most_active);
    backfill_takes_turns_ = is_exclusive() && !now && at_a_time == 1;
  }

  /// Drops all held fire times. Returns false if there are none.
  bool dismiss() {
    if (held.empty()) return false;
    dismissed_.emplace_back(*held.begin(), *held.rbegin());
    held.clear();
    return true;
  }

  /// Whether a backfill leaves this fire time out.
  [[nodiscard]] bool is_dismissed(const std::string& name) const {
    return !held.contains(name) && std::ranges::any_of(dismissed_, [&](const auto& range) {
      return range.first <= name && name <= range.second;
    });
  }

  /// The job's timer rings.
  void ring() {
    std::erase_if(line_, [&](const auto& entry) {
      return entry.first <= lost_until && !runs.contains(entry.second) &&
             held.insert(entry.second).second;
    });
    start_next();
    while (!fire_times.empty() &&
           offer_fire_time(fire_times.begin()->second, fire_times.begin()->first))
      fire_times.erase(fire_times.begin());
    while (!follows.empty() && offer(follows.front(), origin::follows))
      follows.pop_front();
    while (!events.empty() && offer(events.begin()->first, events.begin()->second))
      events.erase(events.begin());
    continue_backfill();
    if (is_idle()) catching_up_ = false;
  }

  instant clock = 0;
  std::map<std::string, admitted_run> runs;
  // The pending requests, with the names of their runs.
  std::map<instant, std::string> fire_times;
  std::deque<std::string> follows, backfill;
  std::map<std::string, origin> events;
  std::vector<ended_run> ended;  ///< The caller passes these on to followers and handlers.
  bool quota_full = false;
  instant lost_until = 0;      ///< The end of the newest restore's lost interval.
  std::set<std::string> held;  ///< Fire times that only a backfill starts.

private:
  template <class Predicate>
  [[nodiscard]] std::size_t count_active(Predicate holds) const {
    std::size_t count = 0;
    for (const auto& name : active_)
      if (holds(runs.at(name))) ++count;
    return count;
  }
  [[nodiscard]] bool is_exclusive() const { return rules_.policy != overlap_policy::allow; }
  [[nodiscard]] bool executes() const {
    return count_active([](const auto& run) { return run.counts && !run.waiting; }) > 0;
  }
  [[nodiscard]] bool must_wait() const { return is_exclusive() && (executes() || !line_.empty()); }
  [[nodiscard]] bool is_backfill_due() const {
    return !backfill.empty() &&
           count_active([](const auto& run) { return run.is_backfill; }) < backfill_limit_;
  }
  [[nodiscard]] bool is_idle() const {
    return !must_wait() && follows.empty() && events.empty() && !is_backfill_due();
  }
  [[nodiscard]] bool is_catching_up() const {
    return catching_up_ || count_active([](const auto& run) {
                             return run.is_backfill && run.counts && !run.waiting;
                           }) > 0;
  }
  [[nodiscard]] bool is_at_max_active() const {
    return count_active([](const auto& run) { return !run.is_backfill; }) >= rules_.most_active;
  }

  void leave_line(const std::string& name) {
    std::erase_if(line_, [&](const auto& entry) { return entry.second == name; });
  }

  void advance(const std::string& name) {
    auto& run = runs.at(name);
    if (run.state != run_state::active) return;
    run.graph.advance(!run.waiting);
    run.state = run.graph.state();
    if (run.state == run_state::active) return;
    const bool failed = run.state == run_state::failed;
    ended.push_back({name, run.state == run_state::succeeded, failed && run.graph.has_new_death,
                     run.is_backfill});
    run.graph.has_new_death = !failed;
    run.waiting = false;
    std::erase(active_, name);
    leave_line(name);
    if (is_idle()) catching_up_ = false;
  }

  void activate(const std::string& name, bool waits) {
    auto& run = runs.at(name);
    run.state = run_state::active;
    run.waiting = waits;
    run.since = clock;
    if (std::ranges::count(active_, name) == 0) active_.push_back(name);
    leave_line(name);
    if (waits) line_.emplace(clock, name);
    advance(name);
  }

  void start(const std::string& name) {
    catching_up_ = catching_up_ || runs.at(name).is_backfill;
    activate(name, false);
  }

  void create(const std::string& name, origin from) {
    admitted_run run{run_model{*graph_}, from};
    run.is_backfill = from == origin::backfill;
    run.counts = !run.is_backfill || backfill_takes_turns_;
    const bool waits = run.counts && must_wait();
    runs.emplace(name, std::move(run));
    activate(name, waits);
  }

  void start_next() {
    for (const auto& [arrival, name] : std::multimap{line_}) {
      if (executes() || (quota_full && !runs.contains(name))) continue;
      if (!runs.contains(name)) create(name, origin::fire_time);
      start(name);
    }
  }

  void replace() {
    for (const auto& name : std::vector{active_}) {
      auto& run = runs.at(name);
      if (run.from > origin::event && (run.from != origin::manual || run.waiting)) continue;
      run.graph.cancel();
      advance(name);
    }
  }

  /// These two return false if the request stays pending.
  bool offer(const std::string& name, origin from) {
    if (runs.contains(name)) return true;
    const bool is_limited = !is_exclusive() || from == origin::failure;
    if (is_limited && is_at_max_active()) return from == origin::fire_time;
    if (!is_limited && must_wait()) {
      if (is_catching_up() || rules_.policy == overlap_policy::queue) return false;
      if (rules_.policy == overlap_policy::forbid) return true;
      if (!quota_full) replace();
    }
    if (!quota_full) create(name, from);
    return !quota_full;
  }

  bool offer_fire_time(const std::string& name, instant due) {
    if (runs.contains(name)) return true;
    if (due <= lost_until) {
      held.insert(name);
      return true;
    }
    const auto is_slow = [&](const auto& run) {
      return !run.waiting && !run.is_backfill && run.since < due - fire_interval;
    };
    if (count_active(is_slow) > 0) catching_up_ = false;
    catching_up_ = is_catching_up();
    if (!must_wait() || (!catching_up_ && rules_.policy != overlap_policy::queue))
      return offer(name, origin::fire_time);
    const auto queued = line_.size() - count_active([](const auto& run) { return run.waiting; });
    if (catching_up_ || queued < rules_.most_queued) line_.emplace_hint(line_.begin(), due, name);
    return true;
  }

  void continue_backfill() {
    for (; is_backfill_due(); backfill.pop_front()) {
      if (backfill.front().empty() || runs.contains(backfill.front())) continue;
      if (is_dismissed(backfill.front())) continue;
      if (lost_before_backfill_ != lost_until) {
        held.insert(backfill.front());
        continue;
      }
      if (quota_full) return;
      create(backfill.front(), origin::backfill);
      held.erase(backfill.front());
      catching_up_ = catching_up_ || backfill_takes_turns_;
    }
  }

  const task_graph* graph_;
  scheduler::overlap_rules rules_;
  std::multimap<instant, std::string> line_;  ///< Waiting runs and queued fire times, by arrival.
  std::vector<std::string> active_;
  std::vector<std::pair<std::string, std::string>> dismissed_;
  std::size_t backfill_limit_ = 0;
  instant lost_before_backfill_ = 0;
  bool backfill_takes_turns_ = false;
  bool catching_up_ = false;
};

}  // namespace scheduler_model
