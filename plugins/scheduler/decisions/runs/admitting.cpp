#include "decisions/runs/admitting.hpp"

#include <algorithm>
#include <optional>
#include <utility>

#include <troupe/base/check.hpp>
#include <troupe/base/text.hpp>

#include "decisions/archive/archive.hpp"
#include "decisions/archive/backlog_room.hpp"
#include "decisions/archive/eviction.hpp"
#include "decisions/archive/fire_times.hpp"
#include "decisions/nodes/active_runs.hpp"
#include "decisions/nodes/backlog_store.hpp"
#include "decisions/nodes/held_runs.hpp"
#include "decisions/nodes/job_state.hpp"
#include "decisions/nodes/ready_index.hpp"
#include "decisions/nodes/tenant_counts.hpp"
#include "decisions/runs/bulk.hpp"
#include "decisions/tasks/life.hpp"
#include "decisions/tasks/promises.hpp"
#include "decisions/tasks/successors.hpp"

namespace scheduler {
namespace {

/// Returns the kind of the line's first entry, if that may start now.
std::optional<run_source> next_in_line(book& with, const std::string& job, const job_line& line) {
  const auto& queued = trigger_of(with, job).queued;
  if (line.load.waiting == 0 && queued.empty()) return std::nullopt;
  // Under `allow`, waiting runs could keep a queued fire time at `max_active` for ever.
  const bool is_run_first = line.load.waiting > 0 &&
                            (queued.empty() || line.rules.policy == overlap_policy::allow ||
                             turn_time(with, *with.run(job, line.first_waiting)) < queued.front());
  const auto source = is_run_first ? run_source::waiting_run : run_source::queued_time;
  if (admit(line.rules, line.load, {source}).verdict != admission::start) return std::nullopt;
  return source;
}

/// `max_bytes` applies from the decision's second run on.
bool fits_decision(const book& with, std::size_t tasks,
                   std::size_t max_bytes = work_budget::max_bytes) {
  const auto& budget = with.budget;
  return budget.may_write() && budget.allows(work_kind::run_task, tasks) &&
         (budget.spent(work_kind::run_task) == 0 || budget.bytes() < max_bytes);
}

enum class run_room : std::uint8_t { fits, later, none };

run_room room_for_run(book& with, const std::string& job) {
  if (!fits_decision(with, tasks_at_first(newest_definition(with, job)))) return run_room::later;
  const bool evicts_more = evict_for_run(with, job, bytes_for_run(with, job));
  if (is_full(with, job)) return run_room::later;
  if (run_fits_tree(with, job)) return run_room::fits;
  return evicts_more || with.budget.spent(work_kind::run_task) > 0 ? run_room::later
                                                                   : run_room::none;
}

bool is_spared(const run_record& run) {
  return run.repaired != 0 || run.handles_failure || run.cause == run_cause::backfill ||
         run.is_postponed() || (run.waiting && run.cause == run_cause::request);
}

/// Cancels those of `runs` that `replace` does not spare. Returns false if that needs more
/// decisions.
bool replace_among(book& with, const std::string& job, const std::vector<std::string>& runs) {
  return std::ranges::all_of(runs, [&](const std::string& name) {
    const auto* run = readable_run(with, job, name);
    if (run == nullptr || run->withdrawn || is_spared(*run) || is_being_deleted(with, job, name))
      return true;
    // The bytes that a cancellation writes are not known in advance.
    if (!fits_decision(with, run->tasks, work_budget::max_bytes / 8)) return false;
    ++trigger_of(with, job).incidents.replaced_runs;
    cancel_run(with, job, name, reason::run_replaced);
    return !is_stopping(with, job, name);
  });
}

/// The same for all active runs of the job, of which one decision reads about a page.
bool replace_runs(book& with, const std::string& job) {
  constexpr std::size_t page_runs = 500;
  constexpr duration cursor_life = 10'000;  // The request may have been dropped meanwhile.
  auto& hints = with.common().retention->of(job);
  if (hints.replaced_until_expires <= with.elapsed()) hints.replaced_until.clear();
  const auto& trigger = trigger_of(with, job);
  if (trigger.active_count() <= page_runs) {
    hints.replaced_until.clear();
    return replace_among(with, job, active_runs(with, job));
  }
  const auto replaced_before = trigger.incidents.replaced_runs;
  hints.replaced_until_expires = with.elapsed() + cursor_life;
  for (auto after = hints.replaced_until; may_look_back(with);) {
    const auto page = active_runs_after(with, job, after, page_runs);
    auto names = page;
    std::ranges::transform(page, names.begin(), run_at_cursor);
    if (!replace_among(with, job, names)) return false;
    if (page.size() < page_runs) {
      hints.replaced_until.clear();
      return true;
    }
    after = page.back();
    // A rollback would bring back the runs that this decision has cancelled.
    if (trigger.incidents.replaced_runs == replaced_before) hints.replaced_until = after;
  }
  return false;
}

run_cause cause_of(run_source source) {
  TROUPE_CHECK(source != run_source::repair && source != run_source::waiting_run,
               "an existing run is offered as a new one");
  if (source == run_source::manual || source == run_source::backlog_run) return run_cause::request;
  if (source == run_source::backfill) return run_cause::backfill;
  if (source == run_source::follows) return run_cause::upstream;
  const bool is_event = source == run_source::event || source == run_source::failure;
  return is_event ? run_cause::event : run_cause::trigger;
}

void create_tasks(book& with, const std::string& job, const run_offer& offer,
                  const job_definition& definition) {
  const auto& run = offer.run;
  for (std::uint32_t i = 0; i < definition.tasks.size(); ++i) {
    const auto& defined = definition.tasks[i];
    auto& task = with.add_task({job, run, defined.name}, {});
    task.definition = i;
    task.priority = offer.inputs.priority == no_priority ? defined.priority : offer.inputs.priority;
    task.fence = trigger_of(with, job).fence;
    task.upstream.total = static_cast<std::uint32_t>(defined.upstream.size());
    if (defined.shards > 0) make_shards(with, {job, run, defined.name}, task);
  }
  for (const auto& defined : definition.tasks) {
    const task_name name{job, run, defined.name};
    if (defined.upstream.empty()) reconsider(with, name, *with.task(name));
  }
}

/// A name of the form `k-KEY` has the key already.
std::string stored_key_of(const run_offer& offer) {
  return offer.run.starts_with("k-") ? std::string{} : offer.inputs.key;
}

void store_inputs(book& with, const std::string& job, const run_offer& offer, run_record& run) {
  const auto& inputs = offer.inputs;
  run.key = stored_key_of(offer);
  run.started_by = inputs.user;
  run.tenant = inputs.tenant;
  run.start_id = inputs.start_id;
  run.priority = inputs.priority;
  run.placement = inputs.placement;
  if (const auto patience = inputs.placement.patience; patience > 0)
    run.patient_until = offer.due - with.clock_offset() + patience;
  const auto& parameters =
      inputs.takes_job_parameters() ? newest_definition(with, job).parameters : inputs.parameters;
  if (parameters.empty()) return;
  with.set_parameters(job, offer.run, parameters);
  with.budget.add_bytes(parameters.size());
}

void create_run(book& with, const std::string& job, const run_offer& offer, bool waits) {
  vacate_key(with, job, offer.run);
  TROUPE_CHECK(with.run(job, offer.run) == nullptr, "a run is created twice");
  const auto& definition = newest_definition(with, job);
  auto& run = with.add_run(job, offer.run, {with.job(job)->revision, offer.due, with.now()});
  run.cause = cause_of(offer.request.source);
  run.tasks = static_cast<std::uint32_t>(definition.tasks.size());
  run.waiting = waits;
  run.overlaps = run.cause == run_cause::backfill && offer.request.now;
  run.handles_failure = offer.request.source == run_source::failure;
  with.budget.spend(work_kind::run_task, tasks_at_first(definition));
  if (offer.request.source != run_source::backlog_run)
    with.seen.lateness.push_back(std::max<duration>(run.begun - offer.due, 0));
  store_inputs(with, job, offer, run);
  add_active_run(with, job, offer.run);
  if (offer.is_lost) add_hold_mark(with, job, offer.run);
  arm_promise(with, job, offer.run, run);
  create_tasks(with, job, offer, definition);
}

/// The priority at which a run waits in the backlog.
std::int32_t rank_of(const job_definition& definition, const run_offer& offer) {
  if (offer.inputs.priority != no_priority) return offer.inputs.priority;
  return std::ranges::max_element(definition.tasks, {}, &task_definition::priority)->priority;
}

void require_room_in_backlog(book& with, const std::string& job, std::size_t run_bytes) {
  const auto& backlog = trigger_of(with, job).backlog;
  const auto refuse_run = [&](const char* reason) {
    refuse_as_full(job,
                   troupe::formatted("{} runs in its backlog, which {}", backlog.total(), reason));
  };
  if (backlog.total() >= with.common().counts.backlog)
    refuse_run("is the limit; try again when some have started, or spread them over several jobs");
  if (backlog.size() == 0) return;
  const auto wanted = reserve_for_run(with, job, run_bytes);
  if (wanted == 0) return;
  enforce_budget(with, job, wanted);
  if (reserve_for_run(with, job, run_bytes) == 0) return;
  refuse_run("is all that its room allows; try again when some have started, or raise the job's "
             "quota (see `troupe quota`), max_mount_bytes or tree.max_bytes");
}

void join_backlog(book& with, const std::string& job, const run_offer& offer) {
  backlog_run run{offer.run};
  run.state = offer.request.is_scheduled ? backlog_state::scheduled : backlog_state::in_line;
  run.is_date = offer.request.is_scheduled && offer.delay == 0;
  run.time = run.is_date ? offer.start_at : with.elapsed() + offer.delay;
  run.rank = rank_of(newest_definition(with, job), offer);
  run.inputs = offer.inputs;
  run.inputs.key = stored_key_of(offer);
  require_room_in_backlog(with, job, size_in_backlog(run));
  vacate_key(with, job, offer.run);
  add_to_backlog(with, job, std::move(run));
}

/// Ready tasks that are quarantined never start, so they must not hold other runs back.
bool has_quarantined_tasks(book& with, const std::string& job) {
  return std::ranges::any_of(with.aside().scopes(), [&](const std::string& scope) {
    return scope.starts_with(with.paths().runs(job) + "/") ||
           scope.starts_with(with.paths().folder("ready") + "/" + job + ".");
  });
}

void note_overlap(book& with, const std::string& job, const run_offer& offer,
                  const job_line& line) {
  const auto obstacle =
      line.load.executing > 0 ? executing_run(with, job, line) : line.first_waiting;
  dropped_range dropped{offer.due, offer.due, 0, reason_of(line.rules.policy), obstacle};
  if (offer.request.source != run_source::fire_time) dropped.run = offer.run;
  ++with.seen.dropped;
  note_dropped(with, job, std::move(dropped));
}

/// A fire time is missed, so that the schedule goes on. Other requests stay with their sources.
admission miss_for_lack_of_room(book& with, const std::string& job, const run_offer& offer) {
  if (cause_of(offer.request.source) != run_cause::trigger) return admission::hold;
  dropped_range missed{offer.due, offer.due, 0, drop_reason::missed, ""};
  missed.no_room = true;
  ++with.seen.missed;
  ++with.seen.missed_fire_times;
  note_dropped(with, job, std::move(missed));
  return admission::drop;
}

/// Drops the queued fire times that are past the job's `start_deadline`, as one series.
void drop_late_fire_times(book& with, const std::string& job) {
  const auto& definition = newest_definition(with, job);
  if (definition.misfire.start_deadline == 0) return;
  const auto oldest = with.now() - definition.misfire.start_deadline - definition.spread;
  auto& queued = trigger_of(with, job).queued;
  const auto in_time = std::ranges::find_if(queued, [&](instant due) { return due >= oldest; });
  if (in_time == queued.begin()) return;
  with.seen.dropped += static_cast<std::size_t>(in_time - queued.begin());
  note_dropped(with, job, {queued.front(), *(in_time - 1), 0, drop_reason::too_late, "", true});
  queued.erase(queued.begin(), in_time);
}

/// Returns whether the line has become shorter.
bool start_next_in_line(book& with, const std::string& job) {
  const auto line = line_of_job(with, job);
  const auto source = next_in_line(with, job, line);
  if (!source) return false;
  if (*source == run_source::queued_time) {
    auto& queued = trigger_of(with, job).queued;
    const auto run = run_of(queued.front());
    if (with.run(job, run) != nullptr ||
        offer_run(with, job, {{*source}, run, queued.front()}) != admission::hold) {
      queued.erase(queued.begin());
      return true;
    }
    // A waiting run is stored already, and its end may free the room that the fire time lacks.
    if (line.load.waiting == 0 || !is_full(with, job)) return false;
  }
  if (!fits_decision(with, with.run(job, line.first_waiting)->tasks)) return false;
  release_run(with, job, line.first_waiting);
  return true;
}

/// The only function that changes a job's `catching_up`.
admission apply_admission(book& with, const std::string& job, const job_line& line,
                          const admission_request& request) {
  const auto result = admit(line.rules, line.load, request);
  trigger_of(with, job).catching_up = result.catching_up;
  return result.verdict;
}

admission offer_in_line(book& with, const std::string& job, const run_offer& offer, job_line line) {
  const auto verdict = admit(line.rules, line.load, offer.request).verdict;
  if (verdict != admission::start && verdict != admission::wait && verdict != admission::replace) {
    apply_admission(with, job, line, offer.request);
    if (verdict == admission::drop) note_overlap(with, job, offer, line);
    if (verdict == admission::enqueue) trigger_of(with, job).queued.push_back(offer.due);
    if (verdict == admission::backlog) join_backlog(with, job, offer);
    return verdict;
  }
  // An overrun ends the catching up even if this run has to wait for room.
  if (offer.request.is_overrun) apply_admission(with, job, line, offer.request);
  // The tree itself refuses a call for which it has no room, and the backlog has its own rule.
  const auto room = cause_of(offer.request.source) == run_cause::request ? run_room::fits
                                                                         : room_for_run(with, job);
  if (room == run_room::later) return admission::hold;
  if (room == run_room::none) return miss_for_lack_of_room(with, job, offer);
  auto request = offer.request;
  if (verdict == admission::replace) {
    if (!replace_runs(with, job) || room_for_run(with, job) != run_room::fits)
      return admission::hold;
    request.has_replaced = true;
    line = line_of_job(with, job);
  }
  const auto applied = apply_admission(with, job, line, request);
  create_run(with, job, offer, applied == admission::wait);
  return applied;
}

}  // namespace

admission offer_run(book& with, const std::string& job, const run_offer& offer) {
  return offer_in_line(with, job, offer, line_of_job(with, job));
}

admission manual_offers::offer(book& with, const std::string& job, run_offer& offer) {
  TROUPE_CHECK(offer.request.source == run_source::manual, "other sources use `offer_run`");
  if (line_) {
    count_backlog(trigger_of(with, job), line_->load);
  } else {
    has_ready_task_ = has_ready_tasks(with, job, 1);
    line_ = line_of_job(with, job);
  }
  // No worker may suit a run with a placement, so it gets no place before it has a slot.
  const bool needs_slot = !offer.inputs.placement.empty() &&
                          with.definition(job, with.job(job)->revision).first_task.has_value();
  offer.request.is_saturated =
      has_ready_task_ || needs_slot || room_of_tenant(with, job, offer.inputs.tenant) == 0;
  const auto verdict = offer_in_line(with, job, offer, *line_);
  if (verdict != admission::backlog) forget();
  return verdict;
}

bool has_ready_tasks(book& with, const std::string& job, std::size_t count) {
  return newest_definition(with, job).overlap.backlog > 0 && !has_quarantined_tasks(with, job) &&
         count_ready(with, job, count) >= count;
}

bool would_hold(book& with, const std::string& job, const admission_request& request) {
  const auto line = line_of_job(with, job);
  return admit(line.rules, line.load, request).verdict == admission::hold;
}

void release_run(book& with, const std::string& job, const std::string& run) {
  auto& record = *with.run(job, run);
  if (!std::exchange(record.waiting, false)) return;
  record.released = with.elapsed();
  note_released(with, job, run);
  if (record.cause == run_cause::backfill)
    note_request(with, job, {.source = run_source::waiting_run, .from_backfill = true});
  if (is_frozen(with, job, run)) return;  // Its bulk operation ends the tasks, or releases them.
  constexpr std::size_t release_overhead = 4;  // For the index and the bulk record.
  with.budget.spend(work_kind::run_task, release_overhead + record.tasks);
  with.set_bulk(job, run, {bulk_phase::release});
  continue_bulk(with, job, run);
}

void advance_line(book& with, const std::string& job) {
  std::erase_if(trigger_of(with, job).queued,
                [&](instant due) { return hold_if_lost(with, job, due); });
  if (!can_advance_line(with, job)) return;
  drop_late_fire_times(with, job);
  while (start_next_in_line(with, job)) {
  }
}

bool can_advance_line(book& with, const std::string& job) {
  return next_in_line(with, job, line_of_job(with, job)).has_value();
}

void note_request(book& with, const std::string& job, const admission_request& request) {
  apply_admission(with, job, line_of_job(with, job), request);
}

bool is_overrun(book& with, const std::string& job, const schedule& when, instant due) {
  if (!trigger_of(with, job).catching_up) return false;  // The answer would change nothing.
  return std::ranges::any_of(active_runs(with, job, max_listed_runs), [&](const std::string& name) {
    const auto* run = readable_run(with, job, name);
    if (run == nullptr || run->waiting || run->cause == run_cause::backfill) return false;
    return next_after(when, turn_time(with, *run)).value_or(due) < due;
  });
}

std::size_t bytes_for_run(book& with, const std::string& job) {
  const auto& definition = newest_definition(with, job);
  // The tree does not have the records of this decision yet.
  const auto records = with.budget.spent(work_kind::run_task) + tasks_at_first(definition) + 1;
  return records * small_record_bytes + definition.parameters.size();
}

bool run_fits_tree(book& with, const std::string& job) {
  return with.tree().has_room(with.paths().folder("runs"), bytes_for_run(with, job));
}

}  // namespace scheduler
