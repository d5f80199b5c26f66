/// The instances of a service that may get traffic, from the znodes of the discovery recipe.
#pragma once

#include <cstdint>
#include <string>
#include <vector>

#include <troupe/roles/tree.hpp>

namespace dns {

struct endpoint {
  std::string address;  ///< An IP address or a host name.
  std::uint16_t port = 0;
  std::uint32_t weight = 1;
};

/// `znodes` is the subtree at `service`. An instance whose data is not Curator's JSON is left out.
[[nodiscard]] std::vector<endpoint>
available_endpoints(const std::string& service,
                    const std::vector<troupe::role::tree::tree_change>& znodes);

}  // namespace dns
