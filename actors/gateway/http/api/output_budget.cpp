#include "actors/gateway/http/api/output_budget.hpp"

#include <map>

#include <troupe/base/check.hpp>
#include <troupe/sdk/pacer.hpp>

namespace troupe::http {

output_budget::queue::queue(output_budget& budget, std::function<void()> on_abort)
    : budget_(budget), position_(budget.queues_.insert(budget.queues_.end(), this)),
      on_abort_(std::move(on_abort)) {}

output_budget::queue::~queue() noexcept {
  clear();
  budget_.queues_.erase(position_);
}

void output_budget::queue::push(batch payloads) {
  for (const auto& item : payloads)
    budget_.held_ += sizeof(shared_payload) + (item->receivers++ == 0 ? item->memory() : 0);
  entries_.push_back({std::move(payloads), ++budget_.pushes_});
  if (budget_.held_ > budget_.limit_) budget_.enforce_limit();
}

const output_budget::batch& output_budget::queue::front() const {
  TROUPE_CHECK(!empty(), "only queued output is written");
  return entries_.front().payloads;
}

void output_budget::queue::pop() {
  for (const auto& item : front())
    budget_.held_ -= sizeof(shared_payload) + (--item->receivers == 0 ? item->memory() : 0);
  entries_.pop_front();
}

void output_budget::queue::clear() {
  while (!entries_.empty())
    pop();
}

double output_budget::queue::cost() const {
  std::size_t total = 0, share = 0;
  for (const auto& pending : entries_) {
    for (const auto& item : pending.payloads) {
      total += item->memory();
      share += sizeof(shared_payload) + item->memory() / item->receivers;
    }
  }
  if (total < sdk::large_payload_bytes) return 0;
  const auto age = budget_.pushes_ - entries_.front().number;
  return static_cast<double>(share) * static_cast<double>(age);
}

void output_budget::enforce_limit() {
  std::multimap<double, queue*, std::greater<>> by_cost;
  for (auto* const candidate : queues_)
    if (const auto cost = candidate->cost(); cost > 0) by_cost.emplace(cost, candidate);
  for (const auto& [cost, victim] : by_cost) {
    // The margin keeps the next push from ranking all queues again.
    if (held_ <= limit_ - limit_ / 8) return;
    victim->clear();
    victim->on_abort_();
    aborts_.add();
  }
}

}  // namespace troupe::http
