#include "actors/gateway/http/api/output_budget.hpp"

#include <map>

#include <troupe/base/check.hpp>
#include <troupe/sdk/pacer.hpp>

namespace troupe::http {
namespace {

kj::Exception output_aborted() {
  return {kj::Exception::Type::DISCONNECTED, __FILE__, __LINE__,
          kj::str("the unsent output exceeds half of max_held_bytes")};
}

}  // namespace

output_budget::queue::queue(output_budget& budget)
    : budget_(budget), position_(budget.queues_.insert(budget.queues_.end(), this)) {}

output_budget::queue::~queue() noexcept {
  abort();
  budget_.queues_.erase(position_);
}

void output_budget::queue::push(batch payloads) {
  if (aborted_) return;
  for (const auto& item : payloads)
    budget_.held_ += sizeof(shared_payload) + (item->receivers++ == 0 ? item->memory() : 0);
  entries_.push_back({std::move(payloads), ++budget_.pushes_});
  if (budget_.held_ > budget_.limit_) budget_.enforce_limit();
}

kj::Promise<void>
output_budget::queue::send_next(const std::function<kj::Promise<void>(const batch&)>& write) {
  TROUPE_CHECK(has_next(), "only queued output is written");
  if (aborted_) return output_aborted();
  return writing_.wrap(write(entries_.front().payloads)).then([this] {
    if (!aborted_) pop();
  });
}

void output_budget::queue::pop() {
  for (const auto& item : entries_.front().payloads)
    budget_.held_ -= sizeof(shared_payload) + (--item->receivers == 0 ? item->memory() : 0);
  entries_.pop_front();
}

void output_budget::queue::abort() {
  aborted_ = true;
  if (!writing_.isEmpty()) writing_.cancel(output_aborted());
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
    victim->abort();
    aborts_.add();
  }
}

}  // namespace troupe::http
