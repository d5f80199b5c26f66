#include "decisions/workers/watching.hpp"

#include <algorithm>
#include <utility>

#include <troupe/base/text.hpp>
#include <troupe/base/znode_path.hpp>

#include "core/runs/attempt.hpp"
#include "core/runs/stalls.hpp"
#include "core/znodes/text.hpp"
#include "decisions/nodes/chunked_list.hpp"
#include "decisions/nodes/held_runs.hpp"
#include "decisions/nodes/job_state.hpp"
#include "decisions/nodes/ready_index.hpp"
#include "decisions/nodes/timers.hpp"
#include "decisions/nodes/undecided_ends.hpp"
#include "decisions/runs/announcing.hpp"
#include "decisions/runs/backlog_deletion.hpp"
#include "decisions/sources/events.hpp"
#include "decisions/sources/following.hpp"
#include "decisions/sources/triggers.hpp"
#include "decisions/tasks/life.hpp"
#include "decisions/tasks/losses.hpp"
#include "decisions/tasks/promises.hpp"
#include "decisions/tasks/stopping.hpp"
#include "decisions/tasks/successors.hpp"
#include "decisions/workers/speaking.hpp"
#include "decisions/workers/worker_access.hpp"

namespace scheduler {

namespace {

/// Entries of an inbox that one decision reads, and what it takes to lose one of these tasks.
constexpr std::size_t most_read = 2'000, cost_of_losing = 12;

/// Returns the elapsed time at which the worker has registered, or nothing if it is gone.
std::optional<instant> registration_time(book& with, const std::string& worker) {
  if (!is_there(with, worker)) return std::nullopt;
  const auto stat = with.tree().node(with.paths().worker(worker)).value().stat;
  return with.tree().elapsed_at(stat.czxid, {stat.ctime_ms}).ms;
}

/// Whether a pause or a restore keeps the task from all workers.
bool is_held_back(book& with, const task_name& name, const task_record& task) {
  if (task.state != task_state::ready) return false;
  if (has_hold_mark(with, name.job, name.run)) return true;
  const auto* job = with.job(name.job);
  if ((job != nullptr && job->paused) || all_are_paused(with)) return true;
  const auto& pool = with.definition(name, task).needs.pool;
  if (pool.empty() || with.aside().has(with.paths().pool(pool))) return false;
  const auto* of = with.pool(pool);
  return of != nullptr && of->paused;
}

/// Nobody has begun it in time. Where nobody could, the time begins anew.
void be_too_late(book& with, const task_name& name, task_record& task, reason why) {
  if (!is_held_back(with, name, task)) return move(with, name, task, task_state::dead, why);
  task.ready = with.elapsed();
  rearm(with, name, task);
}

void ring(book& with, const task_name& name, task_record& task, reason why) {
  switch (why) {
  case reason::schedule_to_start_timeout:
    return be_too_late(with, name, task, why);
  case reason::time_reached:
  case reason::backoff_over:
    return move(with, name, task, task_state::ready, why);
  case reason::grace_over:
    return end_lost_attempt(with, name, task);
  case reason::cancel_forced:
    return finish_stop(with, name, task, why);
  case reason::heartbeat_timeout:
    return lose_task(with, name, task, why);
  default:
    return stop_task(with, name, task, why);
  }
}

/// Returns how long the task's worker may still report, if an outage may have kept it from that.
/// The last `worker_return_time` before the alarm count as the worker's lease.
duration wait_for_worker(const book& with, const task_record& task, instant alarm,
                         const troupe::sdk::outages& outages) {
  if (!is_held(task.state)) return 0;
  const auto since = std::max(task.attempts.back().assigned, alarm - worker_return_time);
  using troupe::milliseconds;
  return outages.extension(milliseconds{worker_return_time}, milliseconds{with.elapsed() - since})
      .count();
}

void ring_task(book& with, const task_name& name, const std::string& entry,
               const troupe::sdk::outages& outages) {
  auto* task = with.task(name);
  const auto folder = with.paths().folder("timers");
  if (task == nullptr || task->timer != entry) return remove_entry(with.tree(), entry, folder);
  hear_unread(with, name);
  if (task->behind) catch_up(with, name, *task);
  end_patience(with, name, *task);
  if (is_outside(*task)) task->place = add_ready(with, name, *task);
  check_promise(with, name, *task);
  const auto what = alarm_of(with, name, *task);
  if (!what || what->at > with.elapsed()) {
    rearm(with, name, *task);
  } else if (const auto wait = wait_for_worker(with, *task, what->at, outages); wait > 0) {
    arm(with, timer_of(name), with.elapsed() + wait, task->timer);
  } else {
    ring(with, name, *task, what->why);
  }
}

void ring_run(book& with, const run_name& name, const std::string& entry) {
  auto* run = with.run(name.job, name.run);
  if (run == nullptr || run->timer != entry) {
    return remove_entry(with.tree(), entry, with.paths().folder("timers"));
  }
  if (run->state == run_state::failed) return retry_announcement(with, name.job, name.run);
  check_promise(with, name.job, name.run, *run);
  arm_promise(with, name.job, name.run, *run);  // it may have come up early
}

void ring_entry(book& with, const std::string& entry, const troupe::sdk::outages& outages) {
  const auto owner = owner_of(troupe::base_name(entry));
  if (const auto name = owner.task ? run_name{owner.task->job, owner.task->run} : owner.run) {
    const auto* run = with.run(name->job, name->run);
    if (run != nullptr && run->is_postponed()) remove_if_cut_off(with, name->job, name->run);
  }
  if (owner.task) {
    ring_task(with, *owner.task, entry, outages);
  } else if (owner.run) {
    ring_run(with, *owner.run, entry);
  } else if (owner.job && !owner.followed_job.empty() &&
             undecided_ends{with, owner.followed_job, *owner.job}.timer() == entry) {
    decide_undecided_ends(with, owner.followed_job, *owner.job);
  } else if (owner.job && with.trigger(*owner.job) != nullptr &&
             with.trigger(*owner.job)->timer == entry) {
    fire(with, *owner.job);
  } else {
    remove_entry(with.tree(), entry, with.paths().folder("timers"));
  }
}

/// A ZooKeeper client may have taken the name, and so the tasks, of a worker that used calls.
void publish_inbox_parameters(book& with, const std::string& worker) {
  const auto node = with.tree().node(with.paths().worker(worker));
  if (!node || with.common().worker_records->uses_calls(node->data.view())) return;
  constexpr std::size_t max_tasks = 512;
  for (const auto& entry : with.tree().children_after(with.paths().inbox(worker), {}, max_tasks)) {
    const auto name = task_of(entry);
    if (name && !with.aside().has_run(with.paths(), name->job, name->run))
      with.publish_parameters(*name, worker);
  }
}

}  // namespace

tick_reply tick(book& with, std::size_t most, const troupe::sdk::outages& outages) {
  tick_reply reply;
  for (const auto& entry : due_timers(with, most)) {
    if (!with.budget.may_write()) break;  // the next one is due at once
    ++reply.handled;
    with.subject = entry;
    on_behalf_of(entry, [&] {
      ring_entry(with, entry, outages);
      handle_events(with);
      if (most > 1) return;
      // It is alone, so whatever else is too much for the decision is its doing as well.
      with.commit();
      reply.next = next_timer(with);
    });
  }
  if (most > 1 || reply.handled == 0) reply.next = next_timer(with);
  return reply;
}

sweep_reply sweep(book& with, const std::string& worker, std::size_t most, std::string_view after) {
  sweep_reply reply;
  reply.last = after;
  auto* holding = with.holding(worker);
  if (holding == nullptr) return reply;
  const auto registered = registration_time(with, worker);
  if (!registered) {
    holding->gone = true;
    holding->drain.on_departure(with.elapsed());
  }
  const auto entries = with.tree().children(with.paths().inbox(worker));
  std::size_t read = 0;
  for (auto entry = std::upper_bound(entries.begin(), entries.end(), after); entry != entries.end();
       ++entry) {
    reply.more = reply.handled >= most || read >= most_read || !with.budget.may_write();
    if (reply.more) break;
    ++read;
    reply.last = *entry;
    const auto name = task_of(*entry);
    const bool aside = name && with.aside().has_run(with.paths(), name->job, name->run);
    auto* task = name && !aside ? with.task(*name) : nullptr;
    if (task == nullptr || !is_held(task->state) || task->attempts.back().worker != worker) {
      continue;
    }
    if (task->state == task_state::lost) continue;
    if (registered && (task->state != task_state::running || task->heartbeat >= *registered))
      continue;
    ++reply.handled;
    if (task->state != task_state::cancelling) {
      lose_task(with, *name, *task, reason::worker_gone);
      continue;
    }
    hear_unread(with, *name);
    if (task->state == task_state::cancelling) finish_stop(with, *name, *task, reason::worker_gone);
  }
  reply.spent = entries.size() + read + cost_of_losing * reply.handled;
  handle_events(with);
  clear_away(with, worker);
  return reply;
}

void end_earlier_registration(book& with, const std::string& worker, std::string_view takeover_hash,
                              troupe::session_id session) {
  if (!is_name(worker) || takeover_hash.empty()) return;
  const auto path = with.paths().worker(worker);
  const auto facts = with.tree().node(path);
  if (!facts || facts->stat.ephemeral_owner == session) return;
  if (takeover_hash_of(facts->data.view()) != takeover_hash) return;
  must(with.tree().remove(path, troupe::any_version), "remove", path);
}

void lose_running_tasks(book& with, const std::string& worker) {
  if (with.holding(worker) == nullptr) return;
  constexpr std::size_t first_page = 256;
  for (const auto& entry : with.tree().children_after(with.paths().inbox(worker), {}, first_page)) {
    const auto name = task_of(entry);
    if (!name || with.aside().has_run(with.paths(), name->job, name->run)) continue;
    auto* task = with.task(*name);
    if (task == nullptr || task->state != task_state::running) continue;
    if (task->attempts.back().worker == worker) lose_task(with, *name, *task, reason::worker_gone);
  }
}

std::optional<std::string> greet(book& with, const std::string& worker) {
  const auto facts = with.tree().node(with.paths().worker(worker));
  if (!facts || !is_there(with, worker)) return std::nullopt;
  if (!is_name(worker))
    return troupe::formatted(
        "\"{}\" is not a valid worker name; use 1 to 64 of the characters a-z A-Z 0-9 _ -",
        worker.substr(0, 80));
  auto* present = with.holding(worker);
  auto& holding = present != nullptr ? *present : with.add_holding(worker);
  holding.gone = false;
  holding.drain.on_arrival(with.elapsed());
  const auto session = facts->stat.ephemeral_owner.value;
  store_login(with, facts->stat.ephemeral_owner, holding);
  // Perhaps another program, which does not say when it begins.
  if (std::exchange(holding.session, session) != session) {
    holding.begins = false;
    end_stall(holding);
    if (present != nullptr && holding.tasks > 0) publish_inbox_parameters(with, worker);
  }
  const auto said = read_worker(facts->data.view());
  if (!said) {
    return troupe::formatted("the worker {} gets no tasks: {}", with.paths().worker(worker),
                             said.error().message);
  }
  // That feature obliges a worker to report each start.
  if (std::ranges::count(said->features, next_task_feature) > 0) holding.begins = true;
  return std::nullopt;
}

}  // namespace scheduler
