#include "worker/core/attempt_table.hpp"

#include <algorithm>
#include <utility>

#include <troupe/base/check.hpp>

#include "worker/core/command_output.hpp"

namespace scheduler::worker {
namespace {

/// The pause before a report is repeated that the scheduler could not process.
constexpr duration repeat_after = 1'000;
/// The limits of one batch of reports. A larger report travels alone.
constexpr std::size_t max_batch_reports = 64, max_batch_bytes = 256 << 10;

bool is_same_attempt(const assignment_text& a, const assignment_text& b) {
  return a.task == b.task && a.attempt == b.attempt && a.fence == b.fence;
}

report_text report_in_state(report_text::what state) {
  report_text report;
  report.state = state;
  return report;
}

std::size_t bytes_in(const report_text& report) {
  auto bytes = report.body.size();
  for (const auto& item : report.items)
    bytes += item.size();
  return bytes;
}

}  // namespace

void attempt_table::registered() {
  lost_at_.reset();
  // A report reclaims a task that the scheduler considers lost.
  for (auto& [id, one] : attempts_)
    if (one.state == phase::running) one.report_at = 0;
}

void attempt_table::session_lost(instant now) {
  if (!lost_at_) lost_at_ = now;
  // Another process may start these under the same name before this one has registered again.
  for (auto& [id, one] : attempts_)
    if (one.state < phase::running) one = {one.assignment};
}

std::vector<std::string> attempt_table::begin_poll() {
  std::vector<std::string> names;
  for (auto& [id, one] : attempts_) {
    if (one.in_inbox == listing::gone) continue;
    one.in_inbox = listing::listed;
    names.push_back(entry_of(one.assignment.task));
  }
  return names;
}

void attempt_table::continued(const std::vector<outgoing_report>& sent,
                              const std::vector<assignment_text>& next) {
  if (next.empty()) return;
  // No poll ends for these. If an outdated one lists them, the scheduler refuses a second start.
  for (const auto& report : sent) {
    const auto found = attempts_.find(report.id);
    if (found != attempts_.end() && found->second.state == phase::done) attempts_.erase(found);
  }
  for (const auto& task : next) {
    const auto is_task = [&](const auto& entry) {
      return is_same_attempt(entry.second.assignment, task);
    };
    if (std::ranges::none_of(attempts_, is_task))
      attempts_[next_id_++] = {.assignment = task, .in_inbox = listing::recent};
  }
}

void attempt_table::assigned(const std::vector<assignment_text>& inbox) {
  std::vector<bool> is_known(inbox.size());
  for (auto entry = attempts_.begin(); entry != attempts_.end();) {
    auto& one = entry->second;
    const auto found = std::find_if(inbox.begin(), inbox.end(), [&](const auto& each) {
      return is_same_attempt(each, one.assignment);
    });
    if (found != inbox.end()) {
      is_known[static_cast<std::size_t>(found - inbox.begin())] = true;
      one.in_inbox = listing::listed;
      if (found->cancelled) cancel(one);
    } else if (one.in_inbox == listing::listed) {
      one.in_inbox = listing::gone;
      withdraw(one);
    }
    if (one.in_inbox == listing::gone && one.state == phase::done) {
      entry = attempts_.erase(entry);
      continue;
    }
    ++entry;
  }
  for (std::size_t i = 0; i < inbox.size(); ++i) {
    if (is_known[i]) continue;
    auto& one = attempts_[next_id_++] = {inbox[i]};
    if (inbox[i].cancelled) cancel(one);
  }
}

void attempt_table::prepared(attempt_id id, task_inputs inputs) {
  const auto found = attempts_.find(id);
  if (found == attempts_.end() || found->second.state != phase::preparing) return;
  auto& one = found->second;
  if (!inputs.was_started) {
    one.inputs = std::move(inputs);
    one.state = phase::announcing;
    one.report_at = 0;
  } else if (inputs.state == task_state::lost) {
    // After the grace period the scheduler counts the loss, and issues a new fence.
    one.state = phase::done;
  } else {
    finish(one, failure_report("worker-restarted",
                               "the worker restarted or lost its session during this attempt; look "
                               "for the cause in the worker's output"));
  }
}

void attempt_table::unreadable(attempt_id id, std::string reason) {
  const auto found = attempts_.find(id);
  if (found != attempts_.end() && found->second.state == phase::preparing)
    finish(found->second, failure_report("cannot-start", std::move(reason)));
}

void attempt_table::decline(attempt_id id, std::string note) {
  const auto found = attempts_.find(id);
  if (found == attempts_.end() || found->second.state != phase::preparing) return;
  cancel(found->second);
  found->second.outcome.note = std::move(note);
}

void attempt_table::finish(attempt& one, report_text outcome) {
  one.state = phase::reporting;
  one.is_in_background = false;
  one.inputs = {};
  one.outcome = std::move(outcome);
  one.report_at = 0;
}

void attempt_table::cancel(attempt& one) {
  if (one.state < phase::running)
    finish(one, report_in_state(report_text::what::cancelled));
  else if (one.state == phase::running && one.stop == stop_reason::none)
    one.stop = stop_reason::cancelled;
}

void attempt_table::withdraw(attempt& one) {
  cancel(one);
  if (one.state == phase::running) one.stop = stop_reason::withdrawn;
}

void attempt_table::went_to_background(attempt_id id) {
  auto& one = attempts_.at(id);
  TROUPE_CHECK(one.state == phase::running, "a command exited that was not running");
  one.is_in_background = true;
}

void attempt_table::ended(attempt_id id, report_text outcome) {
  auto& one = attempts_.at(id);
  TROUPE_CHECK(one.state == phase::running, "a command ended that was not running");
  // A command that handles SIGTERM may exit with 0 without having done its work.
  switch (one.stop_sent ? one.stop : stop_reason::none) {
  case stop_reason::none:
    return finish(one, std::move(outcome));
  case stop_reason::cancelled:
  case stop_reason::withdrawn:
    return finish(one, report_in_state(report_text::what::cancelled));
  case stop_reason::timed_out:
    outcome = report_in_state(report_text::what::failed);
    outcome.error_class = "timeout";
    outcome.body = "the attempt exceeded the task's timeout of " +
                   std::to_string(one.assignment.limits.start_to_close) +
                   " ms; make the task faster, or raise its `timeout`";
    return finish(one, std::move(outcome));
  case stop_reason::grace_over:
    attempts_.erase(id);
  }
}

void attempt_table::responded(const outgoing_report& sent, report_response response, instant now) {
  const auto found = attempts_.find(sent.id);
  if (found == attempts_.end()) return;
  auto& one = found->second;
  const bool was_final = sent.report.state != report_text::what::running;
  if (!was_final && one.state > phase::running) return;
  if (response == report_response::not_understood && one.in_inbox != listing::gone) {
    one.report_at = now + repeat_after;
    return;
  }
  one.report_at.reset();
  if (was_final) {
    one.state = phase::done;
    one.outcome = {};
  } else if (response == report_response::stale) {
    withdraw(one);
  } else {
    if (one.state == phase::announcing) one.state = phase::accepted;
    if (const auto limit = one.assignment.limits.heartbeat; limit > 0)
      one.report_at = now + std::max<duration>(limit / 3, 1);
    if (response == report_response::cancel) cancel(one);
  }
}

void attempt_table::abort() {
  drain();
  aborted_ = true;
  for (auto& [id, one] : attempts_)
    cancel(one);
}

bool attempt_table::can_start(const attempt& one) const {
  std::size_t used = 0;
  for (const auto& [id, other] : attempts_) {
    if (other.state == phase::waiting || other.state > phase::running) continue;
    if (other.assignment.task == one.assignment.task) return false;
    if (!other.is_in_background && ++used == slots_) return false;
  }
  return true;
}

void attempt_table::check_deadlines(attempt& one, instant now) const {
  if (one.stop != stop_reason::none) return;
  if (one.timeout_at && now >= *one.timeout_at)
    one.stop = stop_reason::timed_out;
  else if (lost_at_ && now >= *lost_at_ + one.inputs.grace)
    one.stop = stop_reason::grace_over;  // Another worker may get the task from now on.
}

attempt_table::actions attempt_table::step(instant now) {
  actions next;
  for (auto& [id, one] : attempts_) {
    if (one.state == phase::waiting && draining_) {
      cancel(one);
    } else if (one.state == phase::waiting && !lost_at_ && can_start(one)) {
      one.state = phase::preparing;
      one.prepared_at = now;
      next.prepare.push_back(id);
    } else if (one.state == phase::accepted) {
      one.state = phase::running;
      if (const auto limit = one.assignment.limits.start_to_close; limit > 0)
        one.timeout_at = now + limit;
      next.start.push_back(id);
    } else if (one.state == phase::running) {
      check_deadlines(one, now);
      if (one.stop != stop_reason::none && !std::exchange(one.stop_sent, true))
        next.stop.push_back(id);
    }
  }
  TROUPE_CHECK(running() <= slots_ + in_background(),
               "more commands run than the worker has slots");
  return next;
}

std::vector<outgoing_report> attempt_table::take_reports(instant now) const {
  std::vector<outgoing_report> batch;
  std::size_t bytes = 0;
  for (const auto& [id, one] : attempts_) {
    if (!one.report_at || *one.report_at > now) continue;
    bytes += bytes_in(one.outcome);
    if (batch.size() == max_batch_reports || (!batch.empty() && bytes > max_batch_bytes)) break;
    auto report = one.outcome;  // Its state is `running` until the attempt has an outcome.
    report.attempt = one.assignment.attempt;
    report.fence = one.assignment.fence;
    batch.push_back({id, entry_of(one.assignment.task), std::move(report)});
  }
  return batch;
}

std::optional<instant> attempt_table::next_deadline(instant now) const {
  std::optional<instant> earliest;
  const auto consider = [&](std::optional<instant> at) {
    if (at && *at > now && (!earliest || *at < *earliest)) earliest = at;
  };
  for (const auto& [id, one] : attempts_) {
    consider(one.report_at);
    if (one.state != phase::running) continue;
    consider(one.timeout_at);
    if (lost_at_) consider(*lost_at_ + one.inputs.grace);
  }
  return earliest;
}

const assignment_text& attempt_table::assignment(attempt_id id) const {
  return attempts_.at(id).assignment;
}

bool attempt_table::is_overdue(attempt_id id, instant now) const {
  const auto& one = attempts_.at(id);
  const auto limit = one.assignment.limits.start_to_close;
  return limit > 0 && now + 1 >= one.prepared_at + limit;  // Both clocks round to milliseconds.
}

std::size_t attempt_table::running() const {
  return static_cast<std::size_t>(
      std::count_if(attempts_.begin(), attempts_.end(),
                    [](const auto& entry) { return entry.second.state == phase::running; }));
}

std::size_t attempt_table::in_background() const {
  return static_cast<std::size_t>(std::ranges::count_if(
      attempts_, [](const auto& entry) { return entry.second.is_in_background; }));
}

std::size_t attempt_table::unreported() const {
  return static_cast<std::size_t>(
      std::count_if(attempts_.begin(), attempts_.end(), [](const auto& entry) {
        return entry.second.state != phase::running && entry.second.state != phase::done;
      }));
}

bool attempt_table::is_drained(bool is_offline) const {
  if (!draining_ || running() > 0) return false;
  if (!is_offline) return unreported() == 0;
  return aborted_ || std::ranges::none_of(attempts_, [](const auto& entry) {
           return entry.second.state == phase::reporting &&
                  entry.second.outcome.state != report_text::what::cancelled;
         });
}

}  // namespace scheduler::worker
