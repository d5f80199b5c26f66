#include "decisions/runs/triggers.hpp"

#include <algorithm>
#include <limits>
#include <utility>

#include "core/firing.hpp"
#include "decisions/nodes/timers.hpp"
#include "decisions/runs/announcing.hpp"
#include "decisions/runs/bulk.hpp"
#include "decisions/runs/deleting.hpp"
#include "decisions/runs/explaining.hpp"
#include "decisions/runs/following.hpp"
#include "decisions/runs/history.hpp"
#include "decisions/runs/runs.hpp"
#include "decisions/runs/stepping.hpp"
#include "decisions/tasks/life.hpp"
#include "decisions/tasks/settle.hpp"

namespace scheduler {

using troupe::error_code;

namespace {

/// Instants that one call deals with; the trigger is armed again for the rest.
constexpr std::size_t most_instants = 100;
/// The same of a backfill, with the folders of the history that are looked at.
constexpr std::size_t most_looked_at = 2'000;
/// At a job that can begin nothing because its runs have to become history first.
constexpr duration look_again = 1'000;
/// A decision leaves the fire times beyond this value of `history_checks` to the next one.
constexpr std::size_t max_history_checks = 4'000;
constexpr duration one_day = 86'400'000;

/// What becomes of something that could begin a run now.
enum class admission : std::uint8_t { start, wait, drop };

admission admit(const overlap_rules& rules, std::size_t active) {
  if (active == 0) return admission::start;
  switch (rules.policy) {
  case overlap_policy::allow:
    return active < rules.most_active ? admission::start : admission::wait;
  case overlap_policy::forbid:
    return admission::drop;
  case overlap_policy::replace:
    return admission::start;
  case overlap_policy::queue:
    break;
  }
  return admission::wait;
}

/// Whether this decision can cancel a run as well. What that will write is not known before, so
/// most of the bytes have to be left.
bool can_cancel(book& with, const run_record& run) {
  if (with.begun_tasks == 0) return true;
  return with.copied < most_copied / 8 && with.begun_tasks + run.tasks <= most_tasks_begun;
}

/// Cancels the active runs, as many as this decision can; true if that was all. They count as if
/// they were begun, so that what replaces a large one waits for the next decision. What ends at
/// once is over before the next one begins.
bool make_way(book& with, const std::string& job) {
  for (const auto& run : active_beside_backfill(with, job)) {
    const auto* record = with.run(job, run);
    if (record == nullptr || record->withdrawn || is_being_deleted(with, job, run)) continue;
    if (!can_cancel(with, *record)) return false;
    cancel_run(with, job, run, reason::run_replaced);
    if (is_stopping(with, job, run)) return false;
  }
  return true;
}

/// For a run that is going to begin: whether it can in this decision. Under `replace` the active
/// ones make way for it.
bool make_room(book& with, const std::string& job, const overlap_rules& rules) {
  if (is_full(with, job)) return false;
  return (rules.policy != overlap_policy::replace || make_way(with, job)) && has_room(with, job);
}

void begin_or_not(book& with, const std::string& job, instant due, const overlap_rules& rules) {
  auto& trigger = trigger_of(with, job);
  const auto active = active_beside_backfill(with, job);
  switch (decide_overlap(rules, active.size(), trigger.queued.size())) {
  case overlap_verdict::replace:  // those are on their way out
  case overlap_verdict::start:
    begin_run(with, job, run_of(due), due, run_cause::trigger);
    break;
  case overlap_verdict::enqueue:
    trigger.queued.push_back(due);
    break;
  case overlap_verdict::drop:
    ++with.seen.dropped;
    note_dropped(
        with, job,
        {due, due, 0, reason_of(rules.policy), active.empty() ? std::string{} : active.back()});
    break;
  }
}

/// Whether the run of an instant is history. It is in the folder of a day on which it ended.
/// @param days folders of the job's history; those that are looked at are added to `spent`.
bool was_run(book& with, const std::string& job, instant due, const std::vector<std::string>& days,
             std::size_t& spent) {
  const auto run = "/" + run_of(due);
  for (auto one = std::lower_bound(days.begin(), days.end(), day_of(due)); one != days.end();
       ++one, ++spent)
    if (with.tree().node(with.paths().history(job) + "/" + *one + run)) return true;
  return false;
}

/// Lists the history's folders from the day of `due` on. A listing costs as many accesses as its
/// limit allows, even if it returns fewer names, so the pages are small.
std::vector<std::string> history_days_from(book& with, const std::string& job, instant due) {
  constexpr std::size_t page_size = 8;
  std::vector<std::string> days;
  auto after = day_of(due - one_day) + "~";  // '~' sorts after every suffix.
  while (days.size() < max_history_checks) {
    const auto page = with.tree().children_after(with.paths().history(job), after, page_size);
    days.insert(days.end(), page.begin(), page.end());
    if (page.size() < page_size) break;
    after = page.back();
  }
  return days;
}

/// `step` is the clock step that has just been noticed, or 0.
void note_missed(book& with, const std::string& job, const schedule& when, dropped_range missed,
                 duration step) {
  ++with.seen.missed;
  with.seen.missed_fire_times += count_within(when, missed.first - 1, missed.last);
  missed.step_seconds = static_cast<std::int32_t>(
      std::clamp<duration>(step / 1000, 0, std::numeric_limits<std::int32_t>::max()));
  note_dropped(with, job, std::move(missed));
}

/// A fire time has a run already. That is a loss if the run was made under a wrong date.
void note_existing_run(book& with, const std::string& job, instant due) {
  if (due > trigger_of(with, job).gaps.repeated_until) return;
  ++with.seen.missed;
  ++with.seen.missed_fire_times;
  dropped_range repeated{due, due, 0, drop_reason::missed, ""};
  repeated.repeated = true;
  note_dropped(with, job, std::move(repeated));
}

/// Begins what is due by the schedule, as far as there is room.
void begin_due(book& with, const std::string& job, const job_definition& definition,
               duration step) {
  const auto when = schedule_of(with, definition);
  if (!when || with.history_checks >= max_history_checks) return;
  auto& trigger = trigger_of(with, job);
  auto rules = definition.misfire;
  // What the job's own jitter delays is not late.
  rules.tolerance += definition.spread;
  if (rules.start_deadline > 0) rules.start_deadline += definition.spread;
  const auto due = due_within(*when, trigger.last, with.now(), rules, most_instants,
                              trigger.gaps.missed_until - definition.spread);
  if (due.dropped) {
    const auto [first, last] = *due.dropped;
    note_missed(with, job, *when, {first, last, 0, reason_of(rules, last, with.now()), ""}, step);
  }
  auto newest = due.newest.value_or(trigger.last);
  std::vector<std::string> days;
  if (!due.fire.empty()) days = history_days_from(with, job, due.fire.front());
  with.history_checks += days.size();
  for (const auto one : due.fire) {
    const bool later = one + jitter(job, one, definition.spread) > with.now() ||
                       (one != due.fire.front() && with.history_checks >= max_history_checks);
    if (with.run(job, run_of(one)) != nullptr ||
        (!later && was_run(with, job, one, days, with.history_checks))) {
      note_existing_run(with, job, one);
      continue;
    }
    if (later || !make_room(with, job, definition.overlap)) {
      newest = one - 1;  // not yet, and what comes after it has to wait, too
      break;
    }
    begin_or_not(with, job, one, definition.overlap);
  }
  trigger.last = std::max(trigger.last, newest);
}

std::size_t active_backfills(book& with, const std::string& job) {
  return trigger_of(with, job).active.size() - active_beside_backfill(with, job).size();
}

/// So many runs of the backfill may be active together.
std::size_t most_backfills(const trigger_record& trigger, const overlap_rules& rules) {
  return std::min(trigger.backfill_active, rules.most_active);
}

/// Begins runs of a range that is made up for, up to its limit.
void go_on_with_backfill(book& with, const std::string& job, const job_definition& definition) {
  auto& trigger = trigger_of(with, job);
  if (trigger.backfill_from == 0) return;
  const auto when = schedule_of(with, definition);
  const auto days = with.tree().children(with.paths().history(job));
  auto active = active_backfills(with, job);
  std::size_t spent = 0;
  while (trigger.backfill_from != 0 && active < most_backfills(trigger, definition.overlap) &&
         has_room(with, job) && spent < most_looked_at) {
    const auto due = when ? next_after(*when, trigger.backfill_from - 1) : std::nullopt;
    if (!due || *due > trigger.backfill_until) {
      trigger.backfill_from = trigger.backfill_until = 0;
      return;
    }
    trigger.backfill_from = *due + 1;
    ++spent;
    if (was_run(with, job, *due, days, spent)) continue;
    std::erase(trigger.queued, *due);  // else it would begin again when this run is history
    if (begin_run(with, job, run_of(*due), *due, run_cause::backfill)) ++active;
  }
}

/// Begins the runs that follow runs of other jobs, which are called as those are.
void begin_following(book& with, const std::string& job, const job_definition& definition) {
  auto& trigger = trigger_of(with, job);
  while (!trigger.following.empty()) {
    const auto verdict = admit(definition.overlap, active_beside_backfill(with, job).size());
    if (verdict == admission::wait) return;
    const auto run = trigger.following.front();
    const bool begins = verdict == admission::start && current_run(with, job, run) == nullptr;
    if (begins && !make_room(with, job, definition.overlap)) return;
    trigger.following.erase(trigger.following.begin());
    if (verdict == admission::drop) {
      ++with.seen.dropped;
      continue;
    }
    const run_record* before = nullptr;
    for (const auto& followed : definition.follows)
      if (before == nullptr) before = current_run(with, followed, run);
    const auto due = before != nullptr ? before->due : due_of(run).value_or(with.now());
    begin_run(with, job, run, due, run_cause::upstream);
  }
}

/// Why an event can be no run, for people; empty: it can.
std::string problem_of_event(const std::string& run, const troupe::blob& parameters) {
  if (!is_run(run))
    return "the event's name is invalid; use 1 to 64 of the characters a-z A-Z 0-9 _ -";
  if (parameters.view().size() <= most_parameters) return {};
  return "the event has " + std::to_string(parameters.view().size()) + " bytes; at most " +
         std::to_string(most_parameters) + " are allowed as parameters, so send less data";
}

/// Begins the runs that nodes below events/<job> stand for, and takes the nodes away.
void begin_by_events(book& with, const std::string& job, const job_definition& definition) {
  const auto folder = with.paths().events(job);
  const auto present = with.tree().node(folder);
  if (!present || present->stat.num_children == 0) return;
  for (const auto& key : with.tree().children(folder)) {
    const auto verdict = admit(definition.overlap, active_beside_backfill(with, job).size());
    if (verdict == admission::wait) return;
    const auto path = folder + "/" + key;
    const auto facts = with.tree().node(path);
    if (!facts) continue;
    const auto run = run_of_key(key);
    auto problem = problem_of_event(run, facts->data);
    const bool dropped = verdict == admission::drop || !problem.empty();
    const bool begins = !dropped && current_run(with, job, run) == nullptr;
    if (begins && !make_room(with, job, definition.overlap)) return;
    must(with.tree().remove(path, troupe::any_version), "remove", path);
    if (dropped) {
      note_dropped_announcement(with, job, facts->data.view());
      ++with.seen.dropped;
      if (!problem.empty())
        with.seen.notices.push_back({"scheduler_event_refused", job, run, "", std::move(problem)});
      continue;
    }
    const auto created = with.tree().elapsed_at(facts->stat.czxid, {facts->stat.ctime_ms});
    begin_run(with, job, run, created.ms + with.clock_offset(), run_cause::event,
              facts->data.view());
  }
}

/// Drops the instants that have waited for longer than they may begin late. All at once, because
/// only some series of them are remembered.
void drop_late(book& with, const std::string& job, const job_definition& definition) {
  const auto deadline = definition.misfire.start_deadline;
  if (deadline == 0) return;
  const auto oldest = with.now() - deadline - definition.spread;
  auto& queued = trigger_of(with, job).queued;
  const auto in_time =
      std::find_if(queued.begin(), queued.end(), [&](instant due) { return due >= oldest; });
  if (in_time == queued.begin()) return;
  with.seen.dropped += static_cast<std::size_t>(in_time - queued.begin());
  note_dropped(with, job, {queued.front(), *(in_time - 1), 0, drop_reason::too_late, "", true});
  queued.erase(queued.begin(), in_time);
}

void begin_waiting(book& with, const std::string& job, const job_definition& definition) {
  auto& trigger = trigger_of(with, job);
  const auto may_begin = [&] {
    return may_dequeue(definition.overlap, active_beside_backfill(with, job).size());
  };
  if (may_begin()) drop_late(with, job, definition);
  while (!trigger.queued.empty() && may_begin() && has_room(with, job)) {
    const auto due = trigger.queued.front();
    trigger.queued.erase(trigger.queued.begin());
    begin_run(with, job, run_of(due), due, run_cause::trigger);
  }
  begin_following(with, job, definition);
  begin_by_events(with, job, definition);
  go_on_with_backfill(with, job, definition);
}

/// Whether something could begin now, for which there was no room before.
bool waits(book& with, const std::string& job, const job_definition& definition) {
  const auto& trigger = trigger_of(with, job);
  const auto active = active_beside_backfill(with, job).size();
  if (!trigger.queued.empty() && may_dequeue(definition.overlap, active)) return true;
  const auto backfills = trigger.active.size() - active;
  if (trigger.backfill_from != 0 && backfills < most_backfills(trigger, definition.overlap)) {
    return true;
  }
  if (admit(definition.overlap, active) == admission::wait) return false;
  if (!trigger.following.empty()) return true;
  const auto events = with.tree().node(with.paths().events(job));
  return events && events->stat.num_children > 0;
}

}  // namespace

std::optional<schedule> schedule_of(book& with, const job_definition& job) {
  if (job.schedule.empty()) return std::nullopt;
  const auto* zone = with.common().zones(job.zone);
  if (zone == nullptr) {
    refuse(error_code::bad_arguments,
           "job \"" + job.name + "\": \"" + job.zone +
               "\" is not in the leader's time zone database; install that zone (package tzdata) "
               "on every server, or change the job's timezone");
  }
  auto when = parse_schedule(job.schedule, *zone, job.repeat_dst);
  if (!when) {
    refuse(error_code::bad_arguments, "job \"" + job.name + "\": " + when.error().message);
  }
  when->skipped = {*zone, job.skip_dates};
  return std::move(*when);
}

std::vector<std::string> active_beside_backfill(book& with, const std::string& job) {
  auto runs = trigger_of(with, job).active;
  std::erase_if(runs, [&](const std::string& run) {
    if (with.aside().has_run(with.paths(), job, run)) return false;
    const auto* record = with.run(job, run);
    return record != nullptr && record->cause == run_cause::backfill;
  });
  return runs;
}

bool all_are_paused(book& with) {
  const std::string all{all_tasks};
  if (with.aside().has(with.paths().pool(all))) return false;
  const auto* pool = with.pool(all);
  return pool != nullptr && pool->paused;
}

void arm_trigger(book& with, const std::string& job) {
  auto& trigger = trigger_of(with, job);
  // The schedule begins now, so earlier steps do not affect it.
  if (trigger.last == with.now()) trigger.gaps.clock_offset = with.clock_offset();
  const auto* record = with.job(job);
  if (record->paused || record->deleted) {
    return arm(with, timer_of(job), 0, trigger.timer);
  }
  const auto& definition = newest_definition(with, job);
  const auto when = schedule_of(with, definition);
  const auto next = when ? next_after(*when, trigger.last) : std::nullopt;
  trigger.next = next.value_or(0);
  auto at = next ? *next + jitter(job, *next, definition.spread) : 0;
  if (waits(with, job, definition)) at = with.now();
  if (at != 0 && is_full(with, job)) at = std::max(at, with.now() + look_again);
  if (at != 0 && all_are_paused(with)) at = std::max(at, with.now() + look_at_paused);
  arm(with, timer_of(job), at == 0 ? 0 : at - with.clock_offset(), trigger.timer);
}

bool is_off_schedule(book& with, const std::string& job) {
  const auto* trigger = with.trigger(job);
  if (trigger == nullptr) return false;
  if (trigger->last > with.now() || trigger->gaps.clock_offset != with.clock_offset()) return true;
  if (trigger->next == 0 || trigger->timer.empty()) return false;
  const auto at = trigger->next + jitter(job, trigger->next, newest_definition(with, job).spread);
  return is_armed_after(trigger->timer, at - with.clock_offset());
}

void fire(book& with, const std::string& job) {
  const auto* record = with.job(job);
  if (record == nullptr || record->revision == 0) return;
  const auto step = follow_steps(with, job);
  const bool is_on = !record->paused && !record->deleted;
  if (is_on && !all_are_paused(with)) {
    const auto& definition = newest_definition(with, job);
    begin_due(with, job, definition, step);
    begin_waiting(with, job, definition);
  } else if (auto& trigger = trigger_of(with, job);
             is_on && trigger.next != 0 && trigger.next <= with.now()) {
    // The mount may be resumed before the timer rings again, so later fire times are not missed.
    trigger.gaps.missed_until = with.now();
  }
  arm_trigger(with, job);
  settle(with);
}

void end_pause(book& with, const std::string& job) {
  trigger_of(with, job).gaps.missed_until = with.now();
}

instant sla_start(book& with, const std::string& job, const run_record& run) {
  // A backfill stands for fire times that were over long ago.
  if (run.cause == run_cause::backfill) return run.begun;
  const auto* trigger = with.trigger(job);
  if (trigger == nullptr) return run.due;
  const auto& gaps = trigger->gaps;
  if (run.due >= gaps.stepped_at || run.begun < gaps.stepped_at) return run.due;
  return std::min(run.due + gaps.step, gaps.stepped_at);
}

std::vector<instant> backfill_times(book& with, const std::string& job, instant from, instant until,
                                    std::size_t limit) {
  const auto when = schedule_of(with, newest_definition(with, job));
  if (!when || from <= 0) return {};
  return oldest_within(*when, from - 1, std::min(until, with.now()), limit);
}

void backfill(book& with, const std::string& job, instant from, instant until,
              std::uint32_t at_a_time) {
  const auto& definition = newest_definition(with, job);
  auto& trigger = trigger_of(with, job);
  if (definition.schedule.empty() || from <= 0 || until < from || from > with.now() ||
      at_a_time == 0) {
    refuse(error_code::bad_arguments,
           definition.schedule.empty()
               ? "job \"" + job +
                   "\" has no schedule, so it has no fire times to backfill; use `troupe tasks run`"
           : at_a_time == 0
               ? "a backfill needs at least one run at a time; set --at-a-time to 1 or more"
               : "a backfill's range must start after 1970-01-01T00:00Z, in the past, and not "
                 "after its end");
  }
  if (trigger.backfill_from != 0) {
    refuse(error_code::node_exists,
           "a backfill of job \"" + job +
               "\" is in progress; wait for its end, or use `troupe tasks stop-backfill`");
  }
  trigger.backfill_from = from;
  trigger.backfill_until = std::min(until, with.now());  // what is not due yet comes by itself
  trigger.backfill_active = at_a_time;
  arm_trigger(with, job);
}

void stop_backfill(book& with, const std::string& job) {
  auto& trigger = trigger_of(with, job);
  if (trigger.backfill_from == 0) {
    refuse(error_code::no_node,
           "job \"" + job + "\" has no backfill runs left to start, so there is nothing to stop");
  }
  trigger.backfill_from = trigger.backfill_until = 0;
}

void run_ended(book& with, const std::string& job, const std::string& run) {
  auto& trigger = trigger_of(with, job);
  std::erase(trigger.active, run);
  const auto* record = with.job(job);
  if (!record->paused && !record->deleted && waits(with, job, newest_definition(with, job))) {
    arm(with, timer_of(job), with.elapsed(), trigger.timer);
  }
  tell_followers(with, job, run);
}

}  // namespace scheduler
