/// The components that follow whether a member serves.
#pragma once

#include <utility>
#include <vector>

#include <caf/actor_addr.hpp>

#include <troupe/roles/broadcast.hpp>

namespace troupe::broadcast {

class serving_listeners {
public:
  void add(role::broadcast::listener listener) { listeners_.push_back(std::move(listener)); }
  void remove(const caf::actor_addr& ended) {
    std::erase_if(listeners_, [&](const auto& each) { return each.pointer()->address() == ended; });
  }
  void clear() noexcept { listeners_.clear(); }

  void announce(role::broadcast::serving_changed message, bool replaced) {
    last_ = std::move(message);
    send(replaced, false);
  }
  /// Repeats the last announcement, because its `valid_until` lies in the future again.
  void renew() const {
    if (last_.serving) send(false, true);
  }

private:
  void send(bool replaced, bool is_renewal) const {
    auto message = last_;
    message.replaced = replaced;
    message.is_renewal = is_renewal;
    for (const auto& listener : listeners_)
      listener.send(message);
  }

  std::vector<role::broadcast::listener> listeners_;
  role::broadcast::serving_changed last_;
};

}  // namespace troupe::broadcast
