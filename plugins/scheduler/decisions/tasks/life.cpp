#include "decisions/tasks/life.hpp"

#include <algorithm>
#include <utility>

#include <troupe/base/check.hpp>
#include <troupe/base/text.hpp>

#include "core/assignment/spreading.hpp"
#include "core/cron/dates.hpp"
#include "core/runs/attempt.hpp"
#include "core/runs/job_inputs.hpp"
#include "core/znodes/text.hpp"
#include "decisions/nodes/job_state.hpp"
#include "decisions/nodes/ready_index.hpp"
#include "decisions/nodes/suspects.hpp"
#include "decisions/nodes/timers.hpp"
#include "decisions/tasks/promises.hpp"

namespace scheduler {

namespace {

std::string stored_assignment(book& with, const task_name& name, const task_record& task) {
  const auto text = assignment_of(with, name, task);
  for (const auto& [variable, value] : text.env)
    with.budget.add_bytes(variable.size() + value.size());
  for (const auto& secret : text.secrets)
    with.budget.add_bytes(secret.size());
  return write_assignment(text);
}

/// Pools are counted from their first task on, so that a limit may come later. That of all tasks is
/// not: what workers hold says how many these are.
void count_in_pool(book& with, const std::string& name, bool more) {
  if (name.empty()) return;
  if (more && name != all_tasks && with.pool(name) == nullptr) {
    with.add_pool(name, {no_limit, 0, false});
  }
  auto* pool = with.pool(name);
  if (pool == nullptr) return;
  if (more) {
    ++pool->used;
  } else if (pool->used > 0) {
    --pool->used;
    with.common().touched->pools.insert(name);
  }
  if (pool->used == 0 && pool->limit == no_limit && !pool->paused) with.drop_pool(name);
}

/// A worker has one task more or less of those that are spread together.
void count_in_group(holding_record& holding, const std::string& job, const demand& needs,
                    std::int64_t more) {
  if (needs.spread.empty()) return;
  const auto group = spread_group(job, needs);
  if ((holding.spread[group] += more) <= 0) holding.spread.erase(group);
}

void count(tally& seen, task_state to) {
  if (to == task_state::succeeded) ++seen.succeeded;
  if (to == task_state::retry_wait) ++seen.retried;
  if (to == task_state::dead) ++seen.dead;
  if (to == task_state::lost) ++seen.lost;
}

/// The last sentence of the error about an illegal change of state.
const char* advice_for(task_state from, reason why) {
  if (why == reason::resumed) return "Only a paused task can be resumed";
  if (from == task_state::paused && why == reason::paused) return "It is already paused";
  if (from == task_state::cancelling) return "It is being cancelled; wait until it has ended";
  if (is_held(from)) return "It is assigned to a worker; let it finish, or cancel it";
  if (is_over(from)) return "It has ended; `troupe tasks rerun` repeats unsuccessful tasks";
  return "Check the task with `troupe tasks explain`";
}

/// Counts the task for the worker of its last attempt, and for its pools. `release` undoes that.
void occupy(book& with, const task_name& name, const task_record& task) {
  const auto& definition = with.definition(name, task);
  const auto& worker = task.attempts.back().worker;
  auto* present = with.holding(worker);
  auto& holding = present != nullptr ? *present : with.add_holding(worker);
  ++holding.tasks;
  holding.load += definition.weight;
  for (const auto& [resource, amount] : definition.needs.needs)
    if (amount > 0) holding.used[resource] += amount;
  if (const auto units = suspect_units(task, definition); units > 0)
    holding.used[suspect_resource] += units;
  if (!definition.needs.apart.empty()) holding.apart.push_back(definition.needs.apart);
  count_in_group(holding, name.job, definition.needs, 1);
  count_in_pool(with, definition.needs.pool, true);
  count_in_pool(with, std::string{all_tasks}, true);
}

/// The worker has the task no longer.
void release(book& with, const task_name& name, task_record& task, reason why) {
  auto& attempt = task.attempts.back();
  attempt.ended = with.elapsed();
  attempt.why = why;
  const auto& definition = with.definition(name, task);
  const auto path = with.paths().assignment(attempt.worker, name);
  auto error = with.tree().remove(path, troupe::any_version);
  if (error == troupe::error_code::not_empty) {
    // The worker may have said something that nobody has read.
    with.tree().remove(path + "/report", troupe::any_version);
    error = with.tree().remove(path, troupe::any_version);
  }
  if (error != troupe::error_code::no_node) must(error, "remove", path);
  count_in_pool(with, definition.needs.pool, false);
  count_in_pool(with, std::string{all_tasks}, false);
  ++task.fence;
  auto* holding = with.holding(attempt.worker);
  if (holding == nullptr || holding->tasks == 0) return;
  --holding->tasks;
  with.common().touched->workers.insert(attempt.worker);
  holding->load -= definition.weight;
  for (const auto& [resource, amount] : definition.needs.needs) {
    auto& used = holding->used[resource];
    used -= amount;
    if (used <= 0) holding->used.erase(resource);
  }
  if (const auto used = holding->used.find(suspect_resource); used != holding->used.end()) {
    used->second -= suspect_units(task, definition);
    if (holding->tasks == 0 || used->second <= 0) holding->used.erase(used);
  }
  std::erase(holding->apart, definition.needs.apart);
  count_in_group(*holding, name.job, definition.needs, -1);
  if (holding->gone) clear_away(with, attempt.worker);
}

/// The attempt that has just ended ran on inputs that a repair repeats, so its outcome is void.
void block_stale_task(book& with, const task_name& name, task_record& task) {
  forget_attempts(task);
  task.state = task_state::blocked;
  task.why = reason::rerun;
  rearm(with, name, task);
  with.events.blocked_tasks.push_back(name);
}

}  // namespace

void forget_attempts(task_record& task) {
  task.forgiven = task.attempt;
  task.losses = 0;
  task.first_ready = 0;
  task.result.clear();
}

void clear_away(book& with, const std::string& worker) {
  const auto* holding = with.holding(worker);
  if (holding == nullptr || !holding->gone || holding->tasks > 0) return;
  if (holding->drain.holds(with.elapsed())) return;
  // What somebody else has put there stays, and so does the inbox.
  const auto removed = with.tree().remove(with.paths().inbox(worker), troupe::any_version);
  if (removed == troupe::error_code::ok) with.forget_holding(worker);
}

std::optional<alarm> alarm_of(book& with, const task_name& name, const task_record& task) {
  const auto& limits = with.definition(name, task).limits;
  return next_alarm(task, limits, task.deferred && with.run(name.job, name.run)->is_postponed());
}

void rearm(book& with, const task_name& name, task_record& task) {
  const auto& definition = with.definition(name, task);
  const auto next = alarm_of(with, name, task);
  auto at = next ? next->at : 0;
  const auto not_after = [&](instant when) { at = at == 0 ? when : std::min(at, when); };
  if (const auto late = late_at(task, definition.promise)) not_after(*late);
  if (is_outside(task)) not_after(next_try(task, with.elapsed()));
  if (task.state == task_state::ready) {
    const auto patient_until = with.run(name.job, name.run)->patient_until;
    if (patient_until > with.elapsed()) not_after(patient_until);
  }
  if (task.behind) not_after(with.elapsed());
  if (at != 0 || !task.timer.empty()) arm(with, timer_of(name), at, task.timer);
}

void move(book& with, const task_name& name, task_record& task, task_state to, reason why) {
  const auto from = task.state;
  if (!is_legal(from, to, why)) {
    refuse(troupe::error_code::bad_arguments,
           troupe::formatted("the task {} is {} and cannot become {} ({}). {}", entry_of(name),
                             to_string(from), to_string(to), to_string(why),
                             advice_for(from, why)));
  }
  if (is_over(to)) check_promise(with, name, task);
  if (from == task_state::ready) {
    remove_ready(with, task);
    with.events.drained_jobs.insert(name.job);
  }
  if (auto* run = with.run(name.job, name.run); run != nullptr && run->deferred_tasks > 0) {
    if (std::exchange(task.deferred, false)) --run->deferred_tasks;
    with.events.deferring_runs.emplace(name.job, name.run);
  }
  if (is_held(from) && !is_held(to)) release(with, name, task, why);
  if (task.stale && !is_held(to) && to != task_state::failed) {
    task.stale = false;
    if (to != task_state::cancelled) return block_stale_task(with, name, task);
  }
  // The count decides both what `release` frees and what `add_ready` demands.
  if (why == reason::grace_over) ++task.losses;
  task.state = to;
  task.why = why;
  if (to == task_state::ready) {
    task.ready = with.elapsed();
    if (task.first_ready == 0) task.first_ready = task.ready;
    task.place = add_ready(with, name, task);
  }
  if (to == task_state::cancelling) tell_worker(with, name, task);
  if (is_over(to)) with.events.ended_tasks.push_back(name);
  count(with.seen, to);
  if (to != task_state::failed) rearm(with, name, task);
}

assignment_text assignment_of(book& with, const task_name& name, const task_record& task) {
  const auto& definition = with.definition(name, task);
  const auto& run = *with.run(name.job, name.run);
  const auto& job = with.definition(name.job, run.revision).job;
  assignment_text text;
  text.task = name;
  text.attempt = task.attempt;
  text.fence = task.fence;
  text.cancelled = task.state == task_state::cancelling;
  text.limits = definition.limits;
  text.payload = definition.payload;
  text.item = task.item;
  text.env = env_of(job, definition);
  text.secrets = secrets_of(job, definition);
  // If the zone is not installed on the leader, the task gets no date rather than a wrong one.
  if (const auto* zone = with.common().zones(job.zone)) {
    text.fire_time = local_time_text(*zone, run.due);
    text.date = text.fire_time.substr(0, text.fire_time.find('T'));
  }
  return text;
}

void tell_worker(book& with, const task_name& name, const task_record& task) {
  const auto path = with.paths().assignment(task.attempts.back().worker, name);
  const auto text = stored_assignment(with, name, task);
  must(with.tree().set_data(path, troupe::blob{text}, troupe::any_version), "write", path);
}

void hand_out(book& with, const task_name& name, task_record& task, const std::string& worker,
              const std::string& explanation) {
  const auto& definition = with.definition(name, task);
  ++task.attempt;
  task.fence = std::max(task.fence, fence_floor(with));
  attempt_record attempt;
  attempt.number = task.attempt;
  attempt.fence = task.fence;
  attempt.worker = worker;
  attempt.assigned = with.elapsed();
  attempt.explanation = explanation;
  task.attempts.push_back(std::move(attempt));
  if (task.attempts.size() > most_attempts_kept) task.attempts.erase(task.attempts.begin());

  occupy(with, name, task);
  with.budget.add_bytes(definition.payload.size() + task.item.size());
  with.seen.waited.push_back(std::max<duration>(with.elapsed() - task.ready, 0));

  move(with, name, task, task_state::assigned, reason::assigned);
  with.publish_parameters(name, worker);
  // A worker that may read a closed job must be able to write its report.
  auto list = with.acl_for_data(name.job, with.paths().inbox(worker));
  for (auto& entry : list)
    if ((entry.permissions & troupe::permission_read) != 0)
      entry.permissions |= troupe::grant_write;
  create_node(with.tree(), with.paths().assignment(worker, name),
              troupe::blob{stored_assignment(with, name, task)}, std::move(list));
}

void requeue_unstarted(book& with, const task_name& name, task_record& task) {
  TROUPE_CHECK(task.state == task_state::assigned, "only an unstarted task returns to the queue");
  ++task.forgiven;
  const auto since = task.ready;
  move(with, name, task, task_state::ready, reason::withdrawn);
  if (task.state != task_state::ready) return;  // It was stale.
  remove_ready(with, task);
  task.ready = since;
  task.place = add_ready(with, name, task);
  rearm(with, name, task);
}

void reinstate(book& with, const task_name& name, task_record& task, std::uint32_t number) {
  if (task.state == task_state::assigned) requeue_unstarted(with, name, task);
  if (task.state == task_state::retry_wait)
    move(with, name, task, task_state::ready, reason::backoff_over);
  std::erase_if(task.attempts, [number](const auto& attempt) { return attempt.number > number; });
  TROUPE_CHECK(task.state == task_state::ready && task.losses > 0 && !task.attempts.empty(),
               "a reinstated attempt was lost, and no other has started");
  task.forgiven -= std::min(task.forgiven, task.attempt - number + 1);
  task.attempt = number;
  --task.losses;
  if (auto& started = task.attempts.back().started; started == 0) started = with.elapsed();
  occupy(with, name, task);
  move(with, name, task, task_state::assigned, reason::assigned);
  move(with, name, task, task_state::running, reason::claimed);
}

void hand_over(book& with, const task_name& name, task_record& task, const std::string& worker,
               const std::string& explanation) {
  requeue_unstarted(with, name, task);
  if (task.state == task_state::ready) hand_out(with, name, task, worker, explanation);
}

void defer_task(book& with, const task_name& name, task_record& task, duration wait) {
  TROUPE_CHECK(task.state == task_state::failed && wait >= 0, "RetryLater ends an attempt");
  ++task.forgiven;
  task.until = with.elapsed() + std::min(wait, max_duration);
  const auto total = with.definition(name, task).limits.schedule_to_close;
  if (total > 0 && task.until >= task.first_ready + total) {
    auto& error = task.attempts.back().error;
    error.insert(
        0, troupe::formatted("no retry follows, because the wait would exceed total_timeout{}",
                             error.empty() ? "" : "; the handler reported: "));
    error.resize(std::min(error.size(), most_words));
    return move(with, name, task, task_state::dead, reason::schedule_to_close_timeout);
  }
  move(with, name, task, task_state::retry_wait, reason::will_retry);
  if (task.state != task_state::retry_wait) return;  // It was stale.
  task.deferred = true;
  ++with.run(name.job, name.run)->deferred_tasks;
  with.events.deferring_runs.emplace(name.job, name.run);
}

void after_failed_attempt(book& with, const task_name& name, task_record& task, reason ended,
                          std::string_view error_class) {
  const auto& definition = with.definition(name, task);
  const auto next = after_failure(task, definition.retry, definition.limits, ended, error_class,
                                  with.elapsed(), with.random());
  if (next.again) {
    task.until = with.elapsed() + next.wait;
    move(with, name, task, task_state::retry_wait, next.why);
  } else {
    move(with, name, task, task_state::dead, next.why);
  }
}

}  // namespace scheduler
