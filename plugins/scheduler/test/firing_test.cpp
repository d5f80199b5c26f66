#include <catch2/catch.hpp>
#include <rapidcheck.h>

#include "core/cron/firing.hpp"

using namespace scheduler;

namespace {

using list = std::vector<instant>;

constexpr instant one_minute = 60'000;
const schedule every_minute = interval_schedule{one_minute};

TEST_CASE("what is due in time is fired, whatever the policy", "[firing]") {
  for (const auto policy :
       {misfire_policy::fire_once, misfire_policy::fire_all, misfire_policy::skip}) {
    misfire_rules rules{policy};
    const auto due = due_within(every_minute, 10 * one_minute, 11 * one_minute + 5, rules, 10);
    CHECK(due.fire == list{11 * one_minute});
    CHECK(due.newest == 11 * one_minute);
    CHECK_FALSE(due.dropped);
  }
}

TEST_CASE("missed instants: one for all, the newest, or none", "[firing]") {
  misfire_rules rules;
  rules.tolerance = 10'000;
  const auto now = 100 * one_minute + 30'000;
  const auto once = due_within(every_minute, 10 * one_minute, now, rules, 10);
  CHECK(once.fire == list{100 * one_minute});
  CHECK(once.dropped == std::pair{11 * one_minute, 99 * one_minute});
  CHECK(once.newest == 100 * one_minute);

  rules.policy = misfire_policy::fire_all;
  rules.most_missed = 3;
  const auto all = due_within(every_minute, 10 * one_minute, now, rules, 10);
  CHECK(all.fire == list{98 * one_minute, 99 * one_minute, 100 * one_minute});
  CHECK(all.dropped == std::pair{11 * one_minute, 97 * one_minute});
  CHECK_FALSE(due_within(every_minute, 97 * one_minute, now, rules, 10).dropped);

  rules.policy = misfire_policy::skip;
  const auto none = due_within(every_minute, 10 * one_minute, now, rules, 10);
  CHECK(none.fire.empty());
  CHECK(none.dropped == std::pair{11 * one_minute, 100 * one_minute});
  CHECK(none.newest == 100 * one_minute);
}

TEST_CASE("what is older than the start deadline is not made up for", "[firing]") {
  misfire_rules rules{misfire_policy::fire_all, 1000, 10'000, 3 * one_minute};
  const auto due = due_within(every_minute, 0, 100 * one_minute, rules, 10);
  CHECK(due.fire == list{97 * one_minute, 98 * one_minute, 99 * one_minute, 100 * one_minute});
  CHECK(due.dropped == std::pair{one_minute, 96 * one_minute});
  // Nor what is not so late that it counts as missed.
  rules.tolerance = 60 * one_minute;
  CHECK(due_within(every_minute, 90 * one_minute, 100 * one_minute, rules, 10).fire == due.fire);
}

TEST_CASE("more than fits at once is fired by the next calls", "[firing]") {
  misfire_rules rules;
  rules.tolerance = 60 * one_minute;
  const auto first = due_within(every_minute, 0, 10 * one_minute, rules, 4);
  CHECK(first.fire == list{one_minute, 2 * one_minute, 3 * one_minute, 4 * one_minute});
  CHECK(first.newest == 4 * one_minute);
}

TEST_CASE("each instant is fired at most once, however time is cut into pieces", "[firing]") {
  const bool held = rc::check([] {
    misfire_rules rules;
    rules.policy = static_cast<misfire_policy>(*rc::gen::inRange(0, 3));
    rules.tolerance = *rc::gen::inRange<instant>(0, 3 * one_minute);
    rules.start_deadline = *rc::gen::inRange<instant>(0, 5 * one_minute);
    const auto steps = *rc::gen::container<std::vector<instant>>(
        rc::gen::inRange<instant>(-2 * one_minute, 10 * one_minute));  // the clock may go back
    instant now = 100 * one_minute, last = now;
    for (const auto step : steps) {
      now += step;
      const auto due = due_within(every_minute, last, now, rules, 5);
      instant previous = last;
      for (const auto one : due.fire) {
        RC_ASSERT(one > previous && one <= now && one % one_minute == 0);
        previous = one;
      }
      if (due.newest) {
        RC_ASSERT(*due.newest >= previous && *due.newest <= now);
        last = *due.newest;
      } else {
        RC_ASSERT(due.fire.empty() && (now < last || now / one_minute == last / one_minute));
      }
    }
  });
  CHECK(held);
}

}  // namespace
