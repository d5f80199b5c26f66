/// The grants that this leader has sent, and the releases that dropped leases are waiting for.
#pragma once

#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "core/calls/lock_call.hpp"
#include "core/leases.hpp"

namespace locks {

class grant_ledger {
public:
  /// The client's confirmation of a drop waits until the last copy of this is destroyed.
  using drop_guard = std::shared_ptr<const void>;
  /// A lock, or a call's permits, whose last lease was dropped.
  struct pending_release {
    lease_release decision;
    party holder;
    std::uint64_t request = 0;
    std::string node;
    drop_guard guard;
  };

  /// Leases get numbers above `first_number`, which must differ from term to term.
  explicit grant_ledger(std::uint64_t first_number) : last_number_(first_number) {}

  /// Records a grant to one attempt, and returns its lease. It replaces the call's earlier lease.
  std::uint64_t record(const lock_call& call);
  /// Returns a number for a lease that holds nothing.
  std::uint64_t empty_lease() noexcept { return ++last_number_; }
  /// The znode was deleted. Returns the token that has thereby lost its leases, if any.
  std::optional<lease_book::lost_token> deleted(const std::string& node) {
    return leases_.lost(node);
  }
  /// Whether the znode belongs to a lease, or to a release that is still pending.
  [[nodiscard]] bool covers(const std::string& node) const;
  [[nodiscard]] const lease_book& leases() const noexcept { return leases_; }

  void drop(std::uint64_t number, const drop_guard& guard);
  /// Omits the releases of locks that their party has been granted again.
  [[nodiscard]] std::vector<pending_release> take_releases();
  void postpone(pending_release pending) { releases_.push_back(std::move(pending)); }
  [[nodiscard]] const std::vector<pending_release>& releases() const noexcept { return releases_; }

private:
  void pin_reentered(lease& granted);

  lease_book leases_;
  std::vector<pending_release> releases_;
  std::uint64_t last_number_;
};

}  // namespace locks
