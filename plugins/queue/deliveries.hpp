/// The messages of one queue that are in flight, in both layouts.
#pragma once

#include <cstddef>
#include <cstdint>
#include <functional>
#include <map>
#include <optional>
#include <set>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "core/receipt.hpp"
#include "lease.hpp"
#include "queue_store.hpp"

namespace queues {

/// Valid for one transaction, which must end with `save`. A take stores one lease. A take below
/// feature level 4 has stored one record with a timer for each message, and such a delivery keeps
/// its layout until it ends.
///
/// A function that gets a receipt refuses the call if that is malformed.
class deliveries {
public:
  /// All three must outlive it.
  deliveries(sdk::txn& txn, const settings& options, queue_store& queue)
      : txn_(txn), options_(options), queue_(queue) {}

  /// Messages without znodes go in flight. Returns their receipts.
  [[nodiscard]] std::vector<std::string>
  begin(std::span<const message> taken, const delivery_info& delivery, troupe::session_id session);

  /// These return false, or nothing, for a stale receipt.
  [[nodiscard]] bool is_current(std::string_view receipt);
  [[nodiscard]] bool ack(std::string_view receipt);
  /// Ends a delivery. The caller decides what becomes of the message.
  [[nodiscard]] std::optional<message> remove(std::string_view receipt);
  /// Also moves a message that has a session to the caller's.
  [[nodiscard]] bool extend(std::string_view receipt, troupe::wall_time deadline);

  /// These handle the timers, and return the overdue messages to the queue.
  void expire_record(const std::string& id);
  void expire_lease(const std::string& name);
  /// Returns some of the session's messages to the queue, and advances `after`, which starts
  /// empty. Returns true if none was left.
  [[nodiscard]] bool release_page(troupe::session_id session, std::string& after);

  void save();

private:
  struct used_lease {
    lease stored;
    std::size_t in_flight_before = 0;
    std::set<troupe::session_id> sessions_before = {};
    std::uint64_t acked = 0;
  };

  /// Null if there is no such lease.
  [[nodiscard]] used_lease* find_lease(std::string_view name);
  /// Null if the receipt is stale.
  [[nodiscard]] used_lease* find_lease(const parsed_receipt& receipt);
  [[nodiscard]] std::optional<message> find_record(const parsed_receipt& receipt);
  void remove_record(const message& held);
  /// Returns the lease's messages whose term is `over` to the queue. Returns false if the
  /// transaction has had no room for all of them.
  bool give_back(lease& stored, const std::function<bool(const lease_term&)>& over,
                 std::string_view reason);
  void save_leases();

  /// The key is the id of a record, or a slash and the name of a lease.
  void add_holder(troupe::session_id session, const std::string& key);
  void forget_holder(troupe::session_id session, const std::string& key);
  /// Indexes some deliveries of earlier leaders. Returns false if the queue is fully indexed.
  [[nodiscard]] bool index_more();
  void watch_caller();

  sdk::txn& txn_;
  const settings& options_;
  queue_store& queue_;
  std::map<std::string, used_lease, std::less<>> leases_;  ///< Read, and not yet saved.
  std::int64_t surplus_change_ = 0;                        ///< See `queue_store::add_surplus`.
  std::uint64_t acked_ = 0;
  std::size_t returned_ = 0;  ///< By timeouts and the ends of sessions.
  bool has_removed_lease_ = false, watches_caller_ = false;
};

/// Refuses the call if the receipt is malformed.
parsed_receipt checked_receipt(std::string_view text);
/// Has one child for each queue from which the session has taken messages.
[[nodiscard]] sdk::znode queues_of(sdk::txn& txn, const std::string& session);

}  // namespace queues
