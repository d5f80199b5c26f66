/// The system's time zones.
#pragma once

#include <functional>
#include <map>
#include <string>

#include <troupe/base/result.hpp>

#include "core/cron/time_zone.hpp"

namespace scheduler {

/// Zones by name; "" is UTC. What is in it never changes, so decisions may use it on any thread.
using zone_table = std::map<std::string, time_zone, std::less<>>;

/// Reads a zone of the zoneinfo database. It blocks, so a server uses `zone_reader`.
troupe::result<time_zone> read_zone(const std::string& name);

}  // namespace scheduler
