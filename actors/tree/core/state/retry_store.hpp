/// The first results of recent requests with a key: writes to the tree, and calls of recipes.
#pragma once

#include <cstddef>
#include <cstdint>
#include <deque>
#include <map>
#include <optional>
#include <utility>
#include <variant>
#include <vector>

#include <absl/container/btree_map.h>
#include <absl/container/btree_set.h>

#include <troupe/base/operation.hpp>
#include <troupe/base/retry.hpp>

namespace troupe::tree {

/// A request that has taken effect.
struct completed_request {
  retry_record record;
  zxid at;
  std::vector<write_result> results = {};  ///< Of a write to the tree.
};
/// The requests from `first.id` to `last_id` have taken effect, and their results were evicted.
struct evicted_requests {
  retry_key first;
  std::uint64_t last_id = 0;
  milliseconds lifetime{0};
};

/// Identifies a request. Only a session has ids of its own: the address of a caller may change.
inline std::pair<std::uint64_t, std::uint64_t> request_of(const retry_key& key) noexcept {
  return {key.scope == retry_scope::session ? key.account : 0, key.id};
}

/// Every member fills it from the transactions, and only the leader decides by it. It is no part of
/// the digest, so members of older releases can ignore the records.
///
/// Invariant: until its lifetime or its session ends, a request is either found or known to be
/// evicted. Only a request of the same account evicts it.
class retry_store {
public:
  /// How readily a request is throttled.
  enum class urgency : std::uint8_t { new_work, ordinary, finishing };

  void set_max_bytes(std::size_t max_bytes) noexcept { max_bytes_ = max_bytes; }
  [[nodiscard]] std::size_t max_bytes() const noexcept { return max_bytes_; }
  [[nodiscard]] std::size_t bytes() const noexcept { return bytes_; }

  /// Valid until the store changes. Null if the request is unknown or evicted.
  [[nodiscard]] const completed_request* find(const retry_key& key) const;
  [[nodiscard]] bool was_evicted(const retry_key& key) const;
  /// Whether the key's account may add a record. A full store throttles its largest accounts.
  [[nodiscard]] bool admits(const retry_key& key, urgency need) const;

  void add(completed_request request);
  void add(const evicted_requests& range);
  void end_session(session_id session);
  /// Lets time pass, and removes a bounded number of expired entries. The time between two epochs
  /// does not count, because no client can retry without a leader.
  void advance(std::uint32_t epoch, wall_time now);
  void clear();

  /// Returns the time for which a leader has served, by which the store measures lifetimes.
  [[nodiscard]] milliseconds age() const noexcept { return age_; }
  /// Returns the age at which the lifetime of every entry so far has ended.
  [[nodiscard]] milliseconds last_expiry() const noexcept { return last_expiry_; }

  /// An account's entries expire in their order, so an owner has one for each class of lifetimes.
  struct account_id {
    retry_scope scope = retry_scope::session;
    std::uint64_t owner = 0;
    unsigned lifetime_class = 0;
    auto operator<=>(const account_id&) const = default;
  };
  /// A position of a snapshot. The store may change between two steps.
  struct cursor {
    account_id account{};
    std::uint64_t request = 0, range = 0;
    std::optional<std::uint64_t> ranges_end = {};
  };
  /// Returns the next entry with its remaining lifetime, or nothing at the end. Requests after
  /// `through` are left out.
  [[nodiscard]] std::optional<std::variant<completed_request, evicted_requests>>
  next(cursor& position, zxid through) const;

private:
  struct stored_request {
    completed_request request;
    milliseconds expires{0};  ///< On the scale of `age_`.
  };
  struct stored_range {
    std::uint64_t first_id = 0;
    milliseconds expires{0};
  };
  struct account {
    std::deque<stored_request> requests;  ///< Oldest first, as are the ranges.
    std::deque<stored_range> ranges;
    absl::btree_map<std::uint64_t, std::uint64_t> last_ids;  ///< Of `ranges`, by their first id.
    std::uint64_t removed_requests = 0, removed_ranges = 0;  ///< Positions for a `cursor`.
    std::size_t request_bytes = 0;
    milliseconds due{0};  ///< The account's entry in `due_`.

    [[nodiscard]] std::size_t bytes() const noexcept;
    [[nodiscard]] bool covers(std::uint64_t id) const;
  };

  account& account_of(const retry_key& key, milliseconds expires);
  [[nodiscard]] auto accounts_of(const retry_key& key) const;
  [[nodiscard]] bool must_evict(retry_scope scope, const account& owner) const;
  void add_range(account& owner, std::uint64_t first_id, std::uint64_t last_id,
                 milliseconds expires);
  void remove_oldest_request(account& owner);
  void remove_account(account_id id);
  void expire(account_id id, std::size_t& steps);

  std::map<account_id, account> accounts_;
  absl::btree_map<std::pair<std::uint64_t, std::uint64_t>, const completed_request*> index_;
  absl::btree_set<std::pair<milliseconds, account_id>> due_;  ///< One entry for each account.
  std::size_t max_bytes_ = std::size_t{1} << 44U;             ///< Offline tools set no limit.
  std::size_t bytes_ = 0;                                     ///< The sum over all accounts.
  std::size_t evictable_bytes_ = 0;  ///< The part in requests outside `retry_scope::caller`.
  milliseconds age_{0}, last_expiry_{0};
  std::uint32_t epoch_ = 0;
  wall_time time_;                         ///< The time in `epoch_` that `age_` corresponds to.
  mutable std::size_t largest_bytes_ = 0;  ///< Of one account; valid until `largest_until_`.
  mutable milliseconds largest_until_{0};
};

}  // namespace troupe::tree
