/// Shares the HTTP gateway's slots for watches and waiting calls among clients.
#pragma once

#include <cstddef>
#include <cstdint>
#include <functional>
#include <map>
#include <optional>
#include <set>
#include <string>

namespace troupe::http {

/// A lone client may use every slot. When all are taken, a new request evicts the newest one of the
/// largest holder, provided that this holder keeps at least as many slots as the newcomer gets. The
/// rule applies first among clients, and then among the groups of the newcomer's own client.
class waiting_slots {
public:
  using ticket = std::uint64_t;
  struct holder {
    std::string client;  ///< A user or an address.
    std::string group;   ///< Tells apart the programs of one client. The client chooses it.
  };

  /// Returns nothing if the request gets no slot. `on_eviction` runs inside a later `take`, when
  /// the slot is already released. It must not call this object.
  [[nodiscard]] std::optional<ticket> take(const holder& owner, std::size_t limit,
                                           std::function<void()> on_eviction);
  /// Does nothing for an evicted slot.
  void release(ticket slot);

  [[nodiscard]] std::size_t size() const noexcept { return slots_.size(); }

private:
  struct client_slots {
    std::size_t count = 0;
    std::map<std::string, std::set<ticket>> groups;  ///< None is empty.

    [[nodiscard]] const std::set<ticket>& largest_group() const;
  };
  struct taken_slot {
    holder owner;
    std::function<void()> on_eviction;
  };

  [[nodiscard]] std::optional<ticket> victim_for(const holder& newcomer) const;

  std::map<ticket, taken_slot> slots_;
  std::map<std::string, client_slots> clients_;  ///< The clients that have a slot.
  ticket next_ = 1;
};

}  // namespace troupe::http
