#include "decisions/workers/assigning.hpp"

#include <algorithm>

#include "codec/job_codec.hpp"
#include "core/assignment.hpp"
#include "decisions/nodes/chunked_list.hpp"
#include "decisions/nodes/ready_index.hpp"
#include "decisions/runs/bulk.hpp"
#include "decisions/tasks/life.hpp"
#include "decisions/workers/placing.hpp"
#include "decisions/workers/roster.hpp"

namespace scheduler {

namespace {

constexpr std::size_t alternatives_kept = 4;
/// Names of waiting tasks that one batch lists, about.
constexpr std::size_t most_listed = 6'000;

/// What stands in the way of all tasks of a class: the obstacle of the worker that comes closest.
obstacle obstacle_for(const class_record& what, const std::vector<open_worker>& workers) {
  const open_task probe{1, what.weight, &what.needs, what.job};
  auto best = obstacle::no_worker;
  for (const auto& worker : workers) {
    const auto one = obstacle_to(probe, worker);
    if (one == obstacle::none) return one;
    if (best == obstacle::no_worker || one > best) best = one;
  }
  return best;
}

void note_obstacle(book& with, const waiting_class& which, obstacle what) {
  auto record = which.what;
  record.obstacle = what == obstacle::none ? "" : std::string{to_string(what)};
  if (record == which.what) return;
  must(with.tree().set_data(which.path, encode(record), troupe::any_version), "write", which.path);
}

/// Whether the node of a class tells of a worker that came closer than this.
bool came_closer(const class_record& noted, obstacle than) {
  for (auto one = obstacle::pool; one > than; one = obstacle(static_cast<int>(one) - 1))
    if (noted.obstacle == to_string(one)) return true;
  return false;
}

/// Whether tasks of this class may be given out at all.
bool may_go(book& with, waiting_class& which, std::size_t most) {
  const auto& what = which.what;
  const auto& aside = with.aside();
  if (aside.has_job(with.paths(), what.job)) return false;
  if (!what.needs.pool.empty() && aside.has(with.paths().pool(what.needs.pool))) return false;
  const auto* job = with.job(what.job);
  if (job == nullptr) {  // deleted, and these could not be read then
    list_first(with, which, most);
    for (const auto& one : which.first)
      remove_entry(with.tree(), one.entry, with.paths().folder("ready"));
    which.listed += which.first.size();
    which.first.clear();
  }
  return job != nullptr && !job->paused;
}

/// Whether one of this class fits somewhere; what stands in the way is in its node.
bool fits(book& with, const waiting_class& which, const std::vector<open_worker>& workers,
          std::size_t room, batch_reply& reply) {
  auto what = obstacle_for(which.what, workers);
  if (what == obstacle::none && (room == 0 || room_in_pool(with, which.what.needs.pool, 1) == 0)) {
    what = obstacle::pool;
  }
  // That worker may be among those that this batch does not see.
  const bool stays =
      reply.worker_turns > 1 && what != obstacle::none && came_closer(which.what, what);
  if (!stays) note_obstacle(with, which, what);
  ++reply.classes;
  if (what != obstacle::none) ++reply.stuck;
  return what == obstacle::none;
}

/// A class's tasks are interchangeable, so a batch needs no more of them than there are free slots.
/// The exceptions are tasks with `near`, and heads of the queue that may be quarantined.
void list_heads(book& with, waiting_class& which, std::size_t limit, std::size_t free_slots) {
  const auto& job = which.what.job;
  const bool needs_all = free_slots >= limit || !with.aside().scopes().empty() ||
                         with.definition(job, with.job(job)->revision).uses_near;
  list_first(with, which, needs_all ? limit : free_slots);
}

/// The classes that fit somewhere, with their heads; without those of runs that are set aside. Only
/// these are listed, and no more than a decision can: the next batch begins after the last one.
std::vector<waiting_class> look_at_classes(book& with, const batch_limits& limits,
                                           std::string_view after, std::size_t room,
                                           const std::vector<open_worker>& workers,
                                           batch_reply& reply) {
  const auto folder = with.tree().node(with.paths().folder("ready"));
  const auto all = folder ? static_cast<std::size_t>(folder->stat.num_children) : 0;
  std::vector<waiting_class> found;
  std::size_t listed = 0, seen = 0;
  for (const auto& path : classes_after(with, after, limits.classes)) {
    if (listed >= most_listed) break;
    ++seen;
    reply.last_class = path.substr(path.rfind('/') + 1);
    if (with.aside().has(path)) continue;
    auto one = look_into(with, path);
    const bool good = may_go(with, one, limits.tasks) && fits(with, one, workers, room, reply);
    if (good) list_heads(with, one, limits.tasks, reply.free_slots);
    listed += one.listed;
    std::erase_if(one.first, [&](const auto& head) {
      return with.aside().has_run(with.paths(), head.name.job, head.name.run);
    });
    if (good) found.push_back(std::move(one));
  }
  if (seen > 0) reply.class_turns = (all + seen - 1) / seen;
  return found;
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

}  // namespace

batch_reply assign_batch(book& with, const batch_limits& limits, std::string_view after_class,
                         std::string_view after_worker) {
  batch_reply reply;
  const auto present = workers_after(with, after_worker, limits.workers);
  const auto& workers = present.workers;
  reply.worker_turns = present.turns;
  reply.last_worker = present.last;
  reply.slots = present.slots;
  reply.free_slots = present.free_slots;
  reply.workers = workers.size();
  reply.full = present.full;
  reply.idle = present.idle;
  const auto room = room_in_pool(with, std::string{all_tasks}, limits.tasks);
  const auto classes = look_at_classes(with, limits, after_class, room, workers, reply);
  reply.saw_all = reply.class_turns == 1 && reply.worker_turns == 1;
  const auto chosen = candidates_of(with, classes, room);
  std::vector<open_task> tasks;
  for (const auto& one : chosen)
    tasks.push_back({one.matters, one.of->what.weight, &one.of->what.needs, one.of->what.job});
  const auto given = place(with, chosen, tasks, workers);
  for (std::size_t i = 0; i < chosen.size() && with.copied < most_copied; ++i) {
    if (!given[i]) continue;
    const auto& name = chosen[i].which->name;
    with.subject = chosen[i].which->entry;
    auto* task = with.task(name);
    if (task == nullptr || task->place != chosen[i].which->entry) {
      // Somebody has removed the task, or put back an older one.
      remove_entry(with.tree(), chosen[i].which->entry, with.paths().folder("ready"));
      continue;
    }
    if (is_stopping(with, name.job, name.run)) continue;
    const auto why = explain(tasks, workers, given, i, alternatives_kept);
    on_behalf_of(chosen[i].of->path, [&] {
      hand_out(with, name, *task, workers[*given[i]].id, explanation_of(why, workers));
    });
    ++reply.given_out;
  }
  return reply;
}

}  // namespace scheduler
