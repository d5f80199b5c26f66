#include "decisions/runs/backlog_runs.hpp"

#include <algorithm>
#include <utility>
#include <variant>

#include <troupe/base/check.hpp>
#include <troupe/base/text.hpp>

#include "decisions/archive/eviction.hpp"
#include "decisions/nodes/active_runs.hpp"
#include "decisions/nodes/backlog_cutoffs.hpp"
#include "decisions/nodes/backlog_store.hpp"
#include "decisions/nodes/held_runs.hpp"
#include "decisions/nodes/job_state.hpp"
#include "decisions/nodes/ready_index.hpp"
#include "decisions/nodes/stored_offers.hpp"
#include "decisions/nodes/tenant_counts.hpp"
#include "decisions/runs/admitting.hpp"
#include "decisions/runs/backlog_deletion.hpp"
#include "decisions/runs/bulk.hpp"
#include "decisions/runs/deferring.hpp"
#include "decisions/runs/rerun_failed.hpp"
#include "decisions/runs/start_times.hpp"
#include "decisions/tasks/life.hpp"

namespace scheduler {
namespace {

/// How often a backlog checks for room, and for the end of a pause of all jobs.
constexpr duration backlog_poll_period = 1'000;

bool may_leave_in_decision(book& with, const std::string& job) {
  return with.budget.allows(work_kind::backlog_start) &&
         with.budget.bytes() < work_budget::max_bytes / 2 &&
         with.budget.allows(work_kind::run_task, tasks_at_first(newest_definition(with, job)));
}

/// Postponed runs count, because any number of them could otherwise be created in the reserve.
bool may_create_in_reserve(const trigger_record& trigger) {
  return trigger.active_count() - trigger.deferred < max_runs_without_room;
}

/// Repairs may not, because they free no room.
bool may_use_reserve(book& with, const std::string& job) {
  const auto& trigger = trigger_of(with, job);
  if (trigger.backlog.due_lanes > 0) return trigger.placed_count() < max_runs_without_room;
  return trigger.backlog.in_line > 0 && may_create_in_reserve(trigger);
}

/// The elapsed time at which the next scheduled or postponed run joins the line.
std::optional<instant> next_due_time(book& with, const std::string& job) {
  const auto lane = next_lane_due(with, job);
  const auto start = next_start_time(with, job);
  if (!start) return lane;
  return std::min(start->at, lane.value_or(start->at));
}

instant due_at_start(const book& with, const backlog_run& run) {
  return std::min(date_of(with, run), with.now());
}

/// The run has been removed from the backlog.
void create_from_backlog(book& with, const std::string& job, const backlog_run& run, instant due,
                         const admission_request& request) {
  with.budget.spend(work_kind::backlog_start);
  const auto verdict = offer_run(with, job, {request, run.run, due, run.inputs});
  TROUPE_CHECK(verdict == admission::start, "a run that has left the backlog starts");
}

/// The run has been taken from the backlog.
void start_taken_run(book& with, const std::string& job, run_in_line taken) {
  if (const auto* run = std::get_if<backlog_run>(&taken))
    create_from_backlog(with, job, *run, due_at_start(with, *run), {run_source::backlog_run});
  else if (!put_back_if_unfit(with, job, std::get<postponed_run>(taken)))
    continue_postponed(with, job, std::get<postponed_run>(std::move(taken)));
  trigger_of(with, job).backlog.repaired_last = false;
}

bool is_backlog_stopped(book& with, const std::string& job) {
  const auto& record = *with.job(job);
  return record.paused || record.deleted || all_are_paused(with) ||
         trigger_of(with, job).backlog.is_being_held();
}

/// The places that `max_active` and `overlap` have for runs of the backlog.
std::size_t places_by_admission(book& with, const std::string& job) {
  const auto line = line_of_job(with, job);
  if (admit(line.rules, line.load, {run_source::backlog_run}).verdict == admission::hold) return 0;
  if (line.rules.policy != overlap_policy::allow) return 1;
  return line.rules.most_active - line.load.counted();
}

/// The kind of work that leaves the backlog next without a slot.
enum class slotless_step : std::uint8_t { none, repair, next_in_turn, oldest_due };

slotless_step step_without_room(book& with, const std::string& job) {
  if (!may_use_reserve(with, job)) return slotless_step::none;
  if (!may_create_in_reserve(trigger_of(with, job))) return slotless_step::oldest_due;
  return backlog_lanes{with, job}.all_heads().empty() ? slotless_step::none
                                                      : slotless_step::next_in_turn;
}

/// Whether the runs in line would begin with a task in a paused pool.
bool is_line_in_paused_pool(book& with, const std::string& job) {
  const auto& known = with.definition(job, with.job(job)->revision);
  if (!known.first_task) return false;
  const auto& name = known.job.tasks[*known.first_task].needs.pool;
  if (name.empty() || with.aside().has(with.paths().pool(name))) return false;
  const auto* pool = with.pool(name);
  return pool != nullptr && pool->paused;
}

/// Beside a line, repairs get half of the free slots, and a contested place every second time. A
/// line that no worker can take, or whose pool is paused, contests no place.
bool is_repair_next(book& with, const std::string& job, std::size_t free_slots, bool is_contested) {
  if (!has_repairs_in_line(with, job)) return false;
  const bool has_line = !backlog_lanes{with, job}.all_heads().empty();
  if (has_line && is_contested && trigger_of(with, job).backlog.repaired_last &&
      !are_offers_unmatched(with, job) && !is_line_in_paused_pool(with, job))
    return false;
  const auto unfit = unfit_work_of(with, job);
  const auto share = std::max<std::size_t>(free_slots / (has_line ? 2 : 1), 1);
  return !has_ready_tasks(with, job, share + (unfit.is_at_limit ? 0 : unfit.tasks));
}

/// A postponed run waits for a slot of its lane's class if it has that demand. But while no worker
/// can take it, it would hide the runs behind it that continue with another task.
bool continues_without_slot(book& with, const run_name& name) {
  if (!fits_its_lane(with, name)) return true;
  return newest_definition(with, name.job).tasks.size() > 1 &&
         is_unfit(with, name, unfit_work_of(with, name.job));
}

slotless_step next_slotless_step(book& with, const std::string& job, std::size_t free_slots) {
  const auto places = has_backlog_line(with, job) ? places_by_admission(with, job) : 0;
  if (places == 0) return slotless_step::none;
  if (!has_room_to_leave(with, job)) return step_without_room(with, job);
  const bool needs_slot = with.definition(job, with.job(job)->revision).first_task.has_value();
  if (is_repair_next(with, job, free_slots, places == 1 || !needs_slot))
    return slotless_step::repair;
  if (!needs_slot) {
    return backlog_lanes{with, job}.all_heads().empty() ? slotless_step::none
                                                        : slotless_step::next_in_turn;
  }
  const auto due = oldest_due_run(with, job);
  if (!due || room_of_tenant(with, job, due->tenant) == 0) return slotless_step::none;
  return continues_without_slot(with, {job, due->run}) ? slotless_step::oldest_due
                                                       : slotless_step::none;
}

void continue_oldest_due(book& with, const std::string& job) {
  const auto deletion = trigger_of(with, job).deletion;  // The take may end a cut-off.
  run_in_line taken{take_oldest_due(with, job)};
  if (discard_if_cut_off(with, job, deletion, taken))
    with.budget.spend(work_kind::backlog_start);
  else
    start_taken_run(with, job, std::move(taken));
}

void create_out_of_turn(book& with, const std::string& job, const backlog_run& run, instant due) {
  if (with.job(job)->deleted) {
    refuse(troupe::error_code::no_node,
           troupe::formatted("job \"{}\" is being deleted, together with the runs in its backlog",
                             job));
  }
  remove_from_backlog(with, job, run);
  evict_for_run(with, job, bytes_for_run(with, job) + run.inputs.parameters.size());
  create_from_backlog(with, job, run, due, {run_source::backlog_run, true});
}

/// A future start time stays in `due`, so that no repair starts the run early.
void create_as_cancelled(book& with, const std::string& job, const backlog_run& run) {
  const bool is_booked = run.state != backlog_state::in_line;
  create_out_of_turn(with, job, run, is_booked ? date_of(with, run) : due_at_start(with, run));
  cancel_run(with, job, run.run, reason::cancel_requested);
}

std::optional<backlog_run> find_after_due_runs(book& with, const std::string& job,
                                               const std::string& run) {
  if (!find_in_backlog(with, job, run)) return std::nullopt;
  admit_due_runs(with, job);
  with.events.freed_jobs.push_back(job);
  return find_in_backlog(with, job, run);
}

/// Ends the operator's decision if no held run is left. Returns false if the next run does not fit
/// this transaction.
bool apply_to_next_started(book& with, const std::string& job, held_decision& decided) {
  const auto runs = first_marked_runs(with, job, 1);
  if (runs.empty()) {
    if (!decided.dismisses) end_hold(with, job);
    decided = {};
  } else if (!decided.dismisses) {
    if (!with.budget.allows(work_kind::search) || !with.budget.may_write()) return false;
    if (!release_started_run(with, job, runs.front())) refuse_unreadable(with.paths().trigger(job));
  } else {
    if (!may_leave_in_decision(with, job)) return false;
    with.budget.spend(work_kind::backlog_start);
    if (!remove_hold_mark(with, job, runs.front())) refuse_unreadable(with.paths().trigger(job));
    if (readable_run(with, job, runs.front()) != nullptr)
      cancel_run(with, job, runs.front(), reason::cancel_requested);
  }
  return true;
}

/// The same for the postponed runs, which come first. A range of dates covers no started run.
bool apply_to_next_postponed(book& with, const std::string& job, held_decision& decided) {
  const auto run = first_held_postponed(with, job, decided.from);
  if (!run && decided.until == held_decision::end_of_time)
    return apply_to_next_started(with, job, decided);
  if (!run || held_date(run->place) > decided.until)
    decided = {};
  else if (!decided.dismisses)
    release_postponed(with, job, *run);
  else if (may_leave_in_decision(with, job))
    dismiss_postponed(with, job, *run);
  else
    return false;
  return true;
}

}  // namespace

bool has_room_to_leave(book& with, const std::string& job) {
  const auto path = with.paths().job(job);
  return !with.tree().is_quota_full(path) && run_fits_tree(with, job) &&
         with.tree().has_room(path, bytes_for_run(with, job));
}

bool has_backlog_line(book& with, const std::string& job) {
  return trigger_of(with, job).backlog.has_line() || has_repairs_in_line(with, job);
}

bool may_pass_unfit_work(book& with, const std::string& job) {
  if (is_rerunning_failed(with, job)) return true;
  const auto* trigger = with.aside().has(with.paths().trigger(job)) ? nullptr : with.trigger(job);
  return trigger != nullptr && trigger->backlog.due_lanes > 0;
}

std::size_t free_places(book& with, const std::string& job) {
  if (!trigger_of(with, job).backlog.has_line() || is_backlog_stopped(with, job)) return 0;
  const auto places = places_by_admission(with, job);
  if (places == 0) return 0;
  evict_for_run(with, job, bytes_for_run(with, job));
  return has_room_to_leave(with, job) ? places : 0;
}

bool start_from_lane(book& with, const std::string& job, const lane_run& next) {
  if (!may_leave_in_decision(with, job) || free_places(with, job) == 0) return false;
  if (next.is_postponed && unfit_work_of(with, job).needs_verdict &&
      !fits_its_lane(with, {job, next.run}))
    return false;
  start_taken_run(with, job, take_from_lane(with, job, next));
  with.events.backlog_jobs.insert(job);
  return true;
}

bool release_from_backlog(book& with, const std::string& job, std::size_t free_slots,
                          reserve_use reserve) {
  if (is_backlog_stopped(with, job)) return false;
  while (has_backlog_line(with, job) && places_by_admission(with, job) > 0) {
    evict_for_run(with, job, bytes_for_run(with, job));
    const bool has_room = has_room_to_leave(with, job);
    if (!has_room && reserve == reserve_use::forbidden) return false;
    const auto step = next_slotless_step(with, job, free_slots);
    if (step == slotless_step::none) return has_room;
    if (!may_leave_in_decision(with, job)) return false;
    // A burst would otherwise take all places before a batch finds that no worker fits it.
    if (has_room && step != slotless_step::next_in_turn && unfit_work_of(with, job).needs_verdict)
      return false;
    if (step == slotless_step::repair) {
      with.budget.spend(work_kind::backlog_start);
      if (!repair_next_in_line(with, job)) return false;
      trigger_of(with, job).backlog.repaired_last = true;
    } else if (step == slotless_step::oldest_due) {
      continue_oldest_due(with, job);
    } else {
      const auto next = backlog_lanes{with, job}.choose_without_slot();
      start_taken_run(with, job, take_from_lane(with, job, next.value()));
    }
  }
  return true;
}

bool start_from_backlog_now(book& with, const std::string& job, const std::string& run) {
  const auto found = find_after_due_runs(with, job, run);
  if (!found) return false;
  create_out_of_turn(with, job, *found, due_at_start(with, *found));
  return true;
}

bool leave_line_early(book& with, const std::string& job, const run_in_line& run) {
  if (with.job(job)->paused || all_are_paused(with) || !may_leave_in_decision(with, job) ||
      trigger_of(with, job).backlog.is_being_held())
    return false;
  if (const auto* postponed = std::get_if<postponed_run>(&run)) {
    if (postponed->place.until > with.elapsed()) return false;
    continue_postponed(with, job, *postponed);
    with.events.backlog_jobs.insert(job);  // The next run of its lane may need the timer.
    return true;
  }
  const auto& waiting = std::get<backlog_run>(run);
  if (waiting.state != backlog_state::in_line) return false;
  evict_for_run(with, job, bytes_for_run(with, job) + waiting.inputs.parameters.size());
  if (!has_room_to_leave(with, job) && !may_create_in_reserve(trigger_of(with, job))) return false;
  create_out_of_turn(with, job, waiting, due_at_start(with, waiting));
  return true;
}

bool cancel_in_backlog(book& with, const std::string& job, const std::string& run) {
  const auto found = find_after_due_runs(with, job, run);
  if (!found) return false;
  create_as_cancelled(with, job, *found);
  return true;
}

bool release_started_run(book& with, const std::string& job, const std::string& run) {
  constexpr std::size_t max_tasks = 250, accesses_per_task = 10;
  if (!remove_hold_mark(with, job, run)) return false;
  if (readable_run(with, job, run) == nullptr) return true;
  for (const auto& child : with.task_names(job, run, {}, max_tasks)) {
    if (!with.budget.may_write()) break;
    const task_name name{job, run, child};
    auto* const task = with.task(name);
    with.budget.spend(work_kind::search, accesses_per_task);
    if (task == nullptr || !is_outside(*task)) continue;
    with.budget.add_bytes(task->item.size() + task->attempts.size() * most_words);
    task->place = add_ready(with, name, *task);
    rearm(with, name, *task);
  }
  return true;
}

void continue_held_now(book& with, const std::string& job, const std::string& run) {
  release_started_run(with, job, run);
  const auto* record = with.run(job, run);
  if (record == nullptr || !is_held_by_restore(record->postponed)) return;
  continue_postponed(with, job, {run, record->tenant, record->postponed});
}

void dismiss_postponed(book& with, const std::string& job, const postponed_run& run) {
  const auto* record = readable_run(with, job, run.run);
  // The clean-up of a deleted run finds that run through its entry.
  if (record != nullptr && is_cut_off(with, job, *record))
    return remove_if_cut_off(with, job, run.run);
  remove_postponed(with, job, run);
  if (record == nullptr || !is_held_by_restore(record->postponed)) return;
  with.budget.spend(work_kind::backlog_start);
  cancel_run(with, job, run.run, reason::cancel_requested);
}

void apply_held_decision(book& with, const std::string& job) {
  auto& backlog = trigger_of(with, job).backlog;
  if (backlog.is_being_held()) return;
  auto& decided = backlog.decided;
  for (; decided.until != 0 && may_move_in_backlog(with);
       with.budget.spend(work_kind::backlog_move)) {
    auto run = first_held_run(with, job, decided.from, decided.from_sequence);
    if (decided.keeps_line && (!run || backlog.held <= backlog.held_in_line)) {
      decided = {};
    } else if (!run || run->time > decided.until) {
      if (!apply_to_next_postponed(with, job, decided)) return;
    } else if (decided.keeps_line && run->was_in_line) {
      decided.from = run->time;
      decided.from_sequence = run->sequence + 1;
      with.budget.add_bytes(run->inputs.parameters.size());
    } else if (is_cut_off(with, job, *run)) {
      remove_from_backlog(with, job, *run);
    } else if (!decided.dismisses) {
      release_unstarted(with, job, std::move(*run));
    } else if (may_leave_in_decision(with, job)) {
      create_as_cancelled(with, job, *run);
    } else {
      return;
    }
  }
}

instant backlog_alarm(book& with, const std::string& job, bool is_settled) {
  const auto& backlog = trigger_of(with, job).backlog;
  if (with.job(job)->deleted) return 0;
  // The timers of the next 100 ms share a bucket. Work that this decision has no budget for goes
  // into the previous one, which is due.
  const auto at_once = with.elapsed() - 99;
  if (backlog.is_being_held() || backlog.decided.until != 0 ||
      runs_cut_off(trigger_of(with, job)) > 0 || has_lanes_to_unpark(with, job))
    return at_once;
  const bool has_line = has_backlog_line(with, job);
  if (!has_line && backlog.total() == 0) return 0;
  const auto next = next_due_time(with, job);
  if (next && *next <= with.elapsed()) return at_once;
  const auto or_next = [&](instant at) { return next ? std::min(at, *next) : at; };
  if (is_settled || !has_line || with.job(job)->paused || places_by_admission(with, job) == 0)
    return next.value_or(0);
  if (all_are_paused(with)) return or_next(with.elapsed() + backlog_poll_period);
  if (next_slotless_step(with, job, 0) == slotless_step::none) {
    if (has_room_to_leave(with, job)) return next.value_or(0);  // The runs wait for slots.
    return or_next(with.elapsed() + backlog_poll_period);
  }
  return may_leave_in_decision(with, job) ? with.elapsed() : at_once;
}

}  // namespace scheduler
