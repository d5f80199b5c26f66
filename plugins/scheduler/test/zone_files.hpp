/// Zones of the system, for tests.
#pragma once

#include <chrono>
#include <stdexcept>
#include <string>

#include "zones/zone_files.hpp"

namespace scheduler_tests {

inline scheduler::time_zone zone(const std::string& name) {
  auto read = scheduler::read_zone(name);
  if (!read) throw std::runtime_error(name + ": " + read.error().message);
  return *read;
}

/// Seconds since the epoch of a date and time, as if it were UTC.
inline std::int64_t at(int year, unsigned month, unsigned day, int hour = 0, int minute = 0,
                       int second = 0) {
  using namespace std::chrono;
  const sys_days date{std::chrono::year{year} / std::chrono::month{month} / std::chrono::day{day}};
  return duration_cast<seconds>(date.time_since_epoch()).count() +
         (std::int64_t{hour} * 60 + minute) * 60 + second;
}

}  // namespace scheduler_tests
