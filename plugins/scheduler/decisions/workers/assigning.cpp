#include "decisions/workers/assigning.hpp"

#include <algorithm>
#include <map>
#include <set>
#include <utility>

#include <troupe/base/znode_path.hpp>

#include "codec/job_codec.hpp"
#include "core/assignment/assignment.hpp"
#include "core/assignment/start_order.hpp"
#include "decisions/nodes/chunked_list.hpp"
#include "decisions/nodes/job_state.hpp"
#include "decisions/nodes/ready_index.hpp"
#include "decisions/sources/backlog_source.hpp"
#include "decisions/tasks/life.hpp"
#include "decisions/workers/placing.hpp"
#include "decisions/workers/roster.hpp"

namespace scheduler {

namespace {

constexpr std::size_t alternatives_kept = 4;
/// Names of waiting tasks that one batch lists, about.
constexpr std::size_t most_listed = 6'000;

void note_obstacle(book& with, const waiting_class& which, obstacle what) {
  auto record = which.what;
  record.obstacle = what == obstacle::none ? "" : std::string{to_string(what)};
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
    remove_entry(with.tree(), head.entry, with.paths().folder("ready"));
  which.listed += which.first.size();
  return !which.first.empty();
}

/// A class's tasks are interchangeable, so a batch needs no more of them than there are free slots.
/// The exceptions are tasks with `near`, and heads of the queue that may be quarantined.
void list_heads(book& with, waiting_class& which, std::size_t limit, std::size_t free_slots) {
  const auto& job = which.what.job;
  const bool needs_all = free_slots >= limit || !with.aside().scopes().empty() ||
                         with.definition(job, with.job(job)->revision).uses_near;
  list_first(with, which, needs_all ? limit : free_slots);
  std::erase_if(which.first, [&](const auto& head) {
    return with.aside().has_run(with.paths(), head.name.job, head.name.run);
  });
}

/// Takes tasks in the order of their importance, and returns them in the order of their starts.
std::vector<candidate> in_start_order(const std::vector<candidate>& all, bool follows_overtaking) {
  std::vector<std::int32_t> priorities;
  priorities.reserve(all.size());
  for (const auto& task : all)
    priorities.push_back(task.which->priority);
  std::vector<candidate> ordered;
  for (const auto& start : start_order(priorities, follows_overtaking)) {
    auto& task = ordered.emplace_back(all[start.task]);
    if (!start.overtakes) continue;
    task.overtakes = all[*start.overtakes].which;
    task.overtaken_class = all[*start.overtakes].of;
  }
  // Placement goes by importance, so that must not contradict the order.
  for (auto i = ordered.size(); i > 1; --i)
    ordered[i - 2].matters = std::max(ordered[i - 2].matters, ordered[i - 1].matters);
  return ordered;
}

/// The heads of all these classes; what matters most first.
std::vector<candidate> candidates_of(book& with, const std::vector<waiting_class>& classes,
                                     std::size_t most) {
  std::vector<candidate> all;
  for (const auto& one : classes) {
    for (const auto& head : one.first)
      all.push_back({&one, &head,
                     importance_of(head.priority, with.elapsed() - head.since,
                                   with.common().growth)});
  }
  std::stable_sort(all.begin(), all.end(), [](const auto& a, const auto& b) {
    return a.matters != b.matters ? a.matters > b.matters : a.which->since < b.which->since;
  });
  all = in_start_order(
      all, std::ranges::any_of(classes, [](const auto& kind) { return kind.what.is_overtaken; }));
  // What a pool has no room for does not keep others from being looked at.
  std::map<std::string, std::size_t> room;
  std::erase_if(all, [&](const candidate& one) {
    const auto& pool = one.of->what.needs.pool;
    const auto [where, is_new] = room.try_emplace(pool, 0);
    if (is_new) where->second = room_in_pool(with, pool, most);
    return where->second == 0 || (where->second--, false);
  });
  if (all.size() > most) all.resize(most);
  return all;
}

std::string explanation_of(const std::vector<alternative>& all,
                           const std::vector<open_worker>& workers) {
  std::string text;
  for (const auto& one : all) {
    if (one.why_not == obstacle::job) continue;  // It may be the worker of another team.
    text += text.empty() ? "" : "; ";
    text += workers[one.worker].id + ": ";
    text += one.why_not == obstacle::none ? std::to_string(one.score)
                                          : std::string{to_string(one.why_not)};
  }
  return text;
}

/// Examines the queued kinds, assigns their first tasks, and records why the others wait.
class assignment_batch {
public:
  assignment_batch(book& with, const batch_limits& limits, match_cache& cache)
      : with_(with), limits_(limits), cache_(cache) {}

  /// Returns the number of assigned tasks.
  std::size_t run() {
    window_ = planning_window(limits_.tasks, cache_.workers().totals());
    for (const auto& name : cache_.queued_kinds(limits_.classes)) {
      examine(name);
      if (listed_ >= most_listed || requeued_ >= limits_.tasks || cache_.is_exhausted()) break;
    }
    if (fitting_.empty()) return 0;
    std::ranges::sort(fitting_, {}, &waiting_class::path);  // Ties do not depend on the turns.
    const auto room = room_in_pool(with_, std::string{all_tasks}, window_);
    auto chosen = candidates_of(with_, fitting_, room);
    trim_lookahead(chosen, limits_.tasks);
    hand_out_all(chosen, workers_for(chosen));
    if (assigned_ > 0) record_overtaking();
    for (const auto& [id, tasks] : receivers_)
      cache_.refresh_worker(with_, id);
    for (const auto& kind : fitting_)
      examine_again(kind);
    return assigned_;
  }

  std::map<std::string, std::vector<task_name>> take_receivers() { return std::move(receivers_); }

private:
  kind_verdict judge(const class_record& kind, std::size_t enough_slots) {
    const auto closest = cache_.workers().closest(task_of_kind(kind), enough_slots);
    if (is_mismatch(closest.reason)) return {kind_state::unmatched, closest};
    if (closest.reason != obstacle::none) return {kind_state::crowded, closest};
    for (const auto& pool : {kind.needs.pool, std::string{all_tasks}})
      if (room_in_pool(with_, pool, 1) == 0) return {kind_state::pool_full, closest, pool};
    return {kind_state::fitting, closest};
  }

  void conclude(const std::string& name, const waiting_class& kind, const kind_verdict& verdict) {
    note_obstacle(with_, kind, verdict.full_pool.empty() ? verdict.closest.reason : obstacle::pool);
    cache_.record(name, kind.what, verdict, verdict.state == kind_state::fitting && progressed_);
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
    const auto verdict = judge(kind.what, limits_.tasks);
    if (verdict.state != kind_state::unmatched && !kind_of_class(name)) return requeue(name, kind);
    if (verdict.state != kind_state::fitting) return conclude(name, kind, verdict);
    cache_.record(name, kind.what, verdict, true);
    const auto slots = room_in_pool(with_, std::string{all_tasks}, verdict.closest.free_slots);
    feed_class(with_, kind.what, room_in_pool(with_, kind.what.needs.pool, slots));
    if (is_planned_ahead(kind.what.needs) && verdict.closest.free_slots >= limits_.tasks)
      list_heads(with_, kind, window_, window_);
    else
      list_heads(with_, kind, limits_.tasks, verdict.closest.free_slots);
    listed_ += kind.listed;
    fitting_.push_back(std::move(kind));
  }

  /// A leader before 0.6.0 puts tasks with and without a command in one class. Once a worker
  /// matches it, this moves its first tasks to their own classes, where they keep their age.
  void requeue(const std::string& name, waiting_class& mixed) {
    list_heads(with_, mixed, limits_.tasks, limits_.tasks);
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
    remove_entry(with_.tree(), head.entry, with_.paths().folder("ready"));
    progressed_ = true;
    return nullptr;
  }

  /// Marks the classes whose most urgent task was overtaken and still waits, so that the next start
  /// goes by priority. Classes that compete for other slots keep their own turns.
  void record_overtaking() {
    for (auto& kind : fitting_) {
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

  worker_index::id_set shortlist(const std::vector<candidate>& chosen) {
    worker_index::id_set ids;
    const auto open = cache_.workers().totals().workers - cache_.workers().totals().full;
    if (chosen.size() > limits_.tasks && open <= limits_.workers) {
      cache_.workers().fill(std::max(open, alternatives_kept), ids);  // Quicker than a search.
      return ids;
    }
    std::set<const waiting_class*> seen;
    for (const auto& task : chosen) {
      if (auto near = near_whom(with_, task.which->name); !near.empty())
        ids.insert(std::move(near));
      if (!seen.insert(task.of).second) continue;
      const auto& kind = task.of->what;
      // The other tasks may take this kind's best workers, so it needs one for each of them.
      auto count = std::max(chosen.size(), alternatives_kept);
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

  void hand_out_all(const std::vector<candidate>& chosen, const std::vector<open_worker>& workers) {
    std::vector<open_task> tasks;
    for (const auto& task : chosen)
      tasks.push_back(task_of_kind(task.of->what, task.matters));
    const auto given = place(with_, chosen, tasks, workers);
    const auto count = std::min(chosen.size(), limits_.tasks);  // The others only reserve slots.
    for (std::size_t i = 0; i < count && with_.copied < most_copied; ++i) {
      if (!given[i]) continue;
      const auto& name = chosen[i].which->name;
      auto* task = task_at(*chosen[i].which);
      if (task == nullptr || is_stopping(with_, name.job, name.run)) continue;
      const auto& worker = workers[*given[i]].id;
      const auto why = explain(tasks, workers, given, i, alternatives_kept);
      on_behalf_of(chosen[i].of->path,
                   [&] { hand_out(with_, name, *task, worker, explanation_of(why, workers)); });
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
  std::vector<waiting_class> fitting_;
  std::map<std::string, std::vector<task_name>> receivers_;
  /// The tasks that this batch has overtaken and has not assigned, with their classes.
  std::map<const waiting_class::one*, const waiting_class*> overtaken_;
  std::size_t listed_ = 0, assigned_ = 0, requeued_ = 0;
  bool progressed_ = false;  ///< If not, another batch with the same kinds would do the same.
};

}  // namespace

batch_reply assign_batch(book& with, const batch_limits& limits, const batch_request& request) {
  const auto cache = request.cache ? request.cache : std::make_shared<match_cache>();
  advance_backlogs(with);
  std::uint64_t number = 0;
  if (!request.is_in_call)
    number = cache->begin_batch(with, request.changes, request.confirmed);
  else
    cache->begin_unnumbered_batch(with, request.changes);
  if (request.woken) cache->queue_fitting_kinds();
  assignment_batch batch{with, limits, *cache};
  const auto assigned = cache->read_changed_workers(with, limits.workers) ? batch.run() : 0;
  batch_reply reply{cache->workers().totals(), number, assigned, cache->has_work()};
  reply.receivers = batch.take_receivers();
  reply.crowded = cache->count(kind_state::crowded);
  reply.stuck =
      reply.crowded + cache->count(kind_state::unmatched) + cache->count(kind_state::pool_full);
  reply.classes = reply.stuck + cache->count(kind_state::fitting);
  return reply;
}

}  // namespace scheduler
