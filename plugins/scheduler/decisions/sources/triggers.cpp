#include "decisions/sources/triggers.hpp"

#include <algorithm>
#include <limits>
#include <utility>

#include <troupe/base/text.hpp>

#include "core/cron/firing.hpp"
#include "core/runs/watermark.hpp"
#include "decisions/archive/archive.hpp"
#include "decisions/archive/fire_times.hpp"
#include "decisions/nodes/backlog_store.hpp"
#include "decisions/nodes/followed_runs.hpp"
#include "decisions/nodes/held_runs.hpp"
#include "decisions/nodes/job_state.hpp"
#include "decisions/nodes/timers.hpp"
#include "decisions/nodes/unconfirmed_stops.hpp"
#include "decisions/runs/admitting.hpp"
#include "decisions/runs/backlog_deletion.hpp"
#include "decisions/runs/backlog_holding.hpp"
#include "decisions/runs/backlog_runs.hpp"
#include "decisions/runs/ending.hpp"
#include "decisions/runs/rerun_failed.hpp"
#include "decisions/runs/start_times.hpp"
#include "decisions/sources/pending_events.hpp"
#include "decisions/sources/stepping.hpp"

namespace scheduler {

using troupe::error_code;

namespace {

/// Instants that one call deals with; the trigger is armed again for the rest.
constexpr std::size_t most_instants = 100;
/// At a job that can begin nothing because its runs have to become history first.
constexpr duration look_again = 1'000;

bool was_run(book& with, const std::string& job, instant due) {
  with.budget.spend(work_kind::search);
  return with.run(job, run_of(due)) != nullptr || find_archived(with, job, run_of(due));
}

/// Reports fire times that start no runs, because they may have run without a record.
void note_unrecorded(book& with, const std::string& job, instant first, instant last) {
  with.seen.notices.push_back(
      {"scheduler_instant_dropped", job, run_of(last), "",
       troupe::formatted("the fire times from {} to {} started no runs, because they may have run "
                         "already, and their history was evicted or lost in a restore; `troupe "
                         "tasks backfill --force` starts them",
                         run_of(first), run_of(last))});
}

/// `step` is the clock step that has just been noticed, or 0.
void note_missed(book& with, const std::string& job, const schedule& when, dropped_range missed,
                 duration step) {
  const auto lost_until = std::min(missed.last, lost_interval_end(with));
  if (missed.first <= lost_until) {
    auto lost = missed;
    lost.last = last_within(when, missed.first - 1, lost_until).value_or(missed.first);
    lost.restored = true;
    note_dropped(with, job, std::move(lost));
    if (missed.last == lost_until) return;
    missed.first = next_after(when, lost_until).value_or(missed.last);
  }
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

misfire_rules misfire_rules_of(const job_definition& definition) {
  auto rules = definition.misfire;
  // What the job's own jitter delays is not late.
  rules.tolerance += definition.spread;
  if (rules.start_deadline > 0) rules.start_deadline += definition.spread;
  return rules;
}

bool schedule_is_paused(book& with, const std::string& job) {
  return with.job(job)->paused || all_are_paused(with);
}

/// Holds or drops a paused job's lost fire times now, if its backfill covers some. Otherwise the
/// length of the pause would decide which of them the backfill starts.
void decide_lost_fire_times(book& with, const std::string& job, const job_definition& definition) {
  auto& trigger = trigger_of(with, job);
  const auto lost = undecided_lost_fire_times(with, job);
  if (!lost.newest) return;
  const auto covered =
      next_after(*schedule_of(with, definition), std::max(trigger.backfill_from - 1, trigger.last));
  if (!covered || *covered > std::min(*lost.newest, trigger.backfill_until)) return;
  if (lost.dropped) {
    const auto [first, last] = *lost.dropped;
    note_missed(with, job, *schedule_of(with, definition),
                {first, last, 0, drop_reason::missed, ""}, 0);
  }
  for (const auto due : lost.fire)
    hold_if_lost(with, job, due);
  trigger.last = *lost.newest;
}

/// Begins what is due by the schedule, as far as there is room.
void begin_due(book& with, const std::string& job, const job_definition& definition,
               duration step) {
  const auto when = schedule_of(with, definition);
  if (!when || !may_look_back(with)) return;
  auto& trigger = trigger_of(with, job);
  const auto rules = misfire_rules_of(definition);
  const auto due = due_within(*when, trigger.last, with.now(), rules, most_instants,
                              trigger.gaps.missed_until - definition.spread);
  if (due.dropped) {
    const auto [first, last] = *due.dropped;
    note_missed(with, job, *when, {first, last, 0, reason_of(rules, last, with.now()), ""}, step);
  }
  auto newest = due.newest.value_or(trigger.last);
  for (const auto one : due.fire) {
    const bool later = one + jitter(job, one, definition.spread) > with.now() ||
                       (one != due.fire.front() && !may_look_back(with));
    if (with.run(job, run_of(one)) != nullptr || (!later && was_run(with, job, one))) {
      note_existing_run(with, job, one);
      continue;
    }
    if (!later && one <= evictions_of(with, job).fire_time) {
      note_unrecorded(with, job, one, one);
      continue;
    }
    if (!later && hold_if_lost(with, job, one)) continue;
    run_offer offer{{run_source::fire_time}, run_of(one), one};
    offer.request.is_overrun = !later && is_overrun(with, job, *when, one);
    if (later || offer_run(with, job, offer) == admission::hold) {
      newest = one - 1;  // not yet, and what comes after it has to wait, too
      break;
    }
  }
  trigger.last = std::max(trigger.last, newest);
}

admission_request backfill_request(const trigger_record& trigger) {
  return {run_source::backfill, trigger.backfill.now || trigger.backfill_active > 1};
}

void end_backfill(trigger_record& trigger) {
  trigger.backfill_from = trigger.backfill_until = 0;
  trigger.backfill = {};
}

/// Offers the fire times of a backfill's range that have had no run.
void offer_backfill(book& with, const std::string& job, const job_definition& definition) {
  auto& trigger = trigger_of(with, job);
  if (trigger.backfill_from == 0) return;
  const auto when = schedule_of(with, definition);
  const auto request = backfill_request(trigger);
  // Such a backfill went on in the lost interval, so its remaining fire times may have run.
  const bool predates_restore = trigger.lost_until != with.mount_trigger().lost_until;
  while (may_look_back(with) && !would_hold(with, job, request)) {
    const auto due = when ? next_after(*when, trigger.backfill_from - 1) : std::nullopt;
    if (!due || *due > trigger.backfill_until) return end_backfill(trigger);
    const auto evicted = evictions_of(with, job);
    with.budget.spend(work_kind::search);
    if (!is_listed_as_evicted(evicted, *due) && !was_run(with, job, *due)) {
      const auto unrecorded =
          std::max(watermark_for(evicted, *due), lost_and_dropped_until(with, job, *due));
      if (*due <= unrecorded && !trigger.backfill.force) {
        note_unrecorded(with, job, *due, std::min(unrecorded, trigger.backfill_until));
        trigger.backfill_from = unrecorded + 1;
        continue;
      }
      if (predates_restore && hold_if_lost(with, job, *due)) {
        trigger.backfill_from = *due + 1;
        continue;
      }
      const run_offer offer{request, run_of(*due), *due, {.user = trigger.backfill.user}};
      if (offer_run(with, job, offer) == admission::hold) return;
      std::erase(trigger.queued, *due);  // else it would begin again when this run is history
    }
    std::erase(trigger.held, *due);
    trigger.backfill_from = *due + 1;
  }
}

/// Returns the key behind a hashed name, from the history of one of these jobs.
std::string archived_key(book& with, const std::vector<std::string>& jobs, const std::string& run) {
  if (!run.starts_with("h-")) return {};
  for (const auto& job : jobs)
    if (const auto archived = find_archived(with, job, run)) return archived->summary.key;
  return {};
}

/// Offers the runs that follow runs of other jobs, and have their names.
void offer_followed_runs(book& with, const std::string& job, const job_definition& definition) {
  const auto& pending = trigger_of(with, job).following;
  for (; !pending.empty() && may_look_back(with); pop_followed_run(with, job)) {
    const auto run = pending.front();
    if (is_name_taken(with, job, run)) continue;
    const run_record* before = nullptr;
    for (const auto& followed : definition.follows)
      if (before == nullptr) before = current_run(with, followed, run);
    const auto due = before != nullptr ? before->due : due_of(run).value_or(with.now());
    run_offer offer{{run_source::follows}, run, due};
    offer.inputs.key =
        before != nullptr ? before->key : archived_key(with, definition.follows, run);
    offer.is_lost = is_lost_request(with, job, before != nullptr ? before->ended : due);
    if (offer_run(with, job, offer) == admission::hold) return;
  }
}

/// Whether a source other than the schedule has a request that needs only room.
bool has_admissible_request(book& with, const std::string& job) {
  const auto& trigger = trigger_of(with, job);
  if (trigger.backfill_from != 0 && !would_hold(with, job, backfill_request(trigger))) return true;
  if (!trigger.following.empty() && !would_hold(with, job, {run_source::follows})) return true;
  return can_rerun_failed(with, job) || has_admissible_event(with, job);
}

}  // namespace

bool waits_for_room(book& with, const std::string& job) {
  return has_admissible_request(with, job) && !run_fits_tree(with, job);
}

bool has_prior_request(book& with, const std::string& job) {
  // A request that lacks room must not keep the backlog from freeing some.
  return (can_advance_line(with, job) || has_admissible_request(with, job)) &&
         !is_full(with, job) && run_fits_tree(with, job);
}

void decide_held_runs(book& with, const std::string& job, const held_decision& decision) {
  auto& decided = trigger_of(with, job).backlog.decided;
  if (decided.keeps_line && decision.keeps_line) return;  // It differs only in its progress.
  if (decided.until != 0 && decided != decision) {
    refuse(error_code::node_exists,
           troupe::formatted(
               "held runs of job \"{}\" are being released or dismissed; try again shortly", job));
  }
  decided = decision;
  apply_held_decision(with, job);
  with.events.freed_jobs.push_back(job);
}

void arm_trigger(book& with, const std::string& job) {
  auto& trigger = trigger_of(with, job);
  // The backlog's offers depend on the same changes, and may need the timer too.
  if (trigger.backlog.sequence != 0) with.events.backlog_jobs.insert(job);
  // The schedule begins now, so earlier steps do not affect it.
  if (trigger.last == with.now()) trigger.gaps.clock_offset = with.clock_offset();
  const auto* record = with.job(job);
  if (record->paused || record->deleted) {
    return arm(with, timer_of(job), backlog_alarm(with, job), trigger.timer);
  }
  const auto& definition = newest_definition(with, job);
  const auto when = schedule_of(with, definition);
  const auto next = when ? next_after(*when, trigger.last) : std::nullopt;
  trigger.next = next.value_or(0);
  auto at = next ? *next + jitter(job, *next, definition.spread) : 0;
  if (can_advance_line(with, job)) {
    at = with.now();
  } else if (has_admissible_request(with, job)) {
    at = with.now() + (run_fits_tree(with, job) ? 0 : look_again);
  } else {
    if (trigger.catching_up) note_request(with, job, {run_source::none});
  }
  if (const auto stopped = stopping_until(with, job) + with.clock_offset();
      stopped > with.now() && definition.overlap.policy != overlap_policy::allow) {
    at = at == 0 ? stopped : std::min(at, stopped);
  }
  if (at != 0 && is_full(with, job)) at = std::max(at, with.now() + look_again);
  if (at != 0 && all_are_paused(with)) at = std::max(at, with.now() + look_at_paused);
  if (at != 0) at -= with.clock_offset();
  if (const auto alarm = backlog_alarm(with, job); alarm != 0)
    at = at == 0 ? alarm : std::min(at, alarm);
  arm(with, timer_of(job), at, trigger.timer);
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
  if (!record->deleted) {
    continue_backlog_deletion(with, job);
    continue_backlog_hold(with, job);
    admit_due_runs(with, job);
    apply_held_decision(with, job);
  }
  if (is_on && !all_are_paused(with)) {
    const auto& definition = newest_definition(with, job);
    advance_line(with, job);
    begin_due(with, job, definition, step);
    offer_followed_runs(with, job, definition);
    offer_events(with, job);
    offer_backfill(with, job, definition);
    continue_rerun_failed(with, job);
    // The job has caught up before a run of the backlog takes the turn.
    if (trigger_of(with, job).catching_up && !has_admissible_request(with, job))
      note_request(with, job, {run_source::none});
    if (has_backlog_line(with, job) && !has_prior_request(with, job))
      release_from_backlog(with, job, 0, reserve_use::allowed);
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

void end_restore_wait(book& with, const std::string& job) {
  if (!waits_after_restore(with, job)) {
    refuse(error_code::no_node,
           troupe::formatted("job \"{}\" does not wait for a run that a restore has lost; `troupe "
                             "tasks explain {}` shows its state",
                             job, job));
  }
  auto& trigger = trigger_of(with, job);
  trigger.stopping_until = 0;
  arm(with, timer_of(job), with.elapsed(), trigger.timer);
}

due_instants undecided_lost_fire_times(book& with, const std::string& job) {
  const auto* trigger = with.trigger(job);
  const auto end = lost_interval_end(with);
  if (trigger == nullptr || trigger->last >= end) return {};
  const auto& definition = newest_definition(with, job);
  const auto when = schedule_of(with, definition);
  if (!when) return {};
  const auto missed_until = schedule_is_paused(with, job) ? with.now() : trigger->gaps.missed_until;
  auto due = due_within(*when, trigger->last, with.now(), misfire_rules_of(definition),
                        most_instants, missed_until - definition.spread);
  if (due.newest) due.newest = last_within(*when, trigger->last, std::min(*due.newest, end));
  if (!due.newest) return {};
  std::erase_if(due.fire, [end](instant time) { return time > end; });
  if (due.dropped) due.dropped->second = std::min(due.dropped->second, *due.newest);
  return due;
}

std::vector<instant> backfill_times(book& with, const std::string& job, instant from, instant until,
                                    std::size_t limit) {
  const auto when = schedule_of(with, newest_definition(with, job));
  if (!when || from <= 0) return {};
  return oldest_within(*when, from - 1, std::min(until, with.now()), limit);
}

void backfill(book& with, const std::string& job, instant from, instant until,
              std::uint32_t at_a_time, const backfill_options& options) {
  const auto& definition = newest_definition(with, job);
  auto& trigger = trigger_of(with, job);
  if (!with.job(job)->deleted && count_held_runs(with, job) > 0 && from > 0 && until >= from) {
    refuse_while_holding(with, job);
    // Start times are shown without their milliseconds, so the range includes its last second.
    const auto end = std::min(until, std::numeric_limits<instant>::max() - 999) / 1000 * 1000 + 999;
    if (const auto first = first_held_date(with, job, from); first && *first <= end) {
      decide_held_runs(with, job, {from, end, false});
      if (definition.schedule.empty()) return;
    } else if (definition.schedule.empty()) {
      refuse(error_code::bad_arguments,
             troupe::formatted(
                 "job \"{}\" has no schedule, and its backlog has no held run in this range; "
                 "`troupe tasks release {}` releases all of its held runs",
                 job, job));
    }
  }
  if (definition.schedule.empty() || from <= 0 || until < from || from > with.now() ||
      at_a_time == 0) {
    refuse(error_code::bad_arguments,
           definition.schedule.empty()
               ? troupe::formatted("job \"{}\" has no schedule, so it has no fire times to "
                                   "backfill; use `troupe tasks run`",
                                   job)
           : at_a_time == 0
               ? "a backfill needs at least one run at a time; set --at-a-time to 1 or more"
               : "a backfill's range must start after 1970-01-01T00:00Z, in the past, and not "
                 "after its end");
  }
  const auto limit = std::min<std::size_t>(definition.overlap.most_active, max_listed_runs);
  if (at_a_time > limit && with.tree().has_level(troupe::feature_level::v0_9)) {
    refuse(error_code::bad_arguments,
           troupe::formatted("a backfill of job \"{}\" can have at most {} runs at a time, because "
                             "of the job's max_active and a limit of {}; lower --at-a-time",
                             job, limit, max_listed_runs));
  }
  if (trigger.backfill_from != 0) {
    refuse(error_code::node_exists,
           troupe::formatted("a backfill of job \"{}\" is in progress; wait for its end, or use "
                             "`troupe tasks stop-backfill`",
                             job));
  }
  // A new backfill starts from the watermark, as `report_backfill` has announced.
  if (const auto old = evictions_of(with, job); old.listed_until != 0)
    store_evictions(with, job, {old.fire_time, old.keyed_end, old.at, old.keys_until});
  trigger.backfill_from = from;
  trigger.backfill_until = std::min(until, with.now());  // what is not due yet comes by itself
  trigger.backfill_active = at_a_time;
  trigger.backfill = options;
  trigger.lost_until = with.mount_trigger().lost_until;
  if (schedule_is_paused(with, job)) decide_lost_fire_times(with, job, definition);
  arm_trigger(with, job);
}

void stop_backfill(book& with, const std::string& job) {
  auto& trigger = trigger_of(with, job);
  if (trigger.backfill_from == 0) {
    refuse(error_code::no_node,
           troupe::formatted(
               "job \"{}\" has no backfill runs left to start, so there is nothing to stop", job));
  }
  end_backfill(trigger);
}

void wake_sources(book& with, const std::string& job) {
  auto& trigger = trigger_of(with, job);
  const auto* record = with.job(job);
  if (!can_advance_line(with, job) && !has_admissible_request(with, job)) {
    if (trigger.catching_up) note_request(with, job, {run_source::none});
  } else if (!record->paused && !record->deleted) {
    arm(with, timer_of(job), with.elapsed(), trigger.timer);
  }
}

}  // namespace scheduler
