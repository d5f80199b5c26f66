#include "client/worker/core/attempt_table.hpp"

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
/// A command that stops within this time costs no registration and no warning.
constexpr duration hung_after = 3'000;
/// How long a retry waits for a hung attempt of its task, unless that has yet to be killed.
constexpr duration max_retry_wait = 30'000;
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
    bytes += item.size() + sizeof(std::uint64_t);
  return bytes;
}

}  // namespace

void attempt_table::registered() {
  const bool was_lost = std::exchange(lost_at_, std::nullopt).has_value();
  for (auto& [id, one] : attempts_) {
    // A report reclaims a task that the scheduler considers lost, unless the outage has stopped it.
    if (one.state == phase::running && one.stop != stop_reason::grace_over) one.report_at = 0;
    if (was_lost) one.is_late = holds_outcome(one);
  }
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
  awaits_delivery_ = false;
  for (std::size_t i = 0; i < inbox.size(); ++i) {
    if (is_known[i]) continue;
    if (inbox[i].is_brief) {
      awaits_delivery_ = true;
      continue;
    }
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

void attempt_table::finish(attempt& one, report_text outcome) {
  one.state = phase::reporting;
  one.is_hung = false;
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

void attempt_table::interruptible(attempt_id id) {
  if (const auto found = attempts_.find(id); found != attempts_.end())
    found->second.probe = probe_state::answered;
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
    outcome.body = troupe::formatted("the attempt exceeded the task's timeout of {} ms; make the "
                                     "task faster, or raise its `timeout`",
                                     one.assignment.limits.start_to_close);
    return finish(one, std::move(outcome));
  case stop_reason::grace_over:
    attempts_.erase(id);
  }
}

void attempt_table::progressed(attempt_id id, std::string text, instant now) {
  const auto found = attempts_.find(id);
  if (found == attempts_.end() || found->second.state != phase::running) return;
  auto& one = found->second;
  if (one.stop != stop_reason::none || one.outcome.body == text) return;
  one.outcome.body = std::move(text);
  one.report_at = std::min(now + progress_delay, one.report_at.value_or(now + progress_delay));
}

void attempt_table::responded(const outgoing_report& sent, report_response response, instant now) {
  const auto found = attempts_.find(sent.id);
  if (found == attempts_.end()) return;
  auto& one = found->second;
  const bool was_final = sent.report.state != report_text::what::running;
  if (!was_final && one.state > phase::running) return;
  one.is_late = false;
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
    if (sent.report.body != one.outcome.body)
      one.report_at = std::min(now + progress_delay, one.report_at.value_or(now + progress_delay));
    if (response == report_response::cancel) cancel(one);
  }
}

void attempt_table::abort() {
  drain();
  aborted_ = true;
  for (auto& [id, one] : attempts_)
    cancel(one);
}

bool attempt_table::is_active(const attempt& one) {
  return one.state > phase::waiting && one.state <= phase::running;
}

bool attempt_table::holds_outcome(const attempt& one) {
  return one.state == phase::reporting && one.outcome.state != report_text::what::cancelled;
}

std::size_t attempt_table::free_slots() const {
  const auto used =
      std::ranges::count_if(attempts_, [](const auto& entry) { return is_active(entry.second); });
  return slots_ - std::min(slots_, static_cast<std::size_t>(used));
}

void attempt_table::start_if_possible(attempt_id id, instant now, actions& next) {
  auto& one = attempts_.at(id);
  bool overlaps = false;
  for (const auto& [other_id, other] : attempts_) {
    if (other.assignment.task != one.assignment.task) continue;
    if (holds_outcome(other)) return;  // The scheduler may still accept it instead of the retry.
    if (!is_active(other)) continue;
    if (!one.overlap_at) {
      const auto killed_at = other.stopped_at.value_or(now) + rules_.kill_after;
      one.overlap_at = std::max(now + max_retry_wait, killed_at + hung_after);
    }
    if (!other.is_hung || now < *one.overlap_at) return;
    overlaps = true;
  }
  if (free_slots() == 0) return;
  one.state = phase::preparing;
  one.prepared_at = now;
  next.prepare.push_back(id);
  if (overlaps) next.overlapping.push_back(id);
}

bool attempt_table::await_interruption(attempt_id id, actions& next) {
  auto& probe = attempts_.at(id).probe;
  if (!rules_.needs_probe || probe == probe_state::answered) return true;
  if (std::exchange(probe, probe_state::sent) == probe_state::none) next.probe.push_back(id);
  return false;
}

void attempt_table::supervise(attempt_id id, instant now, actions& next) {
  auto& one = attempts_.at(id);
  if (one.stop == stop_reason::none && one.timeout_at && now >= *one.timeout_at)
    one.stop = stop_reason::timed_out;
  if (one.stop == stop_reason::none && lost_at_ && now >= *lost_at_ + one.inputs.grace &&
      await_interruption(id, next)) {
    one.stop = stop_reason::grace_over;  // Another worker may get the task from now on.
    one.report_at.reset();
  }
  if (one.stop == stop_reason::none) {
    if (one.probe == probe_state::answered) one.probe = probe_state::none;
    return;
  }
  if (!one.stopped_at) one.stopped_at = now;
  if (!one.stop_sent && (one.stop != stop_reason::withdrawn || await_interruption(id, next))) {
    one.stop_sent = true;
    next.stop.push_back(id);
  }
  if (!one.is_hung && one.in_inbox == listing::gone && now >= *one.stopped_at + hung_after) {
    one.is_hung = true;
    next.hung.push_back(id);
  }
}

/// The scheduler has assigned these tasks to slots that hung commands take.
void attempt_table::return_surplus() {
  if (hung() == 0) return;
  auto free = free_slots();
  for (auto& [id, one] : attempts_) {
    if (one.state != phase::waiting) continue;
    if (free > 0) {
      --free;  // A retry that waits for its earlier attempt.
      continue;
    }
    cancel(one);
    one.outcome.note = "the worker has returned the task, because hung handlers occupy its slots";
  }
}

attempt_table::actions attempt_table::step(instant now) {
  actions next;
  for (auto& [id, one] : attempts_) {
    if (one.state == phase::waiting && draining_) {
      cancel(one);
    } else if (one.state == phase::waiting && !lost_at_) {
      start_if_possible(id, now, next);
    } else if (one.state == phase::accepted) {
      one.state = phase::running;
      if (const auto limit = one.assignment.limits.start_to_close; limit > 0)
        one.timeout_at = now + limit;
      next.start.push_back(id);
    } else if (one.state == phase::running) {
      supervise(id, now, next);
    }
  }
  if (!lost_at_) return_surplus();
  TROUPE_CHECK(running() <= slots_, "more commands run than the worker has slots");
  return next;
}

bool attempt_table::update_record(worker_record& record) const {
  std::vector<std::string> names;
  for (const auto& [id, one] : attempts_)
    if (one.is_hung && names.size() < max_hung_names)
      names.push_back(entry_of(one.assignment.task));
  const auto hung_slots = static_cast<std::uint32_t>(std::min(hung(), slots_));
  auto slots = static_cast<std::uint32_t>(slots_) - hung_slots;
  // A free slot could get the task again before its late outcome has arrived, under a new fence.
  const auto is_late = [this](const auto& entry) {
    return lost_at_ ? holds_outcome(entry.second) : entry.second.is_late;
  };
  if (std::ranges::any_of(attempts_, is_late)) slots = 0;
  if (record.slots == slots && record.hung_slots == hung_slots && record.hung == names &&
      record.draining == draining_)
    return false;
  record.slots = slots;
  record.hung_slots = hung_slots;
  record.hung = std::move(names);
  record.draining = draining_;
  return true;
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
    if (one.state == phase::waiting) consider(one.overlap_at);
    if (one.state != phase::running) continue;
    if (one.stopped_at) consider(*one.stopped_at + hung_after);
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

std::size_t attempt_table::hung() const {
  return static_cast<std::size_t>(
      std::ranges::count_if(attempts_, [](const auto& entry) { return entry.second.is_hung; }));
}

std::size_t attempt_table::unreported() const {
  return static_cast<std::size_t>(
      std::count_if(attempts_.begin(), attempts_.end(), [](const auto& entry) {
        return entry.second.state != phase::running && entry.second.state != phase::done;
      }));
}

bool attempt_table::is_drained(bool is_offline) const {
  if (!draining_ || running() > 0) return false;
  if (!is_offline) return unreported() == 0 && !awaits_delivery_;
  return aborted_ || std::ranges::none_of(
                         attempts_, [](const auto& entry) { return holds_outcome(entry.second); });
}

}  // namespace scheduler::worker
