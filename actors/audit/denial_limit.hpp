/// Bounds the lines that denied requests cause, so that a flood cannot displace other records.
#pragma once

#include <chrono>
#include <cstdint>
#include <map>
#include <string>
#include <utility>

#include <troupe/base/time.hpp>

namespace troupe::audit {

class denial_limit {
public:
  static constexpr std::chrono::seconds period{10};
  static constexpr std::uint64_t max_per_address = 1000;  ///< In one period.
  static constexpr std::uint64_t max_total = 10'000;      ///< In one period.

  /// By client address. The empty key counts the addresses that have no line in the period.
  using counts = std::map<std::string, std::uint64_t>;

  /// Returns whether the denial gets a line, and otherwise counts it as omitted.
  bool admit(const std::string& address, monotonic_time now) {
    if (now - period_start_ >= period) {
      period_start_ = now;
      admitted_.clear();
      total_ = 0;
    }
    const auto known = admitted_.find(address);
    if (total_ < max_total && (known == admitted_.end() || known->second < max_per_address)) {
      ++admitted_[address];
      ++total_;
      return true;
    }
    const bool is_named = known != admitted_.end() && omitted_.size() < max_total;
    ++omitted_[is_named ? address : std::string{}];
    return false;
  }

  [[nodiscard]] bool has_omitted() const noexcept { return !omitted_.empty(); }
  counts take_omitted() { return std::exchange(omitted_, {}); }

private:
  monotonic_time period_start_;
  counts admitted_;  ///< The lines of the current period. Their sum is `total_`.
  std::uint64_t total_ = 0;
  counts omitted_;
};

}  // namespace troupe::audit
