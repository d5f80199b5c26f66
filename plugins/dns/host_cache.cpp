#include "host_cache.hpp"

#include <algorithm>
#include <array>
#include <chrono>
#include <set>
#include <sstream>
#include <utility>

#include <kj/async-io.h>

#include <troupe/sdk/log.hpp>
#include <troupe/sdk/sockets.hpp>

namespace dns {
namespace {

constexpr std::size_t max_lookups_at_once = 8;
constexpr std::chrono::seconds address_lifetime{30}, failure_lifetime{5};
/// Other datagrams wait meanwhile.
constexpr auto max_lookup_wait = 200 * kj::MILLISECONDS;

/// KJ shows the result of a lookup only as text: `10.0.0.1:0,[::1]:0`.
std::vector<std::string> addresses_of(kj::NetworkAddress& found) {
  std::vector<std::string> addresses;
  std::istringstream list{found.toString().cStr()};
  for (std::string address; std::getline(list, address, ',');) {
    address.resize(std::min(address.rfind(':'), address.size()));
    if (address.starts_with('[')) address = address.substr(1, address.size() - 2);
    if (!ip_bytes(address).empty()) addresses.push_back(address);
  }
  std::ranges::sort(addresses);
  return addresses;
}

}  // namespace

kj::Promise<void> host_cache::refresh(const std::vector<endpoint>& endpoints) {
  const auto now = clock_.now();
  bool has_new_name = false;
  for (const auto& instance : endpoints) {
    const auto& name = instance.address;
    // KJ would take the text behind a colon for a port, or for the path of a socket.
    if (name.find(':') != std::string::npos || !ip_bytes(name).empty()) continue;
    const bool is_new = !hosts_.contains(name);
    has_new_name = has_new_name || is_new;
    auto& known = hosts_[name];
    known.used_at = now;
    if ((is_new || known.expires_at <= now) && !std::exchange(known.is_pending, true))
      queued_.push_back(name);
  }
  if (hosts_.size() >= eviction_size_) evict_unused(now);
  start_queued();
  if (!has_new_name) return kj::READY_NOW;
  auto idle = kj::newPromiseAndFulfiller<void>();
  std::erase_if(waiters_, [](auto& waiter) { return !waiter->isWaiting(); });
  waiters_.push_back(kj::mv(idle.fulfiller));
  return idle.promise.exclusiveJoin(timer_.afterDelay(max_lookup_wait));
}

std::vector<endpoint> host_cache::resolve(const std::vector<endpoint>& endpoints) const {
  std::vector<std::vector<endpoint>> rounds(1);  // Round i has the i-th addresses.
  std::set<const host*> seen;
  for (const auto& instance : endpoints) {
    const auto known = hosts_.find(instance.address);
    if (known == hosts_.end()) {
      if (!ip_bytes(instance.address).empty()) rounds.front().push_back(instance);
    } else if (seen.insert(&known->second).second) {
      std::array<std::size_t, 2> counts{};  // A response has only IPv4 or only IPv6 addresses.
      for (const auto& address : known->second.addresses) {
        const auto round = counts.at(address.find(':') == std::string::npos ? 0 : 1)++;
        if (round == rounds.size()) rounds.emplace_back();
        rounds[round].push_back({address, instance.port, instance.weight});
      }
    }
  }
  std::vector<endpoint> resolved;
  for (const auto& round : rounds)
    resolved.insert(resolved.end(), round.begin(), round.end());
  return resolved;
}

void host_cache::evict_unused(troupe::monotonic_time now) {
  const auto is_unused = [now](const host& known) {
    return now - known.used_at > address_lifetime;
  };
  for (auto& name : std::exchange(queued_, {})) {
    if (is_unused(hosts_.at(name)))
      hosts_.erase(name);
    else
      queued_.push_back(std::move(name));
  }
  std::erase_if(hosts_, [&](const auto& entry) {
    return !entry.second.is_pending && is_unused(entry.second);
  });
  eviction_size_ = std::max(min_eviction_size, 2 * hosts_.size());
}

void host_cache::start_queued() {
  for (; !queued_.empty() && running_ < max_lookups_at_once; queued_.pop_front()) {
    ++running_;
    const auto name = queued_.front();
    auto* const entry = &hosts_.at(name);
    entry->lookup = kj::evalNow([&] { return network_.parseAddress(name.c_str()); })
                        .then(
                            [this, entry](kj::Own<kj::NetworkAddress>&& found) {
                              entry->addresses = addresses_of(*found);
                              finish(*entry, address_lifetime);
                            },
                            [this, entry, name](kj::Exception&& error) {
                              troupe::sdk::log::debug(
                                  "dns_host_unresolved",
                                  {{"host", name}, {"reason", troupe::sdk::reason_of(error)}});
                              finish(*entry, failure_lifetime);
                            })
                        .eagerlyEvaluate(nullptr);
  }
}

void host_cache::finish(host& looked_up, troupe::milliseconds lifetime) {
  looked_up.is_pending = false;
  looked_up.expires_at = clock_.now() + lifetime;
  --running_;
  start_queued();
  if (running_ > 0) return;
  for (auto& waiter : std::exchange(waiters_, {}))
    waiter->fulfill();
}

}  // namespace dns
