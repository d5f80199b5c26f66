#include <catch2/catch.hpp>

#include <algorithm>
#include <cstdlib>
#include <ctime>

#include "zone_files.hpp"

using namespace scheduler;
using scheduler_tests::at;
using scheduler_tests::zone;

namespace {

const std::vector<std::string> names = {
    "UTC",           "Europe/Berlin",     "America/New_York",  "Australia/Lord_Howe",
    "Asia/Kolkata",  "America/Sao_Paulo", "Africa/Casablanca", "Pacific/Apia",
    "Europe/Dublin", "Antarctica/Troll",  "Asia/Tehran",       "Pacific/Chatham",
    "America/Nuuk",  "America/Caracas",   "Etc/GMT+5",         "Asia/Gaza"};

std::int64_t libc_offset(std::int64_t utc) {
  const auto seconds = static_cast<std::time_t>(utc);
  std::tm local{};
  localtime_r(&seconds, &local);
  return local.tm_gmtoff;
}

TEST_CASE("offsets are those of the C library, for two centuries", "[zone]") {
  for (const auto& name : names) {
    CAPTURE(name);
    const auto here = zone(name);
    REQUIRE(setenv("TZ", name.c_str(), 1) == 0);
    tzset();
    std::int64_t differ = 0;
    // A prime number of seconds, so that all times of the day come up.
    for (auto utc = at(1950, 1, 1); utc < at(2150, 1, 1); utc += 36'011) {
      if (here.at(utc).offset != libc_offset(utc)) ++differ;
    }
    CHECK(differ == 0);
  }
  REQUIRE(unsetenv("TZ") == 0);
  tzset();
}

TEST_CASE("periods are contiguous, and differ from their neighbours", "[zone]") {
  for (const auto& name : names) {
    CAPTURE(name);
    const auto here = zone(name);
    auto now = here.at(at(1990, 1, 1));
    for (int i = 0; i < 400 && now.end != time_zone::always; ++i) {
      const auto next = here.at(now.end);
      CHECK(here.at(now.end - 1).begin == now.begin);
      CHECK(here.at(now.end - 1).end == now.end);
      CHECK(next.begin == now.end);
      now = next;
    }
  }
}

TEST_CASE("periods agree with the C library after the years that Abseil lists", "[zone]") {
  for (const auto& name : names) {
    CAPTURE(name);
    const auto here = zone(name);
    REQUIRE(setenv("TZ", name.c_str(), 1) == 0);
    tzset();
    std::int64_t differ = 0;
    for (auto utc = at(2380, 1, 1); utc < at(3300, 1, 1); utc += 40 * 86400) {
      const auto now = here.at(utc);
      const auto last = std::min(now.end - 1, utc + 200 * 86400);
      if (utc < now.begin || utc >= now.end || libc_offset(utc) != now.offset) ++differ;
      if (libc_offset(last) != now.offset) ++differ;
    }
    CHECK(differ == 0);
  }
  REQUIRE(unsetenv("TZ") == 0);
  tzset();
}

TEST_CASE("the clocks change in Berlin, also in the year 2100", "[zone]") {
  const auto here = zone("Europe/Berlin");
  const auto summer = here.at(at(2026, 7, 1));
  CHECK(summer.begin == at(2026, 3, 29, 1));
  CHECK(summer.end == at(2026, 10, 25, 1));
  CHECK(here.at(at(2100, 7, 1)).offset == 7200);
  CHECK(here.at(at(2100, 12, 1)).offset == 3600);
}

TEST_CASE("a file that is no zone is refused with a reason", "[zone]") {
  CHECK_THAT(read_zone("leapseconds").error().message, Catch::Contains("not a zoneinfo file"));
  CHECK_THAT(read_zone("Europe/Berlim").error().message, Catch::Contains("install tzdata"));
  CHECK_FALSE(read_zone("right/Europe/Berlin"));
}

TEST_CASE("a zone's name leads nowhere else", "[zone]") {
  for (const char* name : {"UTC", "Europe/Berlin", "America/Argentina/Ushuaia", "Etc/GMT+5"})
    CHECK(is_zone_name(name));
  for (const char* name : {"", "/etc/passwd", "../UTC", "Europe//Berlin", "Europe/", "a.b", "a b"})
    CHECK_FALSE(is_zone_name(name));
}

}  // namespace
