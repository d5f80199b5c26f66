/// Warns operators before the tree reaches `max_bytes`.
#pragma once

#include <cstdint>
#include <string>

#include <troupe/sdk/metrics.hpp>

namespace troupe::tree {

/// Every member has one, because any member can become the leader that enforces its own limit.
class size_monitor {
public:
  /// `limit` in bytes. Zero: none.
  size_monitor(std::uint64_t limit, sdk::metrics& metrics);

  /// Call whenever the size may have changed. Logs when it passes 80 % of the limit.
  void observe(std::uint64_t size);
  /// Sets the metrics.
  void publish() const;
  /// For the health page. Empty below 80 % of the limit.
  [[nodiscard]] std::string warning() const;

private:
  [[nodiscard]] bool is_nearly_full() const noexcept {
    return limit_ != 0 && size_ >= limit_ / 10 * 8;
  }

  std::uint64_t limit_;
  std::uint64_t size_ = 0;
  bool logged_ = false;  ///< Stays true until the size falls below 70 %, so the log is not flooded.
  sdk::gauge size_bytes_, max_bytes_, nearly_full_;
};

}  // namespace troupe::tree
