/// The faults from which the quarantines follow. Pure.
#pragma once

#include <cstddef>
#include <cstdint>
#include <vector>

#include <troupe/sdk/fault_board.hpp>

namespace troupe::sdk::quarantine {

/// The flags are never cleared, so members can merge their records in any order.
struct fault_record {
  fault_notice notice;
  bool member_back = false;  ///< The reporter has served again since the fault.
  /// The fault stopped a single server, which would run the same work again at every start.
  bool blocks_restart = false;
  /// The fault was resumed or has expired. The record only keeps a late notice from counting.
  bool ended = false;

  /// Whether the fault ended the process.
  [[nodiscard]] bool is_fatal() const noexcept { return notice.outcome != fault_outcome::slow; }
  /// Whether the notice identifies one call, guarded write or timer.
  [[nodiscard]] bool names_one_run() const noexcept {
    return notice.call != call_identity{} || !notice.timer.empty();
  }
  friend bool operator==(const fault_record&, const fault_record&) = default;
};

/// A bounded set of records with distinct notice ids.
class fault_history {
public:
  static constexpr std::size_t max_records = 128;

  fault_history() = default;
  fault_history(const std::vector<fault_record>& records, wall_time evicted_through);

  /// Adds the record, or its flags to the record with the same id. Beyond `max_records` it evicts
  /// the oldest ended record, or else the oldest stall, or else the oldest record.
  void merge(const fault_record& record);
  /// Whether `merge` would change nothing.
  [[nodiscard]] bool covers(const fault_record& record) const;
  [[nodiscard]] const fault_record* find(std::uint64_t id) const;

  [[nodiscard]] const std::vector<fault_record>& records() const noexcept { return records_; }
  [[nodiscard]] wall_time evicted_through() const noexcept { return evicted_through_; }
  friend bool operator==(const fault_history&, const fault_history&) = default;

private:
  void evict();

  std::vector<fault_record> records_;
  /// The time of the newest evicted fatal fault. An unknown notice that is not newer is ignored,
  /// because it may be a copy of an evicted one.
  wall_time evicted_through_;
};

}  // namespace troupe::sdk::quarantine
