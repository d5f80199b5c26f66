#include "zones/zone_files.hpp"

#include <filesystem>
#include <fstream>

#include <troupe/base/text.hpp>

namespace scheduler {

namespace {

constexpr const char* folder = "/usr/share/zoneinfo/";

}  // namespace

troupe::result<time_zone> read_zone(const std::string& name) {
  if (!is_zone_name(name))
    return troupe::failure{troupe::formatted(
        "\"{}\" is not the name of a time zone; write one such as Europe/Berlin", name)};
  std::error_code unreadable;
  if (std::filesystem::is_directory(folder + name, unreadable)) {
    return troupe::failure{troupe::formatted(
        "\"{}\" is a group of time zones; name one of those in {}{}, in the form {}/NAME", name,
        folder, name, name)};
  }
  // Abseil caches failures, so it must not look for a zone that may be installed later.
  if (!std::ifstream{folder + name}) {
    return troupe::failure{troupe::formatted(
        "the time zone {} is not in {}; correct the name, or install tzdata (on Debian 13, also "
        "tzdata-legacy) on every server and wherever you check job files",
        name, folder)};
  }
  // With an absolute path, the variables TZ and TZDIR have no effect.
  if (absl::TimeZone zone; absl::LoadTimeZone(folder + name, &zone)) return time_zone{zone};
  return troupe::failure{troupe::formatted("{}{} is not a zoneinfo file, or is one with leap "
                                           "seconds (right/...); name a zone such as Europe/Berlin",
                                           folder, name)};
}

}  // namespace scheduler
