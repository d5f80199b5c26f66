/// The messages of one take, in one znode that is written once.
#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <set>
#include <span>
#include <string>
#include <vector>

#include <troupe/sdk/txn.hpp>

#include "message.hpp"

namespace queues {

/// The timer's key is the queue's name, a slash and the lease's name.
inline constexpr const char* lease_timer = "lease";

/// Until when, and for which session, a message stays in flight.
struct lease_term {
  std::int64_t deadline_ms = 0;     ///< Elapsed time.
  troupe::session_id session = {};  ///< If set, its end returns the message.

  auto operator<=>(const lease_term&) const = default;
};

/// A stored lease, as one transaction reads and changes it. Each message has its own term, which
/// the small child `terms` records. A lease exists while one of its messages is in flight, and
/// its one timer is due no later than the earliest deadline.
class lease {
public:
  /// `timer` must be due at the deadline in `delivery`.
  static void create(sdk::txn& txn, const sdk::znode& node, std::span<const message> taken,
                     const delivery_info& delivery, troupe::session_id session,
                     const std::string& timer);
  /// A corrupt record reads as one corrupt message whose deadline has passed.
  [[nodiscard]] static std::optional<lease> read(sdk::txn& txn, const sdk::znode& node);

  [[nodiscard]] bool is_corrupt() const noexcept { return is_corrupt_; }
  [[nodiscard]] bool has_groups() const noexcept { return has_groups_; }
  [[nodiscard]] const consumer_id& consumer() const noexcept { return delivery_.consumer; }
  /// The end of the visibility timeout that the take has set, whatever was extended since.
  [[nodiscard]] std::int64_t first_deadline_ms() const noexcept { return first_term_.deadline_ms; }
  /// The number of positions, including those whose delivery has ended.
  [[nodiscard]] std::size_t size() const noexcept { return terms_.size(); }
  [[nodiscard]] std::size_t in_flight() const noexcept { return in_flight_; }
  /// Returns nothing unless a message is in flight at this position.
  [[nodiscard]] std::optional<lease_term> term_at(std::size_t position) const;
  /// The sessions whose end would return a message.
  [[nodiscard]] std::set<troupe::session_id> sessions() const;

  /// For these three, a message must be in flight at the position.
  [[nodiscard]] message message_at(std::size_t position, bool with_data) const;
  void end(std::size_t position);
  void extend(std::size_t position, lease_term term);
  void note_timer_fired() noexcept { is_changed_ = needs_timer_ = true; }

  /// Writes the changed terms, or deletes the lease after its last message. After only `end`, no
  /// znode is added or grows.
  void save(sdk::txn& txn, const std::string& queue);

private:
  lease(sdk::znode node, const troupe::tree_view::node_facts& found);

  void decode_record();
  void decode_terms(const troupe::blob& stored);
  void write_terms(sdk::txn& txn) const;

  sdk::znode node_;
  troupe::blob record_;
  delivery_info delivery_;
  lease_term first_term_;  ///< The term that the take gave to all messages.
  std::vector<std::optional<lease_term>> terms_;
  std::size_t in_flight_ = 0;  ///< The number of `terms_` that are set.
  std::string timer_;
  bool has_moved_timer_ = false;  ///< `timer_` is not the one that the take has set.
  bool has_children_ = false, has_groups_ = false, is_corrupt_ = false;
  bool is_changed_ = false, needs_timer_ = false;
};

}  // namespace queues
