/// The addresses of instances that are registered by host name.
#pragma once

#include <deque>
#include <map>
#include <string>
#include <vector>

#include <kj/async.h>

#include <troupe/sdk/ports.hpp>

#include "endpoints.hpp"

namespace dns {

/// The gateway resolves host names itself. A CNAME could name only one host, and would hide the
/// service's SRV records from resolvers (RFC 2181, section 10.1). The cache holds every name that a
/// recent query has needed, so the size of the tree bounds it.
class host_cache {
public:
  host_cache(const troupe::sdk::clock& clock, kj::Network& network, kj::Timer& timer)
      : clock_(clock), network_(network), timer_(timer) {}

  /// Starts the lookups that are due. The promise waits briefly if a name is new.
  kj::Promise<void> refresh(const std::vector<endpoint>& endpoints);
  /// Returns the endpoints with each host name replaced by its known addresses. Each host's first
  /// address precedes all second ones, so that a cut list favours no host.
  [[nodiscard]] std::vector<endpoint> resolve(const std::vector<endpoint>& endpoints) const;

private:
  struct host {
    std::vector<std::string> addresses;  ///< Of the last successful lookup.
    troupe::monotonic_time expires_at = {};
    troupe::monotonic_time used_at = {};
    bool is_pending = false;  ///< A lookup runs or is queued.
    kj::Promise<void> lookup = nullptr;
  };

  void evict_unused(troupe::monotonic_time now);
  void start_queued();
  void finish(host& looked_up, troupe::milliseconds lifetime);

  /// A smaller cache evicts nothing.
  static constexpr std::size_t min_eviction_size = 20'000;

  const troupe::sdk::clock& clock_;
  kj::Network& network_;
  kj::Timer& timer_;
  std::size_t eviction_size_ = min_eviction_size;
  std::map<std::string, host> hosts_;
  std::deque<std::string> queued_;
  std::size_t running_ = 0;
  std::vector<kj::Own<kj::PromiseFulfiller<void>>> waiters_;  ///< For the end of all lookups.
};

}  // namespace dns
