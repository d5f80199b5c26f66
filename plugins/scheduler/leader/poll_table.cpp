#include "leader/poll_table.hpp"

#include <algorithm>

#include <troupe/base/check.hpp>

namespace scheduler {

void poll_table::add(const planned_call& planned) {
  constexpr std::int64_t max_wait_ms = 60'000;
  const auto number = planned.call.number;
  const auto& plan = planned.plan;
  if (!term_.actor.require_grants(number, {{plan.object.path(term_.paths), troupe::grant_write}}))
    return;
  by_worker_.emplace(plan.polling_worker, number);
  auto& poll = polls_[number];
  poll.planned = planned;
  // A decision that assigns tasks answers with the whole inbox.
  if (plan.cursor.empty())
    directory_->add(plan.polling_worker, {number, planned.call.session, planned.call.who});
  poll.is_expired = plan.timeout_ms == 0;
  if (!poll.is_expired) {
    const auto wait = plan.timeout_ms < 0 ? max_wait_ms : std::min(plan.timeout_ms, max_wait_ms);
    poll.timeout = term_.actor.after(troupe::milliseconds{wait}, [this, &poll] {
      poll.is_expired = true;
      read(poll);
    });
  }
  read(poll);
}

bool poll_table::remove(std::uint64_t number) {
  const auto removed = polls_.extract(number);
  if (removed.empty()) return false;
  const auto& worker = removed.mapped().planned.plan.polling_worker;
  by_worker_.erase({worker, number});
  directory_->remove(worker, number);
  return true;
}

std::vector<poll_table::open_poll*> poll_table::polls_of(const std::string& worker) {
  std::vector<open_poll*> found;
  for (auto entry = by_worker_.lower_bound({worker, 0});
       entry != by_worker_.end() && entry->first == worker; ++entry)
    found.push_back(&polls_.at(entry->second));
  return found;
}

void poll_table::on_inbox_change(const mount_change& change) {
  const std::string worker{change.name};
  notified_.erase(worker);
  logs_.note(worker, change.rest);
  for (auto* poll : polls_of(worker)) {
    if (directory_->is_reserved(poll->planned.call.number)) continue;  // See `end_assigning`.
    if ((change.created || change.deleted) && reporting_.contains(worker))
      poll->deferred[std::string{change.rest}] = change.created;
    else
      read(*poll);
  }
}

void poll_table::end_report(const std::string& worker, const inbox_news& news) {
  const auto report = reporting_.extract(worker);
  TROUPE_CHECK(!report.empty(), "a report ends after it has begun");
  for (auto* poll : polls_of(worker)) {
    auto& known = poll->planned.plan.known;
    const auto is_known = [&known](const std::string& name) { return known.contains(name); };
    if (news.may_be_retry && poll->relies_on_reply) poll->is_expired = true;
    // A poll that has not seen the ended attempts may be an idle one, with a long wait.
    if (!news.next.empty() && std::ranges::all_of(news.ended, is_known)) {
      for (const auto& name : news.ended)
        known.erase(name);
      known.insert(news.next.begin(), news.next.end());
      poll->relies_on_reply = true;
    }
    const bool has_cursor = !poll->planned.plan.cursor.empty();
    if (has_cursor && !news.next.empty()) poll->relies_on_reply = true;
    const auto is_news = [&](const auto& change) {
      if (!has_cursor) return is_known(change.first) != change.second;
      return !std::ranges::contains(change.second ? news.next : news.ended, change.first);
    };
    const bool has_news = std::ranges::any_of(std::exchange(poll->deferred, {}), is_news);
    if (has_news || (poll->is_expired && poll->state == poll_state::waiting)) read(*poll);
  }
}

void poll_table::end_assigning(const poll_access& access, const poll_answers& answers) {
  for (const auto number : directory_->close_ticket(access.ticket)) {
    const auto poll = polls_.find(number);
    if (poll == polls_.end()) continue;
    const auto answer = answers.find(number);
    if (answer == answers.end()) {
      read(poll->second);  // The poll has skipped all changes during its reservation.
      continue;
    }
    remove(number);
    term_.actor.answer(number, answer->second);
  }
}

void poll_table::read(open_poll& poll) {
  if (poll.state != poll_state::waiting) {
    poll.state = poll_state::outdated;
    return;
  }
  poll.state = poll_state::reading;
  const auto number = poll.planned.call.number;
  submit_call(term_, with_cursor(poll.planned),
              [this, number](const call_outcome& outcome) { on_read(number, outcome); });
}

planned_call poll_table::with_cursor(planned_call planned) {
  auto& plan = planned.plan;
  const auto& worker = plan.polling_worker;
  if (!plan.cursor.empty()) {
    if (auto changes = logs_.since(worker, plan.cursor)) {
      plan.changed = std::move(changes->names);
      plan.next_cursor = std::move(changes->cursor);
    }
  } else if (plan.known.size() >= large_inbox_entries) {
    plan.next_cursor = logs_.restart(worker, term_.actor.context().ports.entropy.number());
  } else {
    logs_.erase(worker);
  }
  return planned;
}

void poll_table::on_read(std::uint64_t number, const call_outcome& outcome) {
  const auto found = polls_.find(number);
  if (found == polls_.end()) return;
  auto& poll = found->second;
  const auto& plan = poll.planned.plan;
  if (outcome.value != nullptr && (plan.cursor.empty() ? outcome.value->inbox.listed == plan.known
                                                       : outcome.value->inbox.is_current)) {
    if (std::exchange(poll.state, poll_state::waiting) == poll_state::outdated) return read(poll);
    const bool is_news =
        outcome.value->inbox.has_cancelled && notified_.insert(plan.polling_worker).second;
    if (!poll.is_expired && !is_news) return;
  }
  // A worker that does not exist has no changes that would end its log.
  if (outcome.value == nullptr) logs_.erase(plan.polling_worker);
  remove(number);
  if (outcome.value == nullptr) return term_.actor.refuse(number, outcome.error, outcome.why);
  term_.actor.answer(number, outcome.value->bytes);
}

}  // namespace scheduler
