/// The reference model of one job: which requests become runs, and when those may execute.
/// Its rules are those of docs/reference/scheduler.md.
#pragma once

#include <deque>
#include <map>
#include <set>
#include <string>

#include "job_records.hpp"

namespace scheduler_model {

using scheduler::overlap_policy;

class job_model {
public:
  job_model(const task_graph& graph, const scheduler::job_definition& job)
      : graph_(&graph), rules_(job.overlap), misfire_(job.misfire), priority_(usual_priority(job)) {
  }

  void redefine(const scheduler::job_definition& job) {
    rules_ = job.overlap;
    priority_ = usual_priority(job);
  }

  /// Returns false if the job has had this run, or may have had it. Up to the watermark, only the
  /// scheduler knows whether it can still rule that out.
  bool follow(const ended_run& run, bool is_ruled_out) {
    if (has_run(run.name) || evicted_.contains(run.name)) return false;
    if (std::ranges::count(follows, run.name) > 0) return false;
    if (run.name <= watermark() && !is_ruled_out) return false;
    follows.push_back(run.name);
    if (run.is_backfill) past_.push_back(job_event::followed_backfill);
    return true;
  }

  [[nodiscard]] bool has_run(const std::string& name) const {
    return runs.contains(name) || archived.contains(name) || backlog.contains(name);
  }

  void note_if_idle() {
    if (!must_wait() && follows.empty() && events.empty() && !is_backfill_due() && !is_rerun_due())
      past_.push_back(job_event::idle);
  }

  void pause(bool wanted) {
    if (is_paused && !wanted) resumed_at_ = clock;
    is_paused = wanted;
    note_if_idle();
  }

  void delete_run(const std::string& name) {
    take_from_backlog(name);
    backlog.end_postponement(name, clock);
    runs.erase(name);
    std::erase(failed_to_repair, name);
    std::erase(active_, name);
    leave_line(name);
    note_if_idle();
  }

  /// Removes a fire time's run from the history.
  void evict(const std::string& name) {
    archived.erase(name);
    evicted_.insert(name);
    backfill_.evicted.insert(name);
  }

  /// `tasks run`. Returns false for a refusal. A run with a place may still wait for a worker in
  /// the backlog, so `has_started` is the scheduler's choice.
  bool request(const waiting_run& run, bool now, bool has_started) {
    if (!has_run(run.name)) {
      const auto unchanged = backlog;
      submitted_[run.name] = run;
      if (quota_full || !submit(run, now, has_started)) {
        backlog = unchanged;
        return false;
      }
    } else if (now) {
      start_out_of_turn(run.name);
      if (std::ranges::count(backlog.held_runs(), run.name) > 0) {
        backlog.end_postponement(run.name, clock);
        runs.at(run.name).graph.end_waits(clock);
      }
    }
    if (now && runs.contains(run.name) && runs.at(run.name).waiting) start(run.name);
    return true;
  }

  void cancel(const std::string& name) {
    const auto booked = std::ranges::find(backlog.runs, name, &waiting_run::name);
    const auto start_time = booked == backlog.runs.end() ? 0 : booked->since;
    start_out_of_turn(name);
    change(name, [](run_model& run) { return run.cancel(); });
    if (start_time != 0) runs.at(name).not_before = start_time;
  }

  void raise_priority(const std::string& name, std::int32_t priority) {
    runs.at(name).in_backlog.priority = priority;
    if (backlog.is_postponed(name)) backlog.postpone(runs.at(name).in_backlog, clock);
  }

  void set_waiting_priority(const std::string& name, std::int32_t priority) {
    submitted_.at(name) = backlog.set_priority(name, priority);
  }

  void pass_start_times() { backlog.pass_start_times(clock, lost_until); }

  /// Whether a run may leave the backlog. The job's other sources come first.
  [[nodiscard]] bool may_leave_backlog() const {
    if (is_paused || !backlog.has_line() || !has_place()) return false;
    if (!quota_full) return !has_prior_request();
    return counted_runs() + (backlog.due_lanes() > 0 ? 0 : backlog.postponed.size()) < 4;
  }

  /// In a job with a `backlog`, a run also waits for a free slot.
  [[nodiscard]] bool is_backlog_due() const { return rules_.backlog == 0 && may_leave_backlog(); }
  /// There, `rerun --failed` shares the backlog's places.
  [[nodiscard]] bool may_repair_in_turn() const {
    return rules_.backlog > 0 && !is_paused && has_place() && !has_prior_request();
  }

  [[nodiscard]] bool is_rerun_due() const {
    return !failed_to_repair.empty() && rules_.backlog == 0 && !is_at_max_active();
  }

  void start_from_backlog(const std::string& name) {
    backlog.end_postponement(name, clock);
    backlog.remove(name);
    if (runs.contains(name))
      runs.at(name).graph.end_waits(clock);
    else
      create(name, origin::manual);
  }

  [[nodiscard]] std::size_t deferred_runs() const {
    return count_active(
        [](const auto& run) { return !run.is_backfill && run.graph.is_deferred(); });
  }

  /// Applies an operation of `run_model`. One that changes a finished run is a repair.
  template <class Operation>
  bool change(const std::string& name, Operation operation, bool now = false) {
    auto& run = runs.at(name);
    auto graph = run.graph;
    if (!operation(graph)) return false;
    const bool is_repair = run.state != run_state::active && run.graph.tasks != graph.tasks;
    if (is_repair && !now && clock < run.not_before) return false;
    run.graph = std::move(graph);
    if (is_repair) {
      const bool waits = !now && (is_exclusive() ? must_wait() : is_at_max_active());
      std::erase(failed_to_repair, name);
      run.from = origin::repair;
      run.not_before = 0;
      run.counts = true;
      activate(name, waits);
    } else if (now && run.waiting) {
      start(name);
    } else {
      advance(name);
    }
    return true;
  }

  void begin_backfill(backfill_model request) {
    backfill_ = std::move(request);
    backfill_.lost_until = lost_until;
    backfill_.watermark = watermark();
    const bool covers_lost = std::ranges::any_of(fire_times, [&](const auto& entry) {
      return entry.first <= lost_until && std::ranges::count(backfill_.names, entry.second) > 0;
    });
    backfill_.names.emplace_back();  // The backfill ends when it finds no further fire time.
    if (!is_paused || !covers_lost) return;
    drop_missed(lost_until);
    while (!fire_times.empty() && fire_times.begin()->first <= lost_until)
      held.insert(fire_times.extract(fire_times.begin()).mapped());
  }

  /// A restore without --run-missed. Commands of lost runs may execute for `stop_time`.
  void restore(scheduler::duration stop_time) {
    lost_until = clock;
    backlog.hold_restored();
    if (is_exclusive()) lost_runs_until_ = std::max(lost_runs_until_, clock + stop_time);
  }

  /// Drops all held fire times, and cancels all held runs. Returns false if there are none.
  bool dismiss() {
    const auto held_runs = backlog.held_runs();
    for (const auto& name : held_runs)
      cancel(name);
    if (held.empty()) return !held_runs.empty();
    dismissed_.emplace_back(*held.begin(), *held.rbegin());
    held.clear();
    return true;
  }

  /// Whether the job's timer must be due, because the first in line may start.
  [[nodiscard]] bool is_line_due() const { return !is_paused && !line_.empty() && has_turn(); }

  /// The job's timer rings.
  void ring() {
    pass_start_times();
    if (is_paused) return;
    std::erase_if(line_, [&](const auto& entry) {
      return entry.first <= lost_until && !runs.contains(entry.second) &&
             held.insert(entry.second).second;
    });
    start_next();
    drop_missed(clock);
    while (!fire_times.empty() &&
           offer_fire_time(fire_times.begin()->second, fire_times.begin()->first))
      fire_times.erase(fire_times.begin());
    while (!follows.empty() && offer(follows.front(), origin::follows))
      follows.pop_front();
    while (!events.empty() && offer(events.begin()->first, events.begin()->second))
      events.erase(events.begin());
    continue_backfill();
    note_if_idle();
  }

  instant clock = 0;
  std::map<std::string, admitted_run> runs;
  backlog_model backlog;
  std::set<std::string> archived;  ///< The runs in the history.
  // The pending requests, with the names of their runs.
  std::map<instant, std::string> fire_times;
  std::deque<std::string> follows;
  std::map<std::string, origin> events;
  std::deque<std::string> failed_to_repair;  ///< What is left of `rerun --failed`.
  std::vector<ended_run> ended;    ///< The caller passes these on to followers and handlers.
  std::set<std::string> left_out;  ///< Fire times that a backfill has passed. The caller clears it.
  bool quota_full = false, is_paused = false;
  instant deleted_until = 0;   ///< Commands of deleted runs may execute until then.
  instant lost_until = 0;      ///< The end of the newest restore's lost interval.
  std::set<std::string> held;  ///< Fire times that only a backfill starts.

private:
  template <class Predicate>
  [[nodiscard]] std::size_t count_active(Predicate holds) const {
    const auto lookup = [&](const auto& name) -> const admitted_run& { return runs.at(name); };
    return static_cast<std::size_t>(std::ranges::count_if(active_, holds, lookup));
  }
  /// The newest evicted fire time. The names of keyed runs sort after it.
  [[nodiscard]] std::string watermark() const { return evicted_.empty() ? "" : *evicted_.rbegin(); }
  [[nodiscard]] bool is_exclusive() const { return rules_.policy != overlap_policy::allow; }
  [[nodiscard]] bool is_stopping() const {
    return clock < std::max(deleted_until, lost_runs_until_);
  }
  [[nodiscard]] bool executes() const {
    return is_stopping() || overlapping_runs() >= rules_.most_active ||
           count_active([](const auto& run) { return run.counts && !run.waiting; }) > 0;
  }
  [[nodiscard]] bool must_wait() const { return is_exclusive() && (executes() || !line_.empty()); }
  [[nodiscard]] bool is_backfill_due() const {
    const bool overlaps = !is_exclusive() || backfill_.now || backfill_.at_a_time > 1;
    return !backfill_.names.empty() && !(overlaps && is_at_max_active()) &&
           count_active([](const auto& run) { return run.is_backfill; }) <
               std::min<std::size_t>(backfill_.at_a_time, rules_.most_active);
  }
  /// "During a backfill, and until the job has caught up, every policy acts as `queue`."
  [[nodiscard]] bool is_delayed() const {
    const auto takes_turn = [](const auto& run) {
      return run.is_backfill && run.counts && !run.waiting;
    };
    if (is_stopping() || count_active(takes_turn) > 0 || overlapping_runs() >= rules_.most_active)
      return true;
    return past_.back() != job_event::idle && past_.back() != job_event::period_outlasted;
  }
  [[nodiscard]] bool is_past_deadline(instant due) const {
    return misfire_.start_deadline > 0 && clock - due > misfire_.start_deadline;
  }
  /// Whether this fire time may have had a run that left no record, so that it needs `--force`.
  [[nodiscard]] bool needs_force(const std::string& name) const {
    if (name <= backfill_.watermark) return true;
    return !held.contains(name) && std::ranges::any_of(dismissed_, [&](const auto& range) {
      return range.first <= name && name <= range.second;
    });
  }
  [[nodiscard]] std::size_t overlapping_runs() const {
    return count_active(
        [&](const auto& run) { return run.is_backfill && !(is_exclusive() && run.counts); });
  }
  [[nodiscard]] std::size_t waiting_runs() const { return count_active(&admitted_run::waiting); }
  [[nodiscard]] std::size_t counted_runs() const {
    return active_.size() - count_active(&admitted_run::is_backfill) + overlapping_runs() -
           deferred_runs();
  }
  [[nodiscard]] bool is_at_max_active() const { return counted_runs() >= rules_.most_active; }
  /// Whether the first waiting run or queued fire time may start.
  [[nodiscard]] bool has_turn() const {
    return is_exclusive() ? !executes() : counted_runs() - waiting_runs() < rules_.most_active;
  }
  [[nodiscard]] bool uses_backlog() const { return rules_.backlog > 0 || backlog.has_line(); }
  [[nodiscard]] bool has_prior_request() const {
    return !line_.empty() || !follows.empty() || !events.empty() || is_backfill_due() ||
           is_rerun_due();
  }
  [[nodiscard]] bool has_place() const { return !is_at_max_active() && !must_wait(); }

  /// Accepts a new key, or returns false.
  bool submit(const waiting_run& run, bool now, bool has_started) {
    pass_start_times();
    const auto in_line = backlog.count(backlog_model::in_line);
    if (run.since > clock) {
      backlog.add(run, clock);
      return true;
    }
    if (now ? !is_at_max_active() || is_exclusive() : !uses_backlog()) {
      if (is_at_max_active()) return false;
      create(run.name, origin::manual);
    } else if ((backlog.due_lanes() > 0 ? 0 : counted_runs()) + in_line >=
               rules_.most_active + rules_.backlog) {
      return false;
    } else if (!backlog.has_line() && has_place() && has_started) {
      create(run.name, origin::manual);
    } else {
      backlog.add(run, clock);
    }
    return true;
  }

  bool take_from_backlog(const std::string& name) {
    if (!backlog.contains(name)) return false;
    pass_start_times();
    backlog.remove(name);
    return true;
  }

  void start_out_of_turn(const std::string& name) {
    if (!take_from_backlog(name)) return;
    runs.emplace(name, new_run(name, origin::manual));
    start(name);
  }

  /// Applies `misfire` and `start_deadline` to the pending fire times up to `until`.
  void drop_missed(instant until) {
    using enum scheduler::misfire_policy;
    std::size_t allowed = misfire_.policy == fire_all ? misfire_.most_missed : 1;
    if (misfire_.policy == skip) allowed = 0;
    const std::vector newest_first(fire_times.rbegin(), fire_times.rend());
    for (const auto& [due, name] : newest_first) {
      const bool is_missed = is_paused || due <= resumed_at_ || clock - due > misfire_.tolerance;
      if (!is_past_deadline(due) && (!is_missed || allowed > 0)) {
        if (is_missed) --allowed;
      } else if (due <= until) {
        fire_times.erase(due);
        if (due <= lost_until) dismissed_.emplace_back(name, name);
      }
    }
  }

  void leave_line(const std::string& name) {
    std::erase_if(line_, [&](const auto& entry) { return entry.second == name; });
  }

  void advance(const std::string& name) {
    auto& run = runs.at(name);
    if (run.state != run_state::active) return;
    run.graph.advance(!run.waiting);
    run.state = run.graph.state();
    run.in_backlog.since = run.graph.first_retry();
    if (!is_exclusive() && !run.is_backfill && run.graph.is_deferred())
      backlog.postpone(run.in_backlog, clock);
    else
      backlog.end_postponement(name, clock);
    if (run.state == run_state::active) return;
    const bool failed = run.state == run_state::failed;
    ended.push_back({name, run.state == run_state::succeeded, failed && run.graph.has_new_death,
                     run.is_backfill});
    run.graph.has_new_death = !failed;
    run.waiting = false;
    std::erase(active_, name);
    leave_line(name);
    note_if_idle();
  }

  void activate(const std::string& name, bool waits) {
    auto& run = runs.at(name);
    run.state = run_state::active;
    const bool had_waited = run.waiting;
    run.waiting = waits;
    run.since = clock;
    if (run.is_backfill && run.counts && (run.from != origin::repair || had_waited))
      past_.push_back(job_event::backfill_run);
    if (std::ranges::count(active_, name) == 0) active_.push_back(name);
    leave_line(name);
    if (waits) line_.emplace(clock, name);
    advance(name);
  }

  void start(const std::string& name) { activate(name, false); }
  [[nodiscard]] admitted_run new_run(const std::string& name, origin from) const {
    admitted_run run{run_model{*graph_}, from};
    run.in_backlog = from == origin::manual ? submitted_.at(name) : waiting_run{name, ""};
    if (!run.in_backlog.has_own_priority) run.in_backlog.priority = priority_;
    return run;
  }

  void create(const std::string& name, origin from) {
    auto run = new_run(name, from);
    run.is_backfill = from == origin::backfill;
    run.counts = !run.is_backfill || (is_exclusive() && !backfill_.now && backfill_.at_a_time == 1);
    const bool waits = run.counts && must_wait();
    runs.emplace(name, std::move(run));
    activate(name, waits);
  }

  void start_next() {
    if (!has_turn()) return;
    std::erase_if(line_, [&](const auto& entry) {
      return !runs.contains(entry.second) && is_past_deadline(entry.first);
    });
    for (const auto& [arrival, name] : std::multimap{line_})  // Under `allow`, runs come first.
      if (!is_exclusive() && runs.contains(name) && has_turn()) start(name);
    for (const auto& [arrival, name] : std::multimap{line_}) {
      if (!has_turn() || (quota_full && !runs.contains(name))) continue;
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
    if (has_run(name)) return true;
    const bool is_limited = !is_exclusive() || from == origin::failure;
    if (is_limited && is_at_max_active()) return from == origin::fire_time;
    if (!is_limited && must_wait()) {
      if (is_delayed() || rules_.policy == overlap_policy::queue) return false;
      if (rules_.policy == overlap_policy::forbid) return true;
      if (!quota_full) replace();
    }
    if (!quota_full) create(name, from);
    return !quota_full;
  }

  bool offer_fire_time(const std::string& name, instant due) {
    if (has_run(name)) return true;
    if (due <= lost_until) {
      held.insert(name);
      return true;
    }
    const auto is_slow = [&](const auto& run) {
      return !run.waiting && !run.is_backfill && run.since < due - fire_interval;
    };
    if (count_active(is_slow) > 0) past_.push_back(job_event::period_outlasted);
    const auto queued = line_.size() - waiting_runs();
    if (!is_exclusive() && is_at_max_active() && (uses_backlog() || overlapping_runs() > 0)) {
      if (overlapping_runs() > 0 || queued < rules_.most_queued) line_.emplace(due, name);
      return true;
    }
    if (!must_wait() || (!is_delayed() && rules_.policy != overlap_policy::queue))
      return offer(name, origin::fire_time);
    if (is_delayed()) past_.push_back(job_event::fire_time_delayed);
    if (is_delayed() || queued < rules_.most_queued) line_.emplace_hint(line_.begin(), due, name);
    return true;
  }

  void continue_backfill() {
    for (; is_backfill_due(); backfill_.names.pop_front()) {
      const auto& name = backfill_.names.front();
      if (name.empty() || has_run(name) || backfill_.evicted.contains(name)) continue;
      if (needs_force(name) && !backfill_.force) {
        left_out.insert(name);
      } else if (backfill_.lost_until != lost_until) {
        held.insert(name);
        left_out.insert(name);
      } else {
        if (quota_full) return;
        create(name, origin::backfill);
        held.erase(name);
      }
    }
  }

  const task_graph* graph_;
  scheduler::overlap_rules rules_;
  scheduler::misfire_rules misfire_;
  std::int32_t priority_;
  std::map<std::string, waiting_run> submitted_;
  std::multimap<instant, std::string> line_;  ///< Waiting runs and queued fire times, by arrival.
  std::vector<std::string> active_;
  std::vector<std::pair<std::string, std::string>> dismissed_;
  std::vector<job_event> past_{job_event::idle};
  backfill_model backfill_;
  instant resumed_at_ = 0, lost_runs_until_ = 0;
  std::set<std::string> evicted_;
};

}  // namespace scheduler_model
