#include "core/leases.hpp"

#include <algorithm>

namespace locks {

void lease_book::add(std::uint64_t number, lease what) {
  for (const auto& one : what.tokens) {
    const token_key key{one.path, one.token};
    auto& held = tokens_[key];
    held.leases.insert(number);
    for (const auto& node : one.nodes) {
      held.nodes.insert(node);
      by_node_[node] = key;
    }
  }
  auto& newest = by_call_[{what.session, what.request}];
  const auto former = std::exchange(newest, number);
  leases_[number] = std::move(what);
  if (former != 0) drop(former);
}

const lease* lease_book::find(std::uint64_t number) const {
  const auto found = leases_.find(number);
  return found == leases_.end() ? nullptr : &found->second;
}

std::size_t lease_book::count(const std::string& path, troupe::zxid token) const {
  const auto found = tokens_.find({path, token});
  return found == tokens_.end() ? 0 : found->second.leases.size();
}

std::uint64_t lease_book::of_call(troupe::session_id session, std::uint64_t request) const {
  const auto found = by_call_.find({session, request});
  return found == by_call_.end() ? 0 : found->second;
}

std::vector<lease_book::given_back> lease_book::drop(std::uint64_t number) {
  const auto found = leases_.find(number);
  if (found == leases_.end()) return {};
  std::vector<given_back> free;
  for (const auto& one : found->second.tokens) {
    const auto held = tokens_.find({one.path, one.token});
    held->second.leases.erase(number);
    if (!held->second.leases.empty()) continue;
    for (const auto& node : held->second.nodes)
      by_node_.erase(node);
    tokens_.erase(held);
    free.push_back({{one.path, found->second.session, one.token, true}, found->second.permits});
  }
  forget(number);
  return free;
}

std::optional<lease_book::lost_token> lease_book::lost(const std::string& node) {
  const auto found = by_node_.extract(node);
  if (found.empty()) return std::nullopt;
  const auto& key = found.mapped();
  const auto held = tokens_.find(key);
  held->second.nodes.erase(node);
  if (!held->second.nodes.empty()) return std::nullopt;
  const auto& numbers = held->second.leases;
  lost_token gone{leases_.at(*numbers.begin()).session, key.first, key.second, numbers};
  gone.detached = std::all_of(numbers.begin(), numbers.end(),
                              [&](const auto number) { return leases_.at(number).detached; });
  for (const auto number : numbers) {
    auto& parts = leases_.at(number).tokens;
    std::erase_if(parts, [&](const lease::part& one) {
      return one.path == key.first && one.token == key.second;
    });
    if (parts.empty()) forget(number);
  }
  tokens_.erase(held);
  return gone;
}

void lease_book::forget(std::uint64_t number) {
  const auto found = leases_.find(number);
  const call_key key{found->second.session, found->second.request};
  if (const auto newest = by_call_.find(key); newest != by_call_.end() && newest->second == number)
    by_call_.erase(newest);
  leases_.erase(found);
}

}  // namespace locks
