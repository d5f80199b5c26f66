#include "decisions/workers/assigning.hpp"

#include <algorithm>
#include <deque>
#include <limits>
#include <map>
#include <optional>
#include <set>
#include <utility>

#include <troupe/base/znode_path.hpp>

#include "codec/job_codec.hpp"
#include "core/assignment/assignment.hpp"
#include "core/assignment/start_order.hpp"
#include "decisions/nodes/job_state.hpp"
#include "decisions/nodes/ready_index.hpp"
#include "decisions/runs/backlog_offers.hpp"
#include "decisions/runs/backlog_runs.hpp"
#include "decisions/sources/backlog_source.hpp"
#include "decisions/tasks/life.hpp"
#include "decisions/workers/candidates.hpp"
#include "decisions/workers/placing.hpp"
#include "decisions/workers/roster.hpp"

namespace scheduler {

namespace {

constexpr std::size_t alternatives_kept = 4;
/// Names of waiting tasks that one batch lists, about.
constexpr std::size_t most_listed = 6'000;
/// Bounds the solvers' time in a batch. A plan is valid after any round.
constexpr std::size_t max_planning_rounds = 6;

void note_obstacle(book& with, const waiting_class& which, std::string_view obstacle) {
  auto record = which.what;
  record.obstacle = obstacle;
  if (record == which.what) return;
  if (with.subject.empty()) with.subject = which.path;
  must(with.tree().set_data(which.path, encode(record), troupe::any_version), "write", which.path);
}

/// Whether tasks of this class may be given out at all.
bool may_go(book& with, const class_record& what) {
  const auto& aside = with.aside();
  if (aside.has_job(with.paths(), what.job)) return false;
  if (!what.needs.pool.empty() && aside.has(with.paths().pool(what.needs.pool))) return false;
  const auto* job = with.job(what.job);
  return job != nullptr && !job->paused;
}

/// Removes entries that could not be read when their job was deleted. Returns whether it found any.
bool remove_orphans(book& with, waiting_class& which, std::size_t limit) {
  const auto& job = which.what.job;
  if (with.aside().has_job(with.paths(), job) || with.job(job) != nullptr) return false;
  list_first(with, which, limit);
  for (const auto& head : which.first)
    with.ready_lists.remove(head.entry, with.paths().folder("ready"));
  for (const auto& offer : which.offers)
    remove_offer(with, offer);
  which.listed += which.first.size();
  return !which.first.empty();
}

std::string_view obstacle_name(const kind_verdict& verdict) {
  const auto reason = verdict.full_pool.empty() ? verdict.closest.reason : obstacle::pool;
  return reason == obstacle::none ? "" : to_string(reason);
}

/// Examines the queued kinds, assigns their first tasks, and records why the others wait.
/// It reads an unchanged kind only if that may get one of the free slots.
class assignment_batch {
public:
  assignment_batch(book& with, const batch_limits& limits, match_cache& cache)
      : with_(with), limits_(limits), cache_(cache) {}

  /// Returns the number of assigned tasks.
  std::size_t run() {
    window_ = planning_window(limits_.tasks, cache_.workers().totals());
    mount_room_ = room_in_pool(with_, std::string{all_tasks}, unlimited);
    for (const auto* kind : cache_.queued_kinds(limits_.classes)) {
      if (!examine_from_cache(*kind)) examine(std::string{kind->name});
      if (is_over_budget()) break;
    }
    if (fitting_.empty() && unread_.empty()) return 0;
    hand_out_all(best_plan());
    mount_room_ = room_in_pool(with_, std::string{all_tasks}, unlimited);
    if (assigned_ > 0) record_overtaking();
    advance_backlogs(with_);  // A class whose offer ends then needs no further batch.
    for (const auto& [id, tasks] : receivers_)
      cache_.refresh_worker(with_, id);
    for (const auto& kind : fitting_)
      if (!kind.is_behind_late_runs) examine_again(kind);
    for (const auto* kind : unread_)
      examine_again(*kind);
    return assigned_;
  }

  std::map<std::string, std::vector<task_name>> take_receivers() { return std::move(receivers_); }

private:
  static constexpr std::size_t unlimited = std::numeric_limits<std::size_t>::max();

  [[nodiscard]] bool is_over_budget() const {
    return listed_ >= most_listed || requeued_ >= limits_.tasks || cache_.is_exhausted();
  }

  kind_verdict judge(const class_record& kind, std::size_t enough_slots,
                     std::set<const open_worker*>* fitting = nullptr) {
    auto closest = cache_.workers().closest(task_of_kind(kind), enough_slots, fitting);
    if (is_mismatch(closest.reason)) return {kind_state::unmatched, std::move(closest)};
    if (closest.reason != obstacle::none) return {kind_state::crowded, std::move(closest)};
    if (room_in_pool(with_, kind.needs.pool, 1) == 0)
      return {kind_state::pool_full, std::move(closest), kind.needs.pool};
    if (mount_room_ == 0)
      return {kind_state::pool_full, std::move(closest), std::string{all_tasks}};
    return {kind_state::fitting, std::move(closest)};
  }

  std::size_t slots_for(const class_record& kind, const kind_verdict& verdict) {
    return room_in_pool(with_, kind.needs.pool, std::min(mount_room_, verdict.closest.free_slots));
  }

  void conclude(const std::string& name, const waiting_class& kind, const kind_verdict& verdict) {
    auto record = kind.what;
    record.obstacle = obstacle_name(verdict);
    note_obstacle(with_, kind, record.obstacle);
    // Repairs and postponed runs may wait behind the work of this class.
    if (verdict.state == kind_state::unmatched && record != kind.what &&
        may_pass_unfit_work(with_, record.job))
      with_.events.backlog_jobs.insert(record.job);
    cache_.record(name, record, verdict, verdict.state == kind_state::fitting && progressed_);
  }

  /// Returns false if the kind's znode needs another obstacle.
  bool keep_waiting(const cached_kind& kind, const kind_verdict& verdict, bool ends_turn) {
    if (verdict.state == kind_state::fitting || obstacle_name(verdict) != kind.record.obstacle)
      return false;
    cache_.keep_waiting(kind, verdict, ends_turn);
    return true;
  }

  /// Returns false if the kind has to be read.
  bool examine_from_cache(const cached_kind& kind) {
    if (!kind.queue || kind.record.is_overtaken || !with_.aside().scopes().empty()) return false;
    const auto verdict = judge(kind.record, limits_.tasks, &wanted_workers_);
    if (verdict.state != kind_state::fitting) return keep_waiting(kind, verdict, false);
    unread_.push_back(&kind);
    return true;
  }

  /// Returns how many tasks of the fitting kinds could start at most.
  std::size_t possible_starts() {
    std::size_t slots = 0, pool_room = 0;
    for (const auto* worker : wanted_workers_)
      slots += worker->slots;
    std::set<std::string_view> pools;
    for (const auto& kind : fitting_)
      pools.insert(kind.what.needs.pool);
    for (const auto* kind : unread_)
      pools.insert(kind->record.needs.pool);
    for (const auto pool : pools)
      pool_room += room_in_pool(with_, std::string{pool}, slots);
    return std::min({slots, pool_room, mount_room_});
  }

  /// Reads the kinds that may have one of the first `starts`. Returns false if the cache was wrong.
  bool read_leading_kinds(std::size_t starts) {
    std::vector<ranked_head> heads;
    const auto now = with_.elapsed();
    const auto add_head = [&](std::string_view name, const auto& head) {
      const auto matters = importance_of(head.priority, now - head.since, with_.common().growth);
      heads.push_back({name, matters, head.since, head.priority, head.waits});
    };
    for (const auto* kind : unread_)
      for (const auto& head : kind->queue.value().heads)
        add_head(kind->name, head);
    // Old work of a kind that has been read may win a start for an unread kind of its priority.
    for (const auto& kind : fitting_)
      for (const auto& head : kind.first)
        add_head(troupe::base_name(kind.path), head);
    return read_kinds(leading_kinds(std::move(heads), starts));
  }

  /// Returns the unread kinds that may replace planned work, because they cost less.
  std::set<std::string_view> cheaper_unread_kinds(const start_plan& plan) {
    std::map<std::pair<std::size_t, std::int32_t>, std::int64_t> costs;  // By worker and priority.
    for (std::size_t i = 0; i < plan.chosen.size(); ++i) {
      const auto worker = plan.given[i].value();
      auto& highest = costs[{worker, plan.chosen[i].which->priority}];
      highest = std::max(highest, cost_on(*plan.tasks[i].needs, plan.workers[worker]));
    }
    std::set<std::string_view> names;
    for (const auto& [slot, cost] : costs)
      if (cost > 0)
        names.merge(cheaper_kinds(unread_, plan.workers[slot.first], slot.second, cost,
                                  plan.chosen.size()));
    return names;
  }

  /// Returns false if the cache was wrong about one of these unread kinds.
  bool read_kinds(const std::set<std::string_view>& names) {
    std::vector<const cached_kind*> leading;
    std::erase_if(unread_, [&](const cached_kind* kind) {
      if (names.contains(kind->name)) leading.push_back(kind);
      return !leading.empty() && leading.back() == kind;
    });
    bool was_right = true;
    for (const auto* kind : leading) {
      const auto expected = kind->queue.value().heads;
      const auto count = fitting_.size();
      examine(std::string{kind->name});
      if (fitting_.size() == count || !kind->queue || kind->queue->heads != expected)
        was_right = false;
    }
    return was_right;
  }

  start_plan place_all(std::vector<candidate> chosen) {
    start_plan plan{std::move(chosen), {}, {}, {}};
    if (plan.chosen.empty()) return plan;
    plan.workers = workers_for(plan.chosen);
    for (const auto& task : plan.chosen)
      plan.tasks.push_back(task_of_kind(task.of->what, task.matters));
    plan.given = place(with_, plan.chosen, plan.tasks, plan.workers);
    return plan;
  }

  static bool places_all(const start_plan& plan, std::size_t count) {
    const auto is_placed = [](const auto& worker) { return worker.has_value(); };
    return std::cmp_equal(std::ranges::count_if(plan.given, is_placed), count);
  }

  start_plan plan_in_order(std::vector<candidate> open, std::size_t starts) {
    for (std::size_t round = 1;; ++round) {
      auto chosen = first_with_room(with_, open, std::min(mount_room_, window_), starts);
      trim_lookahead(chosen, limits_.tasks);
      auto plan = place_all(std::move(chosen));
      const auto slots = std::min(cache_.workers().totals().free_slots, limits_.tasks);
      if (starts != unlimited || round == max_planning_rounds ||
          !drop_work_without_slot(with_, open, plan, slots))
        return plan;
    }
  }

  std::vector<candidate> candidates() {
    // Ties do not depend on the turns.
    std::ranges::stable_sort(fitting_, {}, &waiting_class::path);
    return candidates_of(with_, fitting_);
  }

  start_plan plan_for(std::size_t starts) {
    const auto all = candidates();
    return with_cheaper_work(all, plan_in_order(all, starts));
  }

  start_plan with_cheaper_work(const std::vector<candidate>& all, start_plan plan) {
    for (std::size_t round = 0; round < max_planning_rounds; ++round) {
      if (!prefer_cheaper_work(with_, all, plan)) break;
      auto replanned = place_all(plan.chosen);  // The new work may have still cheaper slots.
      if (!places_all(replanned, plan.chosen.size())) break;
      plan = std::move(replanned);
    }
    return plan;
  }

  /// If the first tasks take all free slots, no later task can get one unless it is cheaper, so the
  /// other kinds stay unread.
  start_plan best_plan() {
    const auto starts = unread_.empty() ? unlimited : possible_starts();
    if (starts < limits_.tasks && read_leading_kinds(starts) && !unread_.empty()) {
      const auto all = candidates();
      if (auto plan = plan_in_order(all, starts); places_all(plan, starts)) {
        // An unread kind may cost as little as one that has been read, and have waited longer.
        const auto cheaper = cheaper_unread_kinds(plan);
        if (cheaper.empty()) return with_cheaper_work(all, std::move(plan));
        if (read_kinds(cheaper)) return plan_for(starts);
      }
    }
    for (const auto* kind : std::exchange(unread_, {})) {
      examine(std::string{kind->name});
      if (is_over_budget()) break;  // The others stay queued.
    }
    return plan_for(unlimited);
  }

  void examine(const std::string& name) {
    const auto path = with_.paths().folder("ready") + "/" + name;
    if (with_.aside().has(path) || !with_.tree().node(path)) return cache_.forget(name);
    auto kind = look_into(with_, path);
    if (!may_go(with_, kind.what)) {
      cache_.record(name, kind.what, {}, remove_orphans(with_, kind, limits_.tasks));
      listed_ += kind.listed;
      return;
    }
    const auto verdict = judge(kind.what, limits_.tasks, &wanted_workers_);
    if (verdict.state != kind_state::unmatched && !kind_of_class(name)) return requeue(name, kind);
    if (verdict.state != kind_state::fitting) return conclude(name, kind, verdict);
    cache_.record(name, kind.what, verdict, true);
    feed_repairs(with_, kind.what.job, slots_for(kind.what, verdict));
    if (is_planned_ahead(kind.what.needs) && verdict.closest.free_slots >= limits_.tasks)
      list_heads(with_, kind, window_, window_, window_);
    else
      list_heads(with_, kind, limits_.tasks, verdict.closest.free_slots,
                 cache_.workers().totals().free_slots);
    listed_ += kind.listed;
    cache_.set_queue(name, with_.aside().scopes().empty() ? queue_of(kind) : std::nullopt);
    auto patient =
        runs_behind_late_ones(with_, kind, std::min(limits_.tasks, verdict.closest.free_slots));
    fitting_.push_back(std::move(kind));
    if (patient && judge(patient->what, 1).state == kind_state::fitting)
      fitting_.push_back(std::move(*patient));
  }

  /// A leader before 0.6.0 put tasks with and without a command in one class. Once a worker
  /// matches it, this moves its first tasks to their own classes, where they keep their age.
  void requeue(const std::string& name, waiting_class& mixed) {
    list_heads(with_, mixed, limits_.tasks, limits_.tasks, limits_.tasks);
    listed_ += mixed.listed;
    mixed.first.resize(std::min(mixed.first.size(), limits_.tasks - requeued_));
    requeued_ += mixed.first.size();
    cache_.record(name, mixed.what, {kind_state::fitting}, !mixed.first.empty());
    for (const auto& head : mixed.first) {
      auto* task = task_at(head);
      if (task == nullptr) continue;
      on_behalf_of(mixed.path, [&] {
        remove_ready(with_, *task);
        task->place = add_ready(with_, head.name, *task);
        rearm(with_, head.name, *task);
      });
    }
  }

  /// Removes the entry and returns null if a client has removed the task, or has restored an older
  /// record.
  task_record* task_at(const waiting_class::one& head) {
    with_.subject = head.entry;
    auto* task = with_.task(head.name);
    if (task != nullptr && task->place == head.entry) return task;
    with_.ready_lists.remove(head.entry, with_.paths().folder("ready"));
    progressed_ = true;
    return nullptr;
  }

  /// Marks the classes whose most urgent task was overtaken and still waits, so that the next start
  /// goes by priority. Classes that compete for other slots keep their own turns.
  void record_overtaking() {
    for (auto& kind : fitting_) {
      if (kind.is_behind_late_runs) continue;
      const bool is_overtaken = std::ranges::any_of(
          overtaken_, [&](const auto& waiting) { return waiting.second == &kind; });
      if (std::exchange(kind.what.is_overtaken, is_overtaken) == is_overtaken) continue;
      if (!with_.tree().node(kind.path)) continue;
      must(with_.tree().set_data(kind.path, encode(kind.what), troupe::any_version), "write",
           kind.path);
    }
  }

  /// Saves the batch that would only find out that the workers are full now.
  void examine_again(const waiting_class& kind) {
    const std::string name{troupe::base_name(kind.path)};
    if (!with_.tree().node(kind.path)) return cache_.forget(name);
    if (!progressed_ || !cache_.is_exhausted()) conclude(name, kind, judge(kind.what, 1));
  }

  void examine_again(const cached_kind& kind) {
    if (progressed_ && cache_.is_exhausted()) return;
    const auto verdict = judge(kind.record, 1);
    if (keep_waiting(kind, verdict, true)) return;
    const std::string name = kind.name;
    const auto path = with_.paths().folder("ready") + "/" + name;
    if (!with_.tree().node(path)) return cache_.forget(name);
    conclude(name, look_into(with_, path), verdict);
  }

  worker_index::id_set shortlist(const std::vector<candidate>& chosen) {
    worker_index::id_set ids;
    const auto open = cache_.workers().totals().workers - cache_.workers().totals().full;
    if (chosen.size() > limits_.tasks && open <= limits_.workers) {
      cache_.workers().fill(std::max(open, alternatives_kept), ids);  // Quicker than a search.
      return ids;
    }
    std::set<const waiting_class*> seen;
    for (const auto& task : chosen) {
      if (auto near = near_whom(with_, *task.which); !near.empty())
        ids.insert(std::move(near));
      if (!seen.insert(task.of).second) continue;
      const auto& kind = task.of->what;
      // The other tasks may take this kind's best workers, so it needs one for each of them.
      // One more may have failed them all.
      auto count = std::max(chosen.size() + 1, alternatives_kept);
      if (ids.size() >= limits_.workers)
        count = static_cast<std::size_t>(std::ranges::count(chosen, task.of, &candidate::of));
      cache_.workers().shortlist(task_of_kind(kind), count, ids);
    }
    cache_.workers().fill(alternatives_kept, ids);  // For the explanations.
    return ids;
  }

  std::vector<open_worker> workers_for(const std::vector<candidate>& chosen) {
    std::vector<open_worker> workers;
    for (const auto& id : shortlist(chosen)) {
      if (cache_.verify_worker(with_, id)) progressed_ = true;
      if (const auto* worker = cache_.workers().find(id)) workers.push_back(*worker);
    }
    std::ranges::stable_sort(workers, {}, &open_worker::turn);
    for (const auto& kind : fitting_)
      if (!kind.what.needs.spread.empty() && std::ranges::count(chosen, &kind, &candidate::of) > 0)
        cache_.workers().copy_zone_counts(task_of_kind(kind.what), workers);
    return workers;
  }

  /// Returns a READY task for a placeholder, or an empty name. A run with several such tasks serves
  /// as many placeholders.
  task_name task_for(const candidate& placeholder) {
    progressed_ = true;  // If no run starts, its job or this decision has met a limit.
    auto& tasks = created_[placeholder.of];
    if (tasks.empty()) {
      with_.subject = with_.paths().job(placeholder.of->what.job);
      tasks.append_range(start_offered_run(with_, placeholder.of->path, *placeholder.which));
    }
    return tasks.empty() ? task_name{} : take_event(tasks);
  }

  void hand_out_all(const start_plan& plan) {
    const auto& chosen = plan.chosen;
    const auto& given = plan.given;
    const auto count = std::min(chosen.size(), limits_.tasks);  // The others only reserve slots.
    const auto occupied = workers_with(plan.tasks, plan.workers, given);
    for (const auto i : order_of_handing_out(chosen, count)) {
      if (!with_.budget.may_write()) break;
      if (!given[i]) continue;
      const auto name = chosen[i].which->lanes ? task_for(chosen[i]) : chosen[i].which->name;
      if (name.run.empty()) continue;
      auto* task = chosen[i].which->lanes ? with_.task(name) : task_at(*chosen[i].which);
      if (task == nullptr || is_stopping(with_, name.job, name.run)) continue;
      const auto& worker = plan.workers[*given[i]].id;
      const auto why = explain(plan.tasks, occupied, given, i, alternatives_kept);
      on_behalf_of(chosen[i].of->path, [&] {
        hand_out(with_, name, *task, worker, explanation_of(why, plan.workers));
      });
      receivers_[worker].push_back(name);
      overtaken_.erase(chosen[i].which);
      if (chosen[i].overtakes != nullptr)
        overtaken_[chosen[i].overtakes] = chosen[i].overtaken_class;
      ++assigned_;
      progressed_ = true;
    }
  }

  book& with_;
  const batch_limits& limits_;
  match_cache& cache_;
  std::size_t window_ = 0;  ///< The number of tasks to plan for.
  std::size_t mount_room_ = 0;  ///< In the pool of all tasks.
  std::vector<waiting_class> fitting_;
  std::vector<const cached_kind*> unread_;  ///< They fit too, by the cache alone.
  /// The workers that fit any of both. The pointers are valid until a worker is read again.
  std::set<const open_worker*> wanted_workers_;
  std::map<std::string, std::vector<task_name>> receivers_;
  /// The tasks that this batch has overtaken and has not assigned, with their classes.
  std::map<const waiting_class::one*, const waiting_class*> overtaken_;
  std::map<const waiting_class*, std::deque<task_name>> created_;  ///< Not yet handed out.
  std::size_t listed_ = 0, assigned_ = 0, requeued_ = 0;
  bool progressed_ = false;  ///< If not, another batch with the same kinds would do the same.
};

}  // namespace

batch_reply assign_batch(book& with, const batch_limits& limits, const batch_request& request) {
  const auto cache = request.cache ? request.cache : std::make_shared<match_cache>();
  with.ready_lists.open();
  advance_backlogs(with);
  std::uint64_t number = 0;
  if (!request.is_in_call)
    number = cache->begin_batch(with, request.changes, request.confirmed);
  else
    cache->begin_unnumbered_batch(with, request.changes);
  if (request.woken) cache->queue_fitting_kinds();
  assignment_batch batch{with, limits, *cache};
  const auto assigned = cache->read_changed_workers(with, limits.workers) ? batch.run() : 0;
  with.ready_lists.flush();
  batch_reply reply{cache->workers().totals(), number, assigned, cache->has_work()};
  reply.receivers = batch.take_receivers();
  reply.crowded = cache->count(kind_state::crowded);
  reply.stuck =
      reply.crowded + cache->count(kind_state::unmatched) + cache->count(kind_state::pool_full);
  reply.classes = reply.stuck + cache->count(kind_state::fitting);
  return reply;
}

}  // namespace scheduler
