/// When a leader sent its pings.
#pragma once

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <deque>
#include <iterator>
#include <optional>

#include <troupe/base/check.hpp>
#include <troupe/base/time.hpp>

namespace troupe::broadcast::zab {

/// Pings can follow each other within microseconds, so only some are recorded. The others count as
/// sent with the recorded one before them. That is too early, which only shortens leases and
/// proofs.
class ping_times {
public:
  explicit ping_times(nanoseconds resolution) : resolution_(resolution) {}

  void sent(std::uint64_t number, monotonic_time now) {
    TROUPE_CHECK(records_.empty() || records_.back().number < number, "pings have rising numbers");
    const bool is_due = records_.empty() || now - records_.back().at >= resolution_;
    if (is_due && records_.size() < max_records) records_.push_back({number, now});
  }
  /// Returns a time that is not after the sending of the ping, if one is known.
  [[nodiscard]] std::optional<monotonic_time> find(std::uint64_t number) const {
    const auto later = std::ranges::upper_bound(records_, number, {}, &record::number);
    if (later == records_.begin()) return std::nullopt;
    return std::prev(later)->at;
  }
  /// No learner will answer an earlier ping.
  void forget_before(std::uint64_t number) {
    while (records_.size() > 1 && records_[1].number <= number)
      records_.pop_front();
  }

private:
  static constexpr std::size_t max_records = 4096;
  struct record {
    std::uint64_t number = 0;
    monotonic_time at;
  };

  const nanoseconds resolution_;
  std::deque<record> records_;  ///< Ascending in both fields.
};

}  // namespace troupe::broadcast::zab
