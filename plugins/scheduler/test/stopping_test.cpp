/// Runs and retries wait for a worker that is stopping an attempt.

#include <catch2/catch.hpp>

#include <string>

#include "begun.hpp"
#include "decisions/calls/guard.hpp"

namespace scheduler_tests {
namespace {

/// The worker executes run k-1, with a timeout of one second, and run k-2 waits.
struct stop_bench : begun {
  static job_definition definition(std::uint32_t attempts) {
    auto defined = job("j", {task("a")});
    defined.overlap.policy = overlap_policy::forbid;
    defined.tasks[0].limits.start_to_close = 1'000;
    defined.tasks[0].retry.most_attempts = attempts;
    return defined;
  }
  explicit stop_bench(std::uint32_t attempts = 1) : begun(definition(attempts)) {
    worker("w", 1);
    assign();
    beat("a", first);
    request_second();
  }
  void request_second() {
    decide([](book& with) { request_run(with, {"j", {"2"}}); });
  }
  /// Returns the number of attempts of a run's task after `time` and any backoff.
  std::uint32_t attempts_after(duration time, const std::string& run) {
    for (const duration step : {time, duration{2'000}}) {
      pass(step);
      tick();
    }
    assign();
    return record({"j", run, "a"}).attempt;
  }
  const claim first{"w", 1, 1};
};

TEST_CASE("after a timeout, the next run and the retry wait for the worker", "[stopping]") {
  const std::uint32_t attempts = GENERATE(1U, 2U);
  const auto* const next = attempts == 1 ? "k-2" : "k-1";
  stop_bench f{attempts};
  REQUIRE(f.attempts_after(5'000, next) == attempts - 1);
  CHECK(f.beat("a", f.first) == hearing::give_up);
  SECTION("a late success") { CHECK(f.complete("a", f.first) == hearing::stale); }
  SECTION("a late failure") { CHECK(f.fail("a", f.first) == hearing::stale); }
  SECTION("no answer") { f.pass(30'000); }
  CHECK(f.attempts_after(0, next) == attempts);
  CHECK(f.record(begun::name("a")).attempts.front().why == reason::start_to_close_timeout);
}

TEST_CASE("a cancellation during a timeout's stop prevents the retry", "[stopping]") {
  stop_bench f{2};
  f.attempts_after(5'000, "k-1");
  f.decide([](book& with) { cancel_all(with, "j", "k-1"); });
  CHECK(f.attempts_after(30'000, "k-1") == 1);
  CHECK(f.end() == run_state::cancelled);
}

TEST_CASE("a success that a multi has committed during the stop is not repeated", "[stopping]") {
  stop_bench f{2};
  f.attempts_after(5'000, "k-1");
  f.put_node("/tasks/eu/inbox/w/j.k-1.a/report", "state: succeeded\nattempt: 1\nfence: 1\n");
  CHECK(f.attempts_after(30'000, "k-1") == 1);
  CHECK(f.end() == run_state::succeeded);
}

TEST_CASE("the guard of an attempt fails from its timeout on", "[stopping]") {
  stop_bench f;
  const auto is_holder = [&] {
    return nodes_guard{f.common.paths}.is_holder(f.tree, "/tasks/eu/inbox/w/j.k-1.a", {1}).value();
  };
  CHECK(is_holder());
  f.attempts_after(5'000, "k-1");
  CHECK_FALSE(is_holder());
}

TEST_CASE("a deleted run counts until its worker has stopped", "[stopping]") {
  stop_bench f;
  if (GENERATE(true, false)) {
    f.decide([](book& with) { delete_job(with, "j"); });
    REQUIRE_FALSE(f.decide([](book& with) { return delete_some(with, "j", 100); }));
    f.decide([](book& with) { define_job(with, stop_bench::definition(1)); });
    f.request_second();
  } else {
    f.decide([](book& with) { delete_run(with, "j", "k-1"); });
  }
  f.beat("a", f.first);
  f.fail("a", {"other", 1, 1});
  REQUIRE(f.attempts_after(5'000, "k-2") == 0);
  SECTION("a report") { CHECK(f.fail("a", f.first) == hearing::stale); }
  SECTION("no answer") { f.pass(30'000); }
  CHECK(f.attempts_after(0, "k-2") == 1);
}

}  // namespace
}  // namespace scheduler_tests
