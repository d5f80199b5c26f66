#include "leader/poll_table.hpp"

#include <algorithm>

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
  by_worker_.erase({removed.mapped().planned.plan.polling_worker, number});
  return true;
}

void poll_table::on_inbox_change(const std::string& worker) {
  for (auto entry = by_worker_.lower_bound({worker, 0});
       entry != by_worker_.end() && entry->first == worker; ++entry)
    read(polls_.at(entry->second));
}

void poll_table::read(open_poll& poll) {
  if (poll.state != poll_state::waiting) {
    poll.state = poll_state::outdated;
    return;
  }
  poll.state = poll_state::reading;
  const auto number = poll.planned.call.number;
  submit_call(term_, poll.planned,
              [this, number](const call_outcome& outcome) { on_read(number, outcome); });
}

void poll_table::on_read(std::uint64_t number, const call_outcome& outcome) {
  const auto found = polls_.find(number);
  if (found == polls_.end()) return;
  auto& poll = found->second;
  if (outcome.value != nullptr && outcome.value->waits) {
    if (std::exchange(poll.state, poll_state::waiting) == poll_state::outdated) return read(poll);
    if (!poll.is_expired) return;
  }
  remove(number);
  if (outcome.value == nullptr) return term_.actor.refuse(number, outcome.error, outcome.why);
  term_.actor.answer(number, outcome.value->bytes);
}

}  // namespace scheduler
