#include "core/runs/admission.hpp"

#include <algorithm>

#include <troupe/base/check.hpp>

namespace scheduler {
namespace {

bool is_droppable(run_source source) {
  return source == run_source::fire_time || source == run_source::follows ||
         source == run_source::event;
}

/// Whether every policy acts as `queue`.
bool is_delayed(const job_load& load, const admission_request& request) {
  return (load.catching_up && !request.is_overrun) || load.is_stopping || load.executes_backfill;
}

bool uses_backlog(const overlap_rules& rules, const job_load& load) {
  return rules.backlog > 0 || load.has_line();
}

bool may_leave_backlog(const overlap_rules& rules, const job_load& load,
                       const admission_request& request) {
  return load.counted() < rules.most_active && !request.is_saturated &&
         (rules.policy == overlap_policy::allow || load.is_idle());
}

admission start_or_join_backlog(const overlap_rules& rules, const job_load& load,
                                const admission_request& request) {
  // Postponed runs that are due take every free place, which must not lock other tenants out.
  const auto unfinished = load.in_line + (load.has_due_postponed ? 0 : load.counted());
  if (unfinished >= std::size_t{rules.most_active} + rules.backlog) return admission::refuse;
  return !load.has_line() && may_leave_backlog(rules, load, request) ? admission::start
                                                                     : admission::backlog;
}

admission apply_overlap(const overlap_rules& rules, const job_load& load,
                        const admission_request& request) {
  const bool is_fire_time = request.source == run_source::fire_time;
  if (rules.policy == overlap_policy::allow) {
    if (load.counted() < rules.most_active) return admission::start;
    if (!is_fire_time) return admission::hold;
    // A backfill or a backlog keeps the job at its limit, so the fire time waits for a place.
    const bool fits = load.overlapping > 0
                          ? load.queued < max_delayed_fire_times
                          : uses_backlog(rules, load) && load.queued < rules.most_queued;
    return fits ? admission::enqueue : admission::drop;
  }
  if (load.is_idle()) return admission::start;
  if (!is_delayed(load, request)) {
    if (rules.policy == overlap_policy::replace) return admission::replace;
    if (rules.policy == overlap_policy::forbid && !request.must_run) return admission::drop;
  }
  if (!is_fire_time) return admission::hold;
  const auto limit = is_delayed(load, request) ? max_delayed_fire_times : rules.most_queued;
  return load.queued < limit ? admission::enqueue : admission::drop;
}

admission choose_admission(const overlap_rules& rules, const job_load& load,
                           const admission_request& request) {
  const bool may_overlap = rules.policy == overlap_policy::allow || request.now;
  const bool is_at_limit = load.counted() >= rules.most_active;
  const auto in_turn = may_overlap || load.is_idle() ? admission::start : admission::wait;
  switch (request.source) {
  case run_source::fire_time:
  case run_source::follows:
  case run_source::event:
    if (request.has_replaced) return in_turn;
    return apply_overlap(rules, load, request);
  case run_source::failure:
    return is_at_limit ? admission::hold : in_turn;
  case run_source::backlog_run:
    return request.now || may_leave_backlog(rules, load, request) ? admission::start
                                                                  : admission::hold;
  case run_source::manual:
    if (request.is_scheduled) return admission::backlog;
    if (request.now ? is_at_limit && rules.policy == overlap_policy::allow
                    : uses_backlog(rules, load))
      return start_or_join_backlog(rules, load, request);
    return is_at_limit ? admission::refuse : in_turn;
  case run_source::backfill:
    if (load.backfills >=
        std::min<std::size_t>({load.max_backfills, rules.most_active, max_listed_runs}))
      return admission::hold;
    return may_overlap && is_at_limit ? admission::hold : in_turn;
  case run_source::repair:
    return may_overlap && is_at_limit && !request.now ? admission::wait : in_turn;
  case run_source::queued_time:
    if (may_overlap && is_at_limit) return admission::hold;
    break;
  case run_source::waiting_run:
    if (may_overlap && load.running() >= rules.most_active) return admission::hold;
    break;
  case run_source::none:
    return admission::hold;
  }
  return may_overlap || !load.is_executing() ? admission::start : admission::hold;
}

bool next_catching_up(const overlap_rules& rules, const job_load& load,
                      const admission_request& request, admission verdict) {
  if (request.source == run_source::none) return load.catching_up && !load.is_idle();
  if (verdict == admission::enqueue) return is_delayed(load, request);
  const bool takes_turn =
      request.source == run_source::backfill && !request.now && verdict != admission::hold;
  if ((takes_turn || request.from_backfill) && rules.policy != overlap_policy::allow) return true;
  return load.catching_up && !request.is_overrun;
}

}  // namespace

admission_result admit(const overlap_rules& rules, const job_load& load,
                       const admission_request& request) {
  TROUPE_CHECK(load.executing + load.waiting <= load.active + load.backfills,
               "a job's load counts a run twice");
  TROUPE_CHECK(!request.now || !is_droppable(request.source), "only an operator overrides overlap");
  const auto verdict = choose_admission(rules, load, request);
  TROUPE_CHECK(verdict != admission::start || !load.is_executing() || request.now ||
                   rules.policy == overlap_policy::allow,
               "a job would execute two runs at once");
  TROUPE_CHECK(is_droppable(request.source) ||
                   (verdict != admission::drop && verdict != admission::replace),
               "a run that has to wait its turn is dropped, or replaces another");
  TROUPE_CHECK(verdict != admission::drop || !request.must_run, "a committed message is dropped");
  TROUPE_CHECK(!request.is_scheduled || verdict == admission::backlog, "a run would start early");
  return {verdict, next_catching_up(rules, load, request, verdict)};
}

}  // namespace scheduler
