/// L, W, # and ranges that wrap around, against a plain calendar.
#include <catch2/catch.hpp>

#include <algorithm>
#include <chrono>

#include <troupe/base/prng.hpp>

#include "core/cron/cron_days.hpp"
#include "fuzz/targets.hpp"

namespace {

using day_list = std::vector<int>;

/// Returns the days of a month that match two fields.
day_list matching_days(std::chrono::year_month month, const std::string& day,
                       const std::string& weekday) {
  const auto parsed = scheduler::cron_days::parse(day, weekday);
  REQUIRE(parsed);
  day_list found;
  for (int each = 1; (month / each).ok(); ++each)
    if (parsed->contains(std::chrono::sys_days{month / each})) found.push_back(each);
  return found;
}

}  // namespace

TEST_CASE("cron days: special forms agree with lists of plain days", "[cron]") {
  for (std::uint64_t seed = 0; seed < 1000; ++seed) {
    INFO("seed " << seed);
    troupe::prng random{seed};
    const auto below = [&](int limit) { return static_cast<int>(random.below(limit)); };
    const auto year = std::chrono::year{1990 + below(200)};
    const auto month = year / (1 + below(12));
    const auto days = [&](const std::string& day, const std::string& weekday) {
      return matching_days(month, day, weekday);
    };
    const int length = days("*", "*").back(), target = 1 + below(31), nth = 1 + below(5);
    CHECK(days("L", "?") == day_list{length});
    CHECK(days("l-" + std::to_string(target - 1), "*") ==
          (target <= length ? day_list{length - target + 1} : day_list{}));

    const auto workdays = days("*", "MON-FRI");
    const auto nearest = *std::min_element(workdays.begin(), workdays.end(), [&](int a, int b) {
      return std::abs(a - target) < std::abs(b - target);
    });
    CHECK(days("LW", "*") == day_list{workdays.back()});
    CHECK(days(std::to_string(target) + "W", "*") ==
          (target <= length ? day_list{nearest} : day_list{}));

    const auto weekday = std::to_string(below(8));
    const auto all = days("*", weekday);
    CHECK(days("?", weekday + "L") == day_list{all.back()});
    CHECK(days("?", weekday + "#" + std::to_string(nth)) ==
          (nth <= std::ssize(all) ? day_list{all[nth - 1]} : day_list{}));
    CHECK(days("*", "Saturday-SUN") == days("*", "0,6"));
    CHECK(days("*", "FRI-TUE/2") == days("*", "5,0,2"));
    CHECK(days("30-2", "*") == days("30,31,1,2", "*"));
  }
}

TEST_CASE("cron days: mutated schedules keep the fuzz target's properties", "[cron]") {
  constexpr std::string_view alphabet = "0159*/-,?#LW= \t";
  for (std::uint64_t seed = 0; seed < 3000; ++seed) {
    troupe::prng random{seed};
    std::string text = "TZ=UTC 0 */5 22-2 L-2,15W,LW 11-2 5#3,1L,6-0";
    for (auto edits = random.below(4); edits > 0; --edits)
      text.replace(random.below(text.size()), random.below(3), random.below(2),
                   alphabet[random.below(alphabet.size())]);
    INFO("seed " << seed << ": " << text);
    REQUIRE_NOTHROW(scheduler_tests::fuzz_schedule(text));
  }
}
