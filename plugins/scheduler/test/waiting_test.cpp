/// How long tasks wait.

#include <catch2/catch.hpp>

#include "begun.hpp"
#include "decisions/nodes/ready_index.hpp"

using namespace scheduler;
using scheduler_tests::begun;
using scheduler_tests::desk;
using scheduler_tests::job;
using scheduler_tests::task;

namespace {

/// Looks until all classes were looked at. Adds how often.
duration longest_in(desk& f, int& looks) {
  queue_age found;
  duration longest = 0;
  do {
    found = f.decide([&](book& with) { return queue_age_after(with, found.after); });
    longest = std::max(longest, found.oldest);
    ++looks;
  } while (!found.after.empty());
  return longest;
}

TEST_CASE("the task that waits longest is found in all priorities, until it is given out",
          "[waiting]") {
  auto urgent = task("urgent");
  urgent.priority = 5;
  begun f{{task("a"), urgent}};
  f.pass(7'000);
  f.decide([](book& with) { request_run(with, {"j", {"2"}}); });
  f.pass(1'000);
  int looks = 0;
  CHECK(longest_in(f, looks) == 8'000);
  f.worker("w", 1, "slots: 3");
  CHECK(f.assign().given_out == 3);
  CHECK(longest_in(f, looks) == 1'000);
  f.worker("v", 2);
  CHECK(f.assign().given_out == 1);
  CHECK(longest_in(f, looks) == 0);
  CHECK(looks == 3);
}

TEST_CASE("many kinds of tasks are looked at some after the others", "[waiting]") {
  desk f;
  for (const char* name : {"a", "b"}) {
    auto what = job(name, {});
    for (std::uint32_t i = 1; i <= 700; ++i) {
      what.tasks.push_back(task("t" + std::to_string(i)));
      what.tasks.back().weight = i;
    }
    f.decide([&](book& with) { define_job(with, what); });
    f.decide([&](book& with) { request_run(with, {name, {"1"}}); });
    f.pass(1'000);
  }
  f.tree.stats.max_accesses = 0;
  int looks = 0;
  CHECK(longest_in(f, looks) == 2'000);
  CHECK(looks == 2);
  CHECK(f.tree.stats.max_accesses < 10'000);
}

}  // namespace
