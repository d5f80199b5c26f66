#include "actors/tree/core/reading/watch_budget.hpp"

#include <algorithm>

#include <troupe/base/check.hpp>
#include <troupe/base/text.hpp>

namespace troupe::tree {

void watch_budget::open(account& holder, const std::string& client) {
  TROUPE_CHECK(!holder.client_, "a connection has one account for its watches");
  holder.client_ = clients_.try_emplace(client).first;
  ++(*holder.client_)->second.accounts;
}

void watch_budget::close(account& holder) {
  if (!holder.client_) return;
  TROUPE_CHECK(holder.bytes_ == 0, "a closed account has no watches");
  if (--(*holder.client_)->second.accounts == 0) clients_.erase(*holder.client_);
  holder.client_.reset();
}

bool watch_budget::admits(const account& holder, std::uint64_t cost) const noexcept {
  if (limit_ == 0) return true;
  const auto client_bytes = (*holder.client_)->second.bytes;
  const auto left_by_others = limit_ - std::min(limit_, bytes_ - client_bytes);
  const auto capacity = left_by_others / 8 * 7;
  if (client_bytes + cost > capacity) return false;
  constexpr std::uint64_t steps = 64, free_steps = 47;
  const auto filled = (client_bytes + cost) * steps / capacity;
  return holder.bytes_ + cost <= capacity >> (filled - std::min(filled, free_steps));
}

bool watch_budget::charge(account& holder, std::size_t path_size) {
  if (!holder.client_) return true;
  auto& [client, usage] = **holder.client_;
  const auto cost = watch_bytes + path_size;
  if (!admits(holder, cost)) {
    ++refusals_;
    refused_client_ = client;
    refused_bytes_ = usage.bytes;
    return false;
  }
  holder.bytes_ += cost;
  usage.bytes += cost;
  bytes_ += cost;
  return true;
}

void watch_budget::release(account& holder, std::size_t path_size) {
  if (!holder.client_) return;
  const auto cost = watch_bytes + path_size;
  TROUPE_CHECK(holder.bytes_ >= cost, "a released watch was charged");
  holder.bytes_ -= cost;
  (*holder.client_)->second.bytes -= cost;
  bytes_ -= cost;
}

std::string watch_budget::refusal_reason() const {
  return formatted("the watch was not set: it exceeds the share of {}, whose watches take {} of {} "
                   "bytes (max_watch_bytes of tree.znode); remove watches, use one recursive watch "
                   "for a subtree, or raise that option",
                   refused_client_, refused_bytes_, limit_);
}

}  // namespace troupe::tree
