/// A report that asks for a later retry.

#include <catch2/catch.hpp>

#include "backlog_desk.hpp"
#include "decisions/nodes/tenant_counts.hpp"

namespace scheduler_tests::retrying_later {
namespace {

using run_keys = backlog_desk::run_keys;

struct deferring_job : backlog_desk {
  using backlog_desk::backlog_desk;

  /// Reports in the text form that a ZooKeeper client writes.
  task_name defer(duration wait) {
    auto name = take();
    const auto by = claim_of(name);
    const auto report = read_report("state: failed\nattempt: " + std::to_string(by.attempt) +
                                    "\nfence: " + std::to_string(by.fence) +
                                    "\nretry-after-ms: " + std::to_string(wait) + "\n\nclosed");
    REQUIRE(*read_report(write_report(*report)) == *report);
    for (const auto expected : {hearing::accepted, hearing::known})
      REQUIRE(decide([&](book& with) { return hear_report(with, name, "w", *report); }) ==
              expected);
    return name;
  }
};

TEST_CASE("RetryLater uses no attempt, and counts towards the total timeout", "[retry_later]") {
  deferring_job f;
  f.definition.tasks[0].retry.most_attempts = 1;
  f.definition.tasks[0].limits.schedule_to_close = 35'000;
  f.define();
  f.start("r");
  for (int i = 0; i < 3; ++i) {
    f.defer(10'000);
    f.pass(9'899);
    f.ring();
    REQUIRE(f.take().job.empty());
    f.ring();
  }
  const auto task = f.record(f.defer(10'000));
  CHECK((task.state == task_state::dead && task.why == reason::schedule_to_close_timeout));
  CHECK_THAT(task.attempts.back().error,
             Catch::Contains("would exceed total_timeout") && Catch::Contains("closed"));
  CHECK(f.trigger().deferred == 0);
}

TEST_CASE("a run that only waits for RetryLater frees its place", "[retry_later]") {
  deferring_job f{1};
  f.definition.tasks = {task("a"), task("b"), task("c", {"a"})};
  f.define();
  f.start_many("r", 2);
  REQUIRE(f.defer(60'000).task == "a");
  CHECK(f.summary("r1").in_backlog);
  CHECK(f.execute(9) == run_keys{"r0", "r1", "r1", "r1"});
  CHECK(f.trigger().deferred == 0);
  CHECK((f.trigger().active_count() == 1 && f.trigger().placed_count() == 0));
  SECTION("and can be postponed again") {
    f.pass(60'000);
    f.ring();
    CHECK(f.defer(1'000).run == "k-r0");
    CHECK((f.trigger().deferred == 0 && f.trigger().backlog.postponed == 1));
    f.pass(1'000);
    f.ring();
    CHECK(f.execute(9).size() == 2);
  }
  SECTION("and counts again when it continues") {
    f.pass(60'000);
    f.ring();
    f.start("next");
    CHECK(f.summary("next").in_backlog);
    CHECK(f.execute(9).size() == 5);
  }
  SECTION("until it is cancelled") {
    f.decide([](book& with) { cancel_all(with, "j", "k-r0"); });
  }
  SECTION("until it is deleted") {
    f.decide([](book& with) { delete_run(with, "j", "k-r0"); });
  }
  CHECK((f.trigger().deferred == 0 && f.trigger().active_count() == 0));
}

// Level 7 stored every deferred run as `overlap: queue` does.
TEST_CASE("a deferred run of a job with `overlap: allow` continues", "[retry_later]") {
  deferring_job f{1};
  f.definition.overlap.policy = overlap_policy::queue;
  f.define();
  f.start("r");
  f.defer(60'000);
  f.definition.overlap.policy = overlap_policy::allow;
  f.define();
  REQUIRE((f.trigger().active.empty() && f.trigger().indexed_executing == 1));
  REQUIRE((f.trigger().deferred == 1 && f.trigger().placed_count() == 0));
  SECTION("and is then postponed") {
    f.pass(60'000);
    f.ring();
    CHECK(f.defer(1'000).run == "k-r");
    CHECK((f.trigger().deferred == 0 && f.trigger().backlog.postponed == 1));
    f.pass(1'000);
    f.ring();
    CHECK(f.execute(9) == run_keys{"r"});
  }
  SECTION("until it is cancelled") {
    f.decide([](book& with) { cancel_all(with, "j", "k-r"); });
  }
  SECTION("until it is deleted") {
    f.decide([](book& with) { delete_run(with, "j", "k-r"); });
  }
  CHECK((f.trigger().deferred == 0 && f.trigger().active_count() == 0));
}

TEST_CASE("a deferred run keeps its turn under `overlap: queue`", "[retry_later]") {
  deferring_job f;
  f.definition.overlap.policy = overlap_policy::queue;
  f.define();
  f.start_many("r", 2);
  f.defer(60'000);
  CHECK(f.take().job.empty());
  f.pass(60'000);
  f.ring();
  CHECK(f.execute(9) == run_keys{"r0", "r1"});
}

TEST_CASE("a deferred run counts for its tenant again when it continues", "[retry_later]") {
  deferring_job f{1};
  f.definition.overlap.policy = overlap_policy::queue;
  f.definition.overlap.tenant_limit = 1;
  f.define();
  const auto room = [&] {
    return f.decide([](book& with) { return room_of_tenant(with, "j", "acme"); });
  };
  f.start("r", "acme");
  f.defer(60'000);
  REQUIRE(f.trigger().deferred == 1);
  CHECK(room() == 1);
  f.pass(60'000);
  f.ring();
  REQUIRE(f.trigger().deferred == 0);
  CHECK(room() == 0);
  CHECK(f.execute(9) == run_keys{"r"});
  CHECK(room() == 1);
}

}  // namespace
}  // namespace scheduler_tests::retrying_later
