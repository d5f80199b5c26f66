/// Limits the memory that the tree, each mount and all bulk data may take, and checks the quotas
/// of decisions.
#pragma once

#include <cstdint>
#include <deque>
#include <memory>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include <troupe/base/ids.hpp>

#include "actors/tree/core/state/state.hpp"

namespace troupe::tree {

/// By how much a transaction changes the usage of one quota, or of one group.
struct quota_growth {
  const quota_table::entry* quota = nullptr;
  bool is_checked = false;  ///< The limits of `quota` apply to one of the writes.
  /// One of the writes is outside the mounts that have `marks_new_work`.
  bool is_unmarked = false;
  quota_usage more = {};
  std::int64_t deleted = 0;  ///< Znodes.
};

/// A hard limit that a write would exceed.
struct quota_excess {
  const quota_table::entry* quota = nullptr;
  bool of_bytes = false;
  std::int64_t limit = 0, size = 0;

  /// Names the quota, and its largest object if `caller` may see that.
  [[nodiscard]] decision_refused refusal(const state& committed, const identities& caller,
                                         wall_time now) const;
};
/// A growth up to `free` passes even a full quota.
[[nodiscard]] inline std::optional<quota_excess>
find_quota_excess(const quota_table::entry& quota, quota_usage more, quota_usage free = {}) {
  auto size = quota.shared->usage;
  size += quota.shared->in_flight;
  size += -quota.shared->reclaimable;
  size += more;
  const auto& limits = quota.limits;
  if (limits.bytes_hard > -1 && more.bytes > free.bytes && size.bytes > limits.bytes_hard)
    return quota_excess{&quota, true, limits.bytes_hard, size.bytes};
  if (limits.count_hard > -1 && more.count > free.count && size.count > limits.count_hard)
    return quota_excess{&quota, false, limits.count_hard, size.count};
  return std::nullopt;
}

/// By how many bytes a transaction changes the tree and its mounts.
struct tree_growth {
  std::int64_t total = 0;
  std::vector<std::pair<const mount_table::mount*, std::int64_t>> by_mount;
  bool deletes = false;                     ///< The transaction deletes a znode.
  std::vector<quota_growth> by_quota = {};  ///< Without the ends of sessions and undos.

  /// `mount` may be null.
  void add(const mount_table::mount* mount, std::int64_t bytes) {
    total += bytes;
    if (mount == nullptr) return;
    for (auto& [known, sum] : by_mount) {
      if (known != mount) continue;
      sum += bytes;
      return;
    }
    by_mount.emplace_back(mount, bytes);
  }
  void add(const quota_table::entry& quota, bool is_checked, bool is_marked, quota_usage more);
  /// Judges a decision as a whole, so that data can move within a full quota.
  [[nodiscard]] std::optional<quota_excess> exceeded_quota(bool is_new_work) const;
  void clear() noexcept {
    by_quota.clear();
    total = 0;
    by_mount.clear();
    deletes = false;
  }
};

/// Counts the growth of the transactions in flight, so that pipelined writes cannot overshoot.
class size_budget {
public:
  enum class writer : std::uint8_t {
    client,    ///< Also a recipe that accepts new work. All limits apply.
    claimant,  ///< A client that creates a small ephemeral znode, as kazoo does to take a message.
    recipe,    ///< Gets a tenth more, so that it can finish work that it has accepted.
  };
  /// A limit that a transaction would exceed.
  struct excess {
    enum class kind : std::uint8_t { tree, mount, bulk };
    kind of = kind::tree;
    std::uint64_t limit = 0;
    std::string mount = {};      ///< Empty for `kind::tree`.
    std::int64_t too_young = 0;  ///< As in `idle_bytes`.

    [[nodiscard]] std::string message() const;
  };
  struct bulk_usage {
    std::int64_t bytes = 0;
    std::int64_t limit = 0;  ///< Three quarters of the room that the other znodes leave.
  };
  struct idle_bytes {
    std::int64_t reclaimable = 0;  ///< `check` does not count them.
    std::int64_t too_young = 0;    ///< Of empty objects that may not go yet.
  };

  /// `limit` is that of the tree, in bytes. Zero: none, also for bulk data.
  size_budget(const state& committed, std::uint64_t limit) : committed_(committed), limit_(limit) {}

  void set_limit(std::uint64_t limit) noexcept { limit_ = limit; }
  [[nodiscard]] std::uint64_t limit() const noexcept { return limit_; }
  /// Of the mount, or of the tree if `mount` is null.
  void set_idle_bytes(const mount_table::mount* mount, idle_bytes bytes);
  void clear_idle_bytes() noexcept { idle_.clear(); }
  [[nodiscard]] std::int64_t reclaimable(const mount_table::mount* mount) const noexcept {
    return idle_in(mount).reclaimable;
  }

  [[nodiscard]] std::optional<excess> check(const tree_growth& growth, writer by) const;
  /// With the transactions in flight.
  [[nodiscard]] bulk_usage bulk() const { return bulk(true); }
  /// The same as if the reclaimable data had gone.
  [[nodiscard]] bulk_usage needed_bulk() const { return bulk(false); }
  [[nodiscard]] std::int64_t tree_bytes() const;
  [[nodiscard]] std::int64_t mount_bytes(const mount_table::mount& mount) const;

  void proposed(zxid at, const tree_growth& growth);
  void applied(zxid at);
  void clear();

private:
  struct pending_growth {
    zxid at;
    std::size_t slot = 0;  ///< In `in_flight_`.
    std::int64_t bytes = 0;
  };

  struct pending_usage {
    zxid at;
    std::shared_ptr<quota_table::account> of;
    quota_usage more;
  };

  void apply_usage(zxid at);
  [[nodiscard]] idle_bytes idle_in(const mount_table::mount* mount) const noexcept;
  [[nodiscard]] bulk_usage bulk(bool counts_reclaimable) const;
  void add(pending_growth growth);

  const state& committed_;
  std::uint64_t limit_;
  std::deque<pending_growth> pending_;
  std::deque<pending_usage> pending_usage_;
  /// The sums of `pending_`: first the tree's, then one for each mount.
  std::vector<std::int64_t> in_flight_ = std::vector<std::int64_t>(1);
  std::vector<idle_bytes> idle_;  ///< In the same order.
};

}  // namespace troupe::tree
