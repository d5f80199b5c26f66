/// Outcomes that an outage has delayed.
#include <catch2/catch.hpp>

#include "begun.hpp"
#include "decisions/calls/explaining.hpp"
#include "decisions/runs/failure_event.hpp"
#include "decisions/workers/restoring.hpp"

namespace scheduler_tests::late_outcomes {
namespace {

constexpr claim first_attempt{"w", 1, 1};

task_definition one_attempt() {
  auto definition = task("t");
  definition.retry.most_attempts = 1;
  definition.needs.pool = "p";
  return definition;
}

/// The worker "w" has started the task.
struct outage : begun {
  explicit outage(const task_definition& definition = one_attempt()) : begun({definition}) {
    worker("w", 1);
    assign();
    beat("t", first_attempt);
  }

  void lose_worker() {
    tree.close({1});
    gone("w");
    pass(10'100);
    tick();
  }
  void return_as(const std::string& settings) {
    worker("w", 2, settings);
    assign();
  }
};

TEST_CASE("an outcome counts after worker_grace until another attempt starts", "[life]") {
  outage f;
  f.lose_worker();
  const auto slots = GENERATE(0, 1);
  f.return_as("slots: " + std::to_string(slots) + "\nfeatures: next-task");
  REQUIRE(f.state("t") == (slots == 0 ? s::ready : s::assigned));
  SECTION("a success") {
    CHECK(f.complete("t", first_attempt) == hearing::accepted);
    CHECK(f.complete("t", first_attempt) == hearing::known);
    CHECK(f.end() == run_state::succeeded);
    CHECK(f.record(begun::name("t")).result == "result");
  }
  SECTION("a failure") {
    CHECK(f.fail("t", first_attempt) == hearing::accepted);
    CHECK(f.end() == run_state::failed);
    CHECK(f.record(begun::name("t")).attempts.back().error == "it broke");
  }
  CHECK(f.beat("t", {"w", 2, 2}) == hearing::stale);
  CHECK(f.node_names("/tasks/eu/inbox/w").empty());
  CHECK_FALSE(f.has_node("/tasks/eu/pools/p"));
  CHECK(f.record(begun::name("t")).attempt == 1);
}

TEST_CASE("the retry of a late failure has a new fence", "[life]") {
  outage f{task("t")};
  f.lose_worker();
  f.return_as("features: next-task");
  const auto withdrawn = f.record(begun::name("t")).fence;
  CHECK(f.fail("t", first_attempt) == hearing::accepted);
  f.pass(1'100);
  f.tick();
  f.assign();
  REQUIRE(f.state("t") == s::assigned);
  CHECK(f.record(begun::name("t")).fence > withdrawn);
}

TEST_CASE("a late outcome is stale if another attempt may count instead", "[life]") {
  outage f;
  f.lose_worker();
  SECTION("it has started") {
    f.return_as("features: next-task");
    f.beat("t", {"w", 2, 2});
  }
  SECTION("its worker reports no starts") { f.return_as("slots: 1"); }
  SECTION("its report is unread") {
    f.return_as("features: next-task");
    f.put_node("/tasks/eu/inbox/w/j.k-1.t/report", "state: running\nattempt: 2\nfence: 2");
  }
  SECTION("the task was cancelled and is repeated") {
    f.decide([](book& with) { cancel_task(with, begun::name("t")); });
    f.decide([](book& with) { rerun(with, "j", "k-1", {""}); });
    REQUIRE(f.state("t") == s::ready);
  }
  SECTION("a restore has lost it") {
    const troupe::restore_info restore{1, f.tree.next_zxid(), f.tree.now(), f.tree.now(), false};
    f.decide([&](book& with) { handle_restore(with, restore, ""); });
  }
  const auto before = f.record(begun::name("t"));
  CHECK(f.complete("t", first_attempt) == hearing::stale);
  CHECK(f.record(begun::name("t")) == before);
}

TEST_CASE("a worker that has stopped a lost attempt causes no failure", "[life]") {
  outage f;
  f.lose_worker();
  f.return_as("slots: 0");
  CHECK(f.fail("t", first_attempt, "worker-restarted") == hearing::stale);
  CHECK(f.decide([](book& with) { return give_up(with, begun::name("t"), first_attempt); }) ==
        hearing::stale);
  CHECK(f.beat("t", first_attempt) == hearing::stale);
  CHECK(f.complete("t", {"other", 1, 1}) == hearing::stale);
  CHECK(f.state("t") == s::ready);
}

TEST_CASE("timers that came due in the server's outage wait for the worker", "[life]") {
  auto definition = one_attempt();
  definition.retry.most_losses = 0;
  SECTION("timeout") { definition.limits.start_to_close = 20'000; }
  SECTION("total_timeout") { definition.limits.schedule_to_close = 20'000; }
  SECTION("heartbeat_timeout") { definition.limits.heartbeat = 2'000; }
  outage f{definition};
  f.pass(60'000);
  const auto up_since = f.tree.now().ms;
  const auto tick_after = [&](duration time) {
    f.pass(time);
    const troupe::sdk::outages outages{troupe::milliseconds{f.tree.now().ms - up_since}};
    f.decide([&](book& with) { scheduler::tick(with, 10, outages); });
    return f.state("t");
  };
  CHECK(tick_after(0) == s::running);
  CHECK(tick_after(worker_return_time - 1) == s::running);
  CHECK(tick_after(101) != s::running);
}

TEST_CASE("a task that dies of lost workers names the worker and the cure", "[life]") {
  auto definition = task("t");
  definition.retry.most_losses = 0;
  outage f{definition};
  f.lose_worker();
  REQUIRE(f.state("t") == s::dead);
  const std::string error = "lost the worker w; the task may block or kill the worker's process: "
                            "do such work in a child process, or raise worker_grace";
  CHECK_THAT(f.decide([](book& with) { return find_outcome(with, "j", "k-1"); }),
             Catch::Contains(error));
  CHECK_THAT(f.decide([](book& with) { return describe_failure(with, "j", "k-1", {}).json; }),
             Catch::Contains("task t: " + error));
  auto longest = f.record(begun::name("t"));
  longest.attempts.back().worker = std::string(64, 'w');
  longest.why = reason::heartbeat_timeout;
  CHECK(last_loss_error(longest).size() <= 200);
}

}  // namespace
}  // namespace scheduler_tests::late_outcomes
