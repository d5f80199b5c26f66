#include "actors/gateway/http/core/waiting_slots.hpp"

#include <algorithm>
#include <utility>

#include <troupe/base/check.hpp>

namespace troupe::http {

const std::set<waiting_slots::ticket>& waiting_slots::client_slots::largest_group() const {
  TROUPE_CHECK(!groups.empty(), "a listed client has a waiting slot");
  const auto size_of = [](const auto& group) { return group.second.size(); };
  return std::ranges::max_element(groups, {}, size_of)->second;
}

std::optional<waiting_slots::ticket> waiting_slots::victim_for(const holder& newcomer) const {
  if (clients_.empty()) return std::nullopt;
  const auto count_of = [](const auto& client) { return client.second.count; };
  const auto& largest = std::ranges::max_element(clients_, {}, count_of)->second;
  const auto own = clients_.find(newcomer.client);
  const bool has_slots = own != clients_.end();
  if (largest.count > (has_slots ? own->second.count : 0) + 1)
    return *largest.largest_group().rbegin();
  if (!has_slots) return std::nullopt;
  const auto& groups = own->second.groups;
  const auto own_group = groups.find(newcomer.group);
  const auto& rival = own->second.largest_group();
  if (rival.size() > (own_group == groups.end() ? 0 : own_group->second.size()) + 1)
    return *rival.rbegin();
  return std::nullopt;
}

std::optional<waiting_slots::ticket> waiting_slots::take(const holder& owner, std::size_t limit,
                                                         std::function<void()> on_eviction) {
  if (slots_.size() >= limit) {
    const auto victim = victim_for(owner);
    if (!victim) return std::nullopt;
    const auto notify = std::move(slots_.at(*victim).on_eviction);
    release(*victim);
    notify();
  }
  const auto slot = next_++;
  slots_.emplace(slot, taken_slot{owner, std::move(on_eviction)});
  auto& client = clients_[owner.client];
  ++client.count;
  client.groups[owner.group].insert(slot);
  return slot;
}

void waiting_slots::release(ticket slot) {
  const auto entry = slots_.extract(slot);
  if (entry.empty()) return;
  const auto& owner = entry.mapped().owner;
  auto& client = clients_.at(owner.client);
  auto& group = client.groups.at(owner.group);
  group.erase(slot);
  if (group.empty()) client.groups.erase(owner.group);
  if (--client.count == 0) clients_.erase(owner.client);
}

}  // namespace troupe::http
