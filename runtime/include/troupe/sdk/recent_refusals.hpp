/// Remembers the refusals of one limit for the health verdict.
/// @internal Not part of the supported interface (docs/reference/interface.md).
#pragma once

#include <array>
#include <chrono>
#include <cstddef>
#include <cstdint>
#include <string>

#include <troupe/base/time.hpp>

namespace troupe::sdk {

/// Counts the refusals of the last five minutes, to within ten seconds.
class recent_refusals {
public:
  void add(monotonic_time now, const std::string& client, std::uint64_t refusals = 1) {
    const auto period = period_of(now);
    auto& current = buckets_[static_cast<std::size_t>(period) % buckets_.size()];
    if (current.period != period) current = {period, 0};
    current.refusals += refusals;
    last_client_ = client;
  }

  [[nodiscard]] std::uint64_t count(monotonic_time now) const noexcept {
    std::uint64_t sum = 0;
    for (const auto& one : buckets_)
      if (period_of(now) - one.period < periods) sum += one.refusals;
    return sum;
  }
  [[nodiscard]] const std::string& last_client() const noexcept { return last_client_; }

private:
  static constexpr std::int64_t periods = 30;
  struct bucket {
    std::int64_t period = 0;
    std::uint64_t refusals = 0;
  };

  static std::int64_t period_of(monotonic_time now) noexcept {
    return now.since_start / std::chrono::seconds{10};
  }

  std::array<bucket, periods> buckets_{};
  std::string last_client_;
};

}  // namespace troupe::sdk
