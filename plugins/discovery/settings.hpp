/// The options and counters of one mount.
#pragma once

#include <cstdint>
#include <memory>
#include <vector>

#include <troupe/base/time.hpp>
#include <troupe/sdk/idle_objects.hpp>
#include <troupe/sdk/metrics.hpp>

#include "address_range.hpp"

namespace services {

namespace sdk = troupe::sdk;

struct settings {
  std::uint64_t max_services = 0, max_instances = 0;
  std::vector<address_range> check_ranges;
  troupe::milliseconds check_timeout{0};
  std::uint32_t check_fall = 0, check_rise = 0, eject_after = 0;
  troupe::milliseconds eject_time{0};
  sdk::counter registered, expired, failed, recovered, ejected, picked;
  sdk::idle_policy idle = {};
};
using shared_settings = std::shared_ptr<const settings>;

}  // namespace services
