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

#include <troupe/base/feature_level.hpp>
#include <troupe/base/operation.hpp>
#include <troupe/base/retry.hpp>

namespace troupe::tree {

/// A request that has taken effect, or whose repetition was answered without one.
struct completed_request {
  retry_record record;
  zxid at;
  std::vector<write_result> results = {};  ///< Of a write to the tree.
};
/// The requests from `first.id` to `last_id` have taken effect, and their results were evicted.
/// An evicted request without an effect appears as the complement of its id.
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
/// the digest.
///
/// Invariant: until its lifetime or its session ends, a request is either found or known to be
/// evicted. Only a request of the same owner, a session or a caller, evicts it.
class retry_store {
public:
  /// How readily a request is throttled.
  enum class urgency : std::uint8_t { new_work, ordinary, finishing };

  void set_max_bytes(std::size_t max_bytes) noexcept { max_bytes_ = max_bytes; }
  [[nodiscard]] std::size_t max_bytes() const noexcept { return max_bytes_; }
  [[nodiscard]] std::size_t bytes() const noexcept { return bytes_; }
  /// Returns the part of `bytes` that identifies the requests whose results were evicted.
  [[nodiscard]] std::size_t evicted_bytes() const noexcept { return evicted_bytes_; }

  /// Valid until the store changes. Null if the request is unknown or evicted.
  [[nodiscard]] const completed_request* find(const retry_key& key) const;
  /// Whether the request has taken effect, and its record was evicted.
  [[nodiscard]] bool was_evicted(const retry_key& key) const;
  [[nodiscard]] bool was_evicted_without_effect(const retry_key& key) const {
    return was_evicted({key.scope, key.account, ~key.id});
  }
  /// Whether the key's owner may add a record. A full store throttles its largest owners, unless
  /// `apply` can make room.
  [[nodiscard]] bool admits(const retry_key& key, urgency need) const;

  /// Adds a transaction's request. An owner that would now be throttled loses its oldest results
  /// instead. `level` is the transaction's: a log from below level 7 replays by its own rule.
  void apply(completed_request request, feature_level level);
  /// Adds an entry of a snapshot.
  void add(completed_request request);
  void add(const evicted_requests& range);
  void end_session(session_id session);
  /// Lets time pass, and removes a bounded number of expired entries. The time between two epochs
  /// does not count, because no client can retry without a leader.
  void advance(std::uint32_t epoch, wall_time now);
  void clear();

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
  /// The leader may have expired an id before this member did, and used it again.
  using id_set = absl::btree_multiset<std::uint64_t>;
  using owner_id = std::pair<retry_scope, std::uint64_t>;
  /// The memory of all accounts of one owner.
  struct usage {
    std::size_t bytes = 0;
    std::size_t result_bytes = 0;  ///< The part in requests that have their results.

    /// Returns at most the memory that the eviction of the owner's results frees.
    [[nodiscard]] std::size_t spare_bytes() const noexcept;
  };
  struct stored_request {
    completed_request request;
    milliseconds expires{0};  ///< On the scale of `age_`.
  };
  struct stored_range {
    std::uint64_t first_id = 0;
    std::int64_t expires_ms : 63 = 0;
    bool is_single : 1 =
        false;  ///< It has one id, as ranges of hashed keys do, and a smaller index.

    [[nodiscard]] milliseconds expires() const noexcept { return milliseconds{expires_ms}; }
  };
  struct account {
    std::deque<stored_request> requests;  ///< Oldest first, as are the ranges.
    std::deque<stored_range> ranges;
    absl::btree_map<std::uint64_t, std::uint64_t> last_ids;  ///< Of longer ranges, by first id.
    id_set single_ids;  ///< Of the other ranges. Callers use `callers_ids_` instead.
    std::uint64_t removed_requests = 0, removed_ranges = 0;  ///< Positions for a `cursor`.
    std::size_t request_bytes = 0;
    milliseconds due{0};  ///< The account's entry in `due_`.

    /// Whether one of the longer ranges has the id.
    [[nodiscard]] bool covers(std::uint64_t id) const;
  };

  using account_entry = std::map<account_id, account>::value_type;

  account_entry& account_of(const retry_key& key, milliseconds expires);
  [[nodiscard]] auto accounts_of(const retry_key& key) const;
  [[nodiscard]] usage usage_of(const retry_key& key) const;
  /// Whether the store, once it has freed `freed` bytes of `owner`, throttles that owner.
  [[nodiscard]] bool throttles(retry_scope scope, const usage& owner, std::size_t limit,
                               std::size_t freed) const;
  [[nodiscard]] bool exceeds_share(const account& owner) const;
  [[nodiscard]] bool must_make_room(const retry_key& key, feature_level level) const;
  /// Returns the account with the owner's oldest result, or null if `key` has the only one.
  [[nodiscard]] account_entry* find_oldest_result(const retry_key& key);
  void charge(const account_id& id, const usage& added);
  void refund(const account_id& id, const usage& removed);
  [[nodiscard]] id_set& single_ids_of(account_entry& entry);
  /// Returns false if the ids do not continue the account's newest range.
  bool extend_newest_range(account_entry& entry, std::uint64_t first_id, std::uint64_t last_id,
                           milliseconds expires);
  void add_range(account_entry& entry, std::uint64_t first_id, std::uint64_t last_id,
                 milliseconds expires);
  void evict_oldest_request(account_entry& entry);
  void remove_oldest_request(account_entry& entry);
  void remove_oldest_range(account_entry& entry);
  void remove_account(account_id id);
  void expire(account_id id, std::size_t& steps);

  std::map<account_id, account> accounts_;
  absl::btree_map<std::pair<std::uint64_t, std::uint64_t>, const completed_request*> index_;
  id_set callers_ids_;  ///< The single ids of all callers, whose retry may have another address.
  absl::btree_map<owner_id, usage> usages_;
  absl::btree_multiset<std::size_t> owner_bytes_;             ///< One entry for each of `usages_`.
  absl::btree_set<std::pair<milliseconds, account_id>> due_;  ///< One entry for each account.
  std::size_t max_bytes_ = std::size_t{1} << 44U;             ///< Offline tools set no limit.
  std::size_t bytes_ = 0;                                     ///< The sum over all accounts.
  std::size_t evictable_bytes_ = 0;  ///< The part in requests outside `retry_scope::caller`.
  std::size_t evicted_bytes_ = 0;    ///< The part in ranges.
  milliseconds age_{0};  ///< The time for which a leader has served. It measures lifetimes.
  std::uint32_t epoch_ = 0;
  wall_time time_;  ///< The time in `epoch_` that `age_` corresponds to.
};

}  // namespace troupe::tree
