/// Turns the gateways' samples into the rows of `troupe top --paths`.
#pragma once

#include <cstddef>
#include <cstdint>
#include <string>
#include <vector>

#include <troupe/base/path_sampler.hpp>

namespace troupe::compose {

/// The counts are estimates for the whole window.
struct busy_path {
  static constexpr std::size_t max_clients = 3;

  struct client {
    session_id session;  ///< Zero for an HTTP client without a session.
    std::string address;
    std::string user;
    std::uint64_t requests = 0;
  };

  std::string path;
  bool is_below = false;  ///< The row sums the paths below `path` that are in no other row.
  std::uint64_t reads = 0;
  std::uint64_t writes = 0;
  std::vector<client> clients = {};  ///< The busiest is first.
};

/// A path with at least 2 % of the requests has its own row. The other requests are summed at the
/// nearest ancestor where they reach 2 %, or at the root. Each request is thus in exactly one of at
/// most 52 rows. The busiest row is first.
[[nodiscard]] std::vector<busy_path> busiest_paths(const sampled_seconds& seconds);

}  // namespace troupe::compose
