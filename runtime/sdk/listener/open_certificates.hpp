/// The client certificates of a port's open connections.
#pragma once

#include <functional>
#include <memory>
#include <utility>
#include <vector>

#include <troupe/base/tls.hpp>

namespace troupe::sdk {

class open_certificates {
public:
  /// The entry ends when `chain` expires with its connection.
  void add(std::weak_ptr<const tls::peer_chain> chain, std::function<void()> revoked) {
    if (entries_.size() == entries_.capacity()) {
      std::erase_if(entries_, [](const entry& known) { return known.chain.expired(); });
      entries_.reserve(2 * entries_.size());  // Keeps the cost of these sweeps constant per entry.
    }
    entries_.push_back({std::move(chain), std::move(revoked)});
  }

  /// Calls and removes the entries that `lists` revokes.
  void notify_revoked(const tls::context& lists) {
    for (auto& known : std::exchange(entries_, {})) {
      const auto chain = known.chain.lock();
      if (chain && lists.revokes(*chain))
        known.revoked();
      else if (chain)
        entries_.push_back(std::move(known));
    }
  }

private:
  struct entry {
    std::weak_ptr<const tls::peer_chain> chain;
    std::function<void()> revoked;
  };
  std::vector<entry> entries_;
};

}  // namespace troupe::sdk
