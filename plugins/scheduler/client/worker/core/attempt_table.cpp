#include "client/worker/core/attempt_table.hpp"

#include <algorithm>
#include <limits>
#include <ranges>
#include <utility>

#include <troupe/base/check.hpp>

#include "client/worker/core/command_output.hpp"

namespace scheduler::worker {
namespace {

/// How long a retry waits for a hung attempt of its task, unless that has yet to be killed.
constexpr duration max_retry_wait = 30'000;

void reschedule(std::set<std::pair<instant, attempt_id>>& times, attempt_id id,
                std::optional<instant> before, std::optional<instant> after) {
  if (before == after) return;
  if (before) times.erase({*before, id});
  if (after) times.emplace(*after, id);
}

}  // namespace

std::size_t outgoing_report::bytes() const {
  auto sum = report.body.size();
  for (const auto& item : report.items)
    sum += item.size() + sizeof(std::uint64_t);
  return sum;
}

// ---------------------------------------------------------------------------------- the indexes

void attempt_table::counts::replace(const counts& before, const counts& after) {
  for (const auto count :
       {&counts::active, &counts::running, &counts::unreported, &counts::outcomes, &counts::late})
    this->*count = this->*count + after.*count - before.*count;
}

attempt_table::entry* attempt_table::find(attempt_id id) {
  const auto found = attempts_.find(id);
  return found == attempts_.end() ? nullptr : &found->second;
}

attempt_table::entry* attempt_table::find(const assignment_text& assignment) {
  for (auto [named, end] = by_name_.equal_range(entry_of(assignment.task)); named != end; ++named) {
    auto& one = attempts_.at(named->second);
    if (one.assignment.attempt == assignment.attempt && one.assignment.fence == assignment.fence)
      return &one;
  }
  return nullptr;
}

void attempt_table::replace_index(entry& one, const index_entry& fresh) {
  const auto old = std::exchange(one.indexed, fresh);
  counts_.replace(old.share, fresh.share);
  reschedule(reports_, one.id, old.report_at, fresh.report_at);
  reschedule(deadlines_, one.id, old.deadline, fresh.deadline);
  if (old.is_hung && !fresh.is_hung) hung_.erase(one.id);
  if (fresh.is_hung) hung_.insert(one.id);
  if (old.waiting == fresh.waiting) return;
  if (old.waiting) {
    waiting_.erase(*old.waiting);
    startable_.erase(*old.waiting);
  }
  if (fresh.waiting) waiting_.insert(*fresh.waiting);
}

void attempt_table::reindex(entry& one) {
  index_entry fresh{.share = {.active = one.is_active(),
                              .running = one.state == phase::running,
                              .unreported = one.state != phase::running && one.state < phase::done,
                              .outcomes = one.holds_outcome(),
                              .late = one.is_late},
                    .deadline = one.next_deadline(now_, lost_at_),
                    .is_hung = one.is_hung};
  if (!one.is_report_in_flight && !one.awaits_output) fresh.report_at = one.report_at;
  if (one.state == phase::waiting) fresh.waiting = turn{one.promise == promise_state::none, one.id};
  replace_index(one, fresh);
}

void attempt_table::request_review(entry& one) {
  if (!std::exchange(one.needs_review, true)) unreviewed_.push_back(one.id);
}

void attempt_table::changed(entry& one) {
  if (one.state >= phase::done && one.in_inbox == listing::gone) return erase(one);
  reindex(one);
  // A retry may have waited for this attempt.
  for (auto [named, end] = by_name_.equal_range(one.name); named != end; ++named)
    request_review(attempts_.at(named->second));
}

/// `change` returns whether it has changed the attempt. It may erase it, and then returns false.
void attempt_table::change_all(auto change) {
  for (auto position = attempts_.begin(); position != attempts_.end();)
    if (auto& one = (position++)->second; change(one)) changed(one);
}

void attempt_table::erase(entry& one) {
  const auto id = one.id;
  replace_index(one, {});
  for (auto [named, end] = by_name_.equal_range(one.name); named != end;) {
    if (named->second == id)
      named = by_name_.erase(named);
    else
      request_review(attempts_.at((named++)->second));
  }
  attempts_.erase(id);
}

// ---------------------------------------------------------------------------------- the session

void attempt_table::registered() {
  const bool was_lost = std::exchange(lost_at_, std::nullopt).has_value();
  change_all([&](entry& one) {
    // A report reclaims a task that the scheduler considers lost, unless the outage has stopped it.
    if (one.state == phase::running && one.stop != attempt::stop_reason::grace_over)
      one.report_at = now_;
    if (was_lost) one.is_late = one.holds_outcome();
    return true;
  });
}

void attempt_table::session_lost(instant now) {
  now_ = now;
  if (!lost_at_) lost_at_ = now;
  inherited_.reset();
  promised_slots_ = 0;
  has_promised_ = false;
  change_all([](entry& one) {
    one.is_report_in_flight = false;
    if (one.state >= phase::running) return true;
    // Another process may start these under the same name before this one has registered again.
    one.state = phase::waiting;
    one.in_inbox = listing::listed;
    one.promise = promise_state::none;
    one.inputs.reset();
    one.report_at = one.overlap_at = std::nullopt;
    return true;
  });
}

std::vector<std::string> attempt_table::begin_poll() {
  std::vector<std::string> names;
  change_all([&](entry& one) {
    if (one.state == phase::done) {
      erase(one);  // This poll follows the end of the attempt.
    } else if (one.in_inbox != listing::gone) {
      one.in_inbox = listing::listed;
      names.push_back(one.name);
    }
    return false;
  });
  return names;
}

attempt::promise_state attempt_table::promise_of(const received_task& task) const {
  if (task.is_started) return promise_state::fresh;
  // The poll has overtaken the reply to a report, or that reply is lost.
  if (!has_promised_ || task.attempt != 1 ||
      inherited_.value().contains({entry_of(task.task), task.fence}))
    return promise_state::none;
  if (!task.details) return promise_state::possible;
  return task.details->was_started ? promise_state::made : promise_state::none;
}

void attempt_table::add(received_task task, listing in_inbox) {
  const auto id = next_id_++;
  auto& one = attempts_[id];
  one.id = id;
  one.name = entry_of(task.task);
  one.in_inbox = in_inbox;
  one.promise = promise_of(task);
  one.inputs = std::move(task.details);
  one.assignment = std::move(static_cast<assignment_text&>(task));
  by_name_.emplace(one.name, id);
  if (one.promise >= promise_state::made) one.schedule_heartbeat(now_);
  if (one.assignment.cancelled) one.cancel(now_);
  changed(one);
}

void attempt_table::assigned(std::vector<received_task> inbox) {
  if (!inherited_) {
    auto& first = inherited_.emplace();
    for (const auto& task : inbox)
      first.emplace(entry_of(task.task), task.fence);
  }
  awaits_delivery_ = false;
  std::set<attempt_id> listed;
  const auto first_new = next_id_;
  for (auto& task : inbox) {
    if (auto* const known = find(task)) {
      listed.insert(known->id);
      known->in_inbox = listing::listed;
      if (!task.cancelled) continue;
      known->cancel(now_);
      changed(*known);
    } else if (task.is_brief) {
      awaits_delivery_ = true;
    } else {
      add(std::move(task), listing::listed);
    }
  }
  change_all([&](entry& one) {
    if (one.in_inbox != listing::listed || one.id >= first_new || listed.contains(one.id))
      return false;
    one.in_inbox = listing::gone;
    one.withdraw(now_);
    return true;
  });
}

// ---------------------------------------------------------------------------------- the reports

std::vector<outgoing_report> attempt_table::due_reports(instant now, std::size_t limit) const {
  std::vector<outgoing_report> batch;
  std::size_t bytes = 0;
  for (const auto& [due, id] : reports_) {
    if (due > now || batch.size() == limit) break;
    const auto& one = attempts_.at(id);
    outgoing_report outgoing{id, one.name, one.outcome};
    bytes += outgoing.bytes();
    if (!batch.empty() && bytes > max_batch_bytes) break;
    outgoing.report.attempt = one.assignment.attempt;
    outgoing.report.fence = one.assignment.fence;
    batch.push_back(std::move(outgoing));
  }
  return batch;
}

std::size_t attempt_table::begin_report(const std::vector<outgoing_report>& batch) {
  std::size_t outcomes = 0;
  for (const auto& outgoing : batch) {
    auto& one = attempts_.at(outgoing.id);
    TROUPE_CHECK(!one.is_report_in_flight, "an attempt has one report in flight at most");
    one.is_report_in_flight = true;
    if (one.holds_outcome()) ++outcomes;
    reindex(one);
  }
  if (draining_ || !inherited_) return 0;
  const auto slots = std::min(outcomes, free_slots() - promised_slots_);
  promised_slots_ += slots;
  if (slots > 0) has_promised_ = true;
  return slots;
}

void attempt_table::responded(const outgoing_report& sent, report_response response, instant now) {
  now_ = now;
  auto* const one = find(sent.id);
  if (one == nullptr) return;
  // The lost reply to the first report may have had tasks that are RUNNING.
  if (has_promised_ && response == report_response::known) awaits_delivery_ = true;
  one->responded(sent.report, response, now);
  changed(*one);
}

void attempt_table::continued(const std::vector<outgoing_report>& sent,
                              std::vector<received_task> next) {
  if (next.empty()) return;
  // No poll ends for these. If an outdated one lists them, the scheduler refuses a second start.
  for (const auto& report : sent)
    if (auto* const one = find(report.id); one != nullptr && one->state == phase::done) erase(*one);
  for (auto& task : next)
    if (find(task) == nullptr) add(std::move(task), listing::recent);
}

void attempt_table::report_failed(const std::vector<outgoing_report>& sent) {
  for (const auto& report : sent) {
    auto* const one = find(report.id);
    if (one == nullptr) continue;
    one->is_report_in_flight = false;
    changed(*one);
  }
}

void attempt_table::release_promise(std::size_t slots) {
  TROUPE_CHECK(slots <= promised_slots_, "a promise ends once");
  promised_slots_ -= slots;
}

void attempt_table::set_awaits_output(attempt_id id, bool awaits) {
  auto* const one = find(id);
  if (one != nullptr && std::exchange(one->awaits_output, awaits) != awaits) changed(*one);
}

// --------------------------------------------------------------------------------- the commands

void attempt_table::prepared(attempt_id id, task_inputs inputs) {
  auto* const one = find(id);
  if (one == nullptr || one->state != phase::preparing) return;
  one->prepared(std::move(inputs), now_);
  changed(*one);
}

void attempt_table::unreadable(attempt_id id, std::string reason) {
  auto* const one = find(id);
  if (one == nullptr || one->state != phase::preparing) return;
  one->finish(failure_report("cannot-start", std::move(reason)), now_);
  changed(*one);
}

void attempt_table::progressed(attempt_id id, std::string text, instant now) {
  now_ = now;
  auto* const one = find(id);
  if (one == nullptr) return;
  one->progressed(std::move(text), now);
  changed(*one);
}

void attempt_table::interruptible(attempt_id id) {
  auto* const one = find(id);
  if (one == nullptr) return;
  one->probe = attempt::probe_state::answered;
  changed(*one);
}

void attempt_table::ended(attempt_id id, report_text outcome) {
  auto& one = attempts_.at(id);
  if (one.ended(std::move(outcome), now_))
    changed(one);
  else
    erase(one);
}

void attempt_table::drain() {
  draining_ = true;
  for (const auto& place : waiting_)
    request_review(attempts_.at(place.second));
}

void attempt_table::abort() {
  draining_ = aborted_ = true;
  change_all([this](entry& one) {
    one.cancel(now_);
    return true;
  });
}

// ------------------------------------------------------------------------------------- the step

attempt_table::obstacle attempt_table::obstacle_of(entry& one) {
  auto found = obstacle::none;
  for (auto [named, end] = by_name_.equal_range(one.name); named != end; ++named) {
    const auto& other = attempts_.at(named->second);
    // The scheduler may still accept the outcome instead of the retry.
    if (other.holds_outcome()) return obstacle::earlier_attempt;
    if (!other.is_active()) continue;
    if (!one.overlap_at) {
      const auto killed_at = other.stopped_at.value_or(now_) + rules_.kill_after;
      one.overlap_at = std::max(now_ + max_retry_wait, killed_at + attempt::hung_after);
    }
    if (!other.is_hung || now_ < *one.overlap_at) return obstacle::earlier_attempt;
    found = obstacle::hung_attempt;
  }
  return found;
}

void attempt_table::review(entry& one, attempt_actions& next) {
  const bool was_hung = one.is_hung;
  if (one.state == phase::waiting) {
    if (aborted_ || (draining_ && one.promise == promise_state::none))
      one.cancel(now_);
    else if (obstacle_of(one) != obstacle::earlier_attempt)
      startable_.insert(one.indexed.waiting.value());
  } else if (one.state == phase::accepted) {
    one.start(now_);
    next.start.push_back(one.id);
  } else if (one.state == phase::running) {
    one.supervise(rules_, lost_at_, now_, next);
  }
  if (one.is_hung == was_hung)
    reindex(one);
  else
    changed(one);
}

void attempt_table::fill_slots(attempt_actions& next) {
  while (!startable_.empty() && free_slots() > promised_slots_) {
    auto& one = attempts_.at(startable_.begin()->second);
    startable_.erase(startable_.begin());
    const auto found = obstacle_of(one);
    if (found != obstacle::earlier_attempt) {
      one.state = phase::preparing;
      one.prepared_at = now_;
      if (found == obstacle::hung_attempt) next.overlapping.push_back(one.id);
      if (one.inputs && one.inputs->unread_upstream.empty())
        one.prepared(*std::exchange(one.inputs, std::nullopt), now_);
      else
        next.prepare.push_back(one.id);
    }
    if (one.state == phase::accepted) {
      one.start(now_);
      next.start.push_back(one.id);
    }
    reindex(one);
  }
}

/// The scheduler has assigned these tasks to slots that hung commands take. As many stay as there
/// are free slots; they are retries that wait for their earlier attempts.
void attempt_table::return_surplus() {
  while (!hung_.empty() && waiting_.size() > free_slots()) {
    auto& one = attempts_.at(waiting_.rbegin()->second);
    one.cancel(now_);
    one.outcome.note = "the worker has returned the task, because hung handlers occupy its slots";
    reindex(one);
  }
}

attempt_actions attempt_table::step(instant now) {
  now_ = now;
  for (const auto& [due, id] : deadlines_) {
    if (due > now) break;
    request_review(attempts_.at(id));
  }
  attempt_actions next;
  std::vector<attempt_id> fresh;
  while (!unreviewed_.empty()) {
    auto ids = std::exchange(unreviewed_, {});
    std::ranges::sort(ids);  // An attempt comes before its retry.
    for (const auto id : ids) {
      auto* const one = find(id);
      if (one == nullptr) continue;
      one->needs_review = false;
      if (one->promise == promise_state::fresh) fresh.push_back(id);
      review(*one, next);
    }
  }
  if (!lost_at_) {
    fill_slots(next);
    return_surplus();
  }
  // An attempt that starts later asks again, because the scheduler may have ended it by then.
  for (const auto id : fresh)
    attempts_.at(id).promise = promise_state::made;
  TROUPE_CHECK(counts_.active + promised_slots_ <= slots_, "the worker has too few slots");
  return next;
}

// ---------------------------------------------------------------------------------- the queries

bool attempt_table::update_record(worker_record& record) const {
  std::vector<std::string> names;
  for (const auto id : hung_ | std::views::take(max_hung_names))
    names.push_back(attempts_.at(id).name);
  const auto hung_slots = static_cast<std::uint32_t>(hung_.size());
  auto slots = static_cast<std::uint32_t>(slots_) - hung_slots;
  // A free slot could get the task again before its late outcome has arrived, under a new fence.
  if ((lost_at_ ? counts_.outcomes : counts_.late) > 0) slots = 0;
  if (record.slots == slots && record.hung_slots == hung_slots && record.hung == names &&
      record.draining == draining_)
    return false;
  record.slots = slots;
  record.hung_slots = hung_slots;
  record.hung = std::move(names);
  record.draining = draining_;
  return true;
}

std::optional<instant> attempt_table::next_deadline(instant now) const {
  std::optional<instant> earliest;
  for (const auto* times : {&reports_, &deadlines_}) {
    const auto later = times->upper_bound({now, std::numeric_limits<attempt_id>::max()});
    if (later != times->end()) earliest = std::min(later->first, earliest.value_or(later->first));
  }
  return earliest;
}

bool attempt_table::is_overdue(attempt_id id, instant now) const {
  const auto& one = attempts_.at(id);
  const auto limit = one.assignment.limits.start_to_close;
  return limit > 0 && now + 1 >= one.prepared_at + limit;  // Both clocks round to milliseconds.
}

bool attempt_table::is_drained(bool is_offline) const {
  if (!draining_ || running() > 0) return false;
  if (!is_offline) return unreported() == 0 && !awaits_delivery_;
  return aborted_ || counts_.outcomes == 0;
}

}  // namespace scheduler::worker
