/// Warns operators before the tree or a mount reaches its limit.
#pragma once

#include <cstdint>
#include <string>
#include <utility>
#include <vector>

#include <troupe/sdk/metrics.hpp>

#include "actors/tree/core/tree.hpp"

namespace troupe::tree {

/// Every member has one, because any member can become the leader that enforces its own limit.
class size_monitor {
public:
  /// `limit` in bytes. Zero: none.
  size_monitor(std::uint64_t limit, sdk::metrics& metrics);

  void set_limit(std::uint64_t limit) noexcept { limit_ = limit; }
  /// Call whenever the size may have changed. Logs when it passes 80 % of the limit.
  void observe(const tree& of);
  /// Sets the metrics, and adds status facts. Those named `warning` appear on the health page.
  void report(const tree& of, std::vector<std::pair<std::string, std::string>>& facts) const;

private:
  [[nodiscard]] bool is_nearly_full() const noexcept {
    return limit_ != 0 && needed_ >= limit_ / 10 * 8;
  }

  std::uint64_t limit_;
  std::uint64_t size_ = 0;
  std::uint64_t needed_ = 0;  ///< The size without the data that may go.
  bool logged_ = false;  ///< Stays true until the size falls below 70 %, so the log is not flooded.
  sdk::metrics& metrics_;
};

}  // namespace troupe::tree
