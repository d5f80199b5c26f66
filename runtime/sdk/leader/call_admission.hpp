/// Decides whether an arriving call gets a record.
#pragma once

#include <cstddef>
#include <optional>

#include <troupe/sdk/options.hpp>

#include "runtime/sdk/leader/call_table.hpp"

namespace troupe::sdk::leader {

/// Owns the limits on open calls. Each attempt counts.
class call_admission {
public:
  struct exceeded_limit {
    const char* reason;
    std::size_t limit;
  };

  explicit call_admission(const option_values& options);

  /// Returns the limit that one more attempt would exceed.
  [[nodiscard]] std::optional<exceeded_limit> check(const call_table& calls,
                                                    const role::recipe::call& message) const;

private:
  std::size_t max_calls_, max_calls_per_session_;
};

}  // namespace troupe::sdk::leader
