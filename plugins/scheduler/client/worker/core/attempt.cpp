#include "client/worker/core/attempt.hpp"

#include <algorithm>
#include <utility>

#include <troupe/base/check.hpp>
#include <troupe/base/text.hpp>

#include "client/worker/core/command_output.hpp"

namespace scheduler::worker {
namespace {

/// The pause before a report is repeated that the scheduler could not process.
constexpr duration repeat_after = 1'000;
/// The changes of an attempt's progress within this time share a heartbeat.
constexpr duration progress_delay = 1'000;

report_text cancelled_report() {
  report_text report;
  report.state = report_text::what::cancelled;
  return report;
}

}  // namespace

std::optional<instant> attempt::next_deadline(instant now, std::optional<instant> lost_at) const {
  std::optional<instant> earliest;
  const auto consider = [&](std::optional<instant> at) {
    if (at && *at > now && (!earliest || *at < *earliest)) earliest = at;
  };
  if (state == phase::waiting) consider(overlap_at);
  if (state != phase::running) return earliest;
  if (stopped_at) consider(*stopped_at + hung_after);
  consider(timeout_at);
  if (lost_at) consider(*lost_at + inputs.value().grace);
  return earliest;
}

void attempt::prepared(task_inputs complete, instant now) {
  TROUPE_CHECK(state == phase::preparing, "only an attempt with a slot gets its inputs");
  if (complete.was_started && complete.is_lost) {
    // After the grace period the scheduler counts the loss, and issues a new fence.
    state = phase::ignored;
    report_at.reset();
  } else if (complete.was_started && promise == promise_state::none) {
    finish(failure_report("worker-restarted",
                          "the worker restarted or lost its session during this attempt; look for "
                          "the cause in the worker's output"),
           now);
  } else {
    inputs = std::move(complete);
    state = promise == promise_state::fresh ? phase::accepted : phase::announcing;
    if (state == phase::announcing) report_at = now;
  }
}

void attempt::start(instant now) {
  TROUPE_CHECK(state == phase::accepted, "a command starts after the scheduler has accepted that");
  state = phase::running;
  if (const auto limit = assignment.limits.start_to_close; limit > 0) timeout_at = now + limit;
}

bool attempt::await_interruption(const stop_rules& rules, attempt_actions& next) {
  if (!rules.needs_probe || probe == probe_state::answered) return true;
  if (std::exchange(probe, probe_state::sent) == probe_state::none) next.probe.push_back(id);
  return false;
}

void attempt::supervise(const stop_rules& rules, std::optional<instant> lost_at, instant now,
                        attempt_actions& next) {
  if (stop == stop_reason::none && timeout_at && now >= *timeout_at) stop = stop_reason::timed_out;
  if (stop == stop_reason::none && lost_at && now >= *lost_at + inputs.value().grace &&
      await_interruption(rules, next)) {
    stop = stop_reason::grace_over;  // Another worker may get the task from now on.
    report_at.reset();
  }
  if (stop == stop_reason::none) {
    if (probe == probe_state::answered) probe = probe_state::none;
    return;
  }
  if (!stopped_at) stopped_at = now;
  if (!stop_sent && (stop != stop_reason::withdrawn || await_interruption(rules, next))) {
    stop_sent = true;
    next.stop.push_back(id);
  }
  if (!is_hung && in_inbox == listing::gone && now >= *stopped_at + hung_after) {
    is_hung = true;
    next.hung.push_back(id);
  }
}

void attempt::report_by(instant time) { report_at = std::min(time, report_at.value_or(time)); }

void attempt::progressed(std::string text, instant now) {
  if (state != phase::running || stop != stop_reason::none || outcome.body == text) return;
  outcome.body = std::move(text);
  report_by(now + progress_delay);
}

bool attempt::ended(report_text result, instant now) {
  TROUPE_CHECK(state == phase::running, "a command ended that was not running");
  // A command that handles SIGTERM may exit with 0 without having done its work.
  switch (stop_sent ? stop : stop_reason::none) {
  case stop_reason::none:
    break;
  case stop_reason::cancelled:
  case stop_reason::withdrawn:
    result = cancelled_report();
    break;
  case stop_reason::timed_out:
    result = failure_report(
        "timeout", troupe::formatted("the attempt exceeded the task's timeout of {} ms; make the "
                                     "task faster, or raise its `timeout`",
                                     assignment.limits.start_to_close));
    break;
  case stop_reason::grace_over:
    return false;
  }
  finish(std::move(result), now);
  return true;
}

void attempt::finish(report_text result, instant now) {
  state = phase::reporting;
  is_hung = false;
  inputs.reset();
  outcome = std::move(result);
  report_at = now;
}

void attempt::cancel(instant now) {
  if (state < phase::running)
    finish(cancelled_report(), now);
  else if (state == phase::running && stop == stop_reason::none)
    stop = stop_reason::cancelled;
}

void attempt::withdraw(instant now) {
  cancel(now);
  if (state == phase::running) stop = stop_reason::withdrawn;
}

void attempt::schedule_heartbeat(instant now) {
  if (const auto limit = assignment.limits.heartbeat; limit > 0)
    report_by(now + std::max<duration>(limit / 3, 1));
}

void attempt::responded(const report_text& sent, report_response response, instant now) {
  is_report_in_flight = false;
  const bool was_final = sent.state != report_text::what::running;
  if (!was_final && state > phase::running) return;
  is_late = false;
  if (response == report_response::not_understood && in_inbox != listing::gone) {
    report_at = now + repeat_after;
    return;
  }
  report_at.reset();
  if (was_final) {
    state = phase::done;
    outcome = {};
  } else if (response == report_response::stale) {
    withdraw(now);
  } else {
    if (state == phase::announcing) state = phase::accepted;
    schedule_heartbeat(now);
    if (sent.body != outcome.body) report_by(now + progress_delay);
    if (response == report_response::cancel) cancel(now);
  }
}

}  // namespace scheduler::worker
