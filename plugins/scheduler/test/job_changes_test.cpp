/// The log's description of a new definition.
#include <string>

#include <catch2/catch.hpp>

#include "codec/job_changes.hpp"
#include "desk.hpp"

namespace scheduler_tests::job_changes {
namespace {

using namespace scheduler;

TEST_CASE("a redefinition names its keys and values as a job file does", "[definitions]") {
  const auto before = job("j", {task("a"), task("b")});
  auto after = job("j", {task("c"), task("a")});
  after.schedule = "0 3 * * *";
  after.overlap.policy = overlap_policy::forbid;
  after.on_failure.queue = "failed";
  after.tasks.back().needs.labels = {"van", "north"};
  after.tasks.back().retry.backoff = 300'000;
  CHECK(describe_changes(before, after) ==
        "schedule: none -> 0 3 * * *; overlap: allow -> forbid; on_failure.queue: none -> failed; "
        "task c added; task a: labels: none -> van, north; task a: backoff: 1s -> 5m; "
        "task b removed");
  CHECK(describe_changes(before, job("j", {task("b"), task("a")})) ==
        "the order of the tasks changed");
}

TEST_CASE("a redefinition shows no value that may hold a secret", "[definitions]") {
  const auto before = job("j", {task("a")});
  auto after = before;
  auto& changed = after.tasks.front();
  after.parameters = after.on_failure.webhook = changed.payload = changed.command = "hunter2";
  after.env = changed.env = {{"PASSWORD", "hunter2"}};
  const std::string expected =
      "parameters changed; env changed; on_failure.webhook changed; task a: payload changed; "
      "task a: command changed; task a: env changed";
  CHECK(describe_changes(before, after) == expected);
  CHECK(describe_changes(after, before) == expected);
}

TEST_CASE("a large redefinition has a short description", "[definitions]") {
  auto after = job("j", {});
  after.skip_dates.assign(500, "12-24");
  for (int i = 0; i < 1'000; ++i)
    after.tasks.push_back(task("t" + std::to_string(i)));
  const auto text = describe_changes(job("j", {}), after);
  CHECK(text.size() < 500);
  CHECK(text.ends_with("task t18 added; and 981 more"));
}

}  // namespace
}  // namespace scheduler_tests::job_changes
