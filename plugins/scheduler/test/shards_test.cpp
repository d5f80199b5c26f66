/// A task that is many from the beginning on.

#include <catch2/catch.hpp>

#include <limits>

#include "begun.hpp"
#include "core/znodes/text.hpp"
#include "decisions/calls/explaining.hpp"

using namespace scheduler;
using scheduler_tests::begun;
using scheduler_tests::job;
using scheduler_tests::task;
using s = task_state;

namespace {

TEST_CASE("shards have their numbers, spread over workers, and end as one", "[shards]") {
  auto first = task("first"), parts = task("parts", {"first"}), last = task("last", {"parts"});
  parts.shards = 4;
  begun f{{first, parts, last}};
  CHECK(f.run("j", "k-1").tasks == 7);
  CHECK(f.state("parts~0") == s::blocked);
  f.worker("w", 1);
  f.assign();
  f.complete("first", {"w", 1, 1});
  f.worker("v", 2);
  CHECK(f.assign().given_out == 4);
  CHECK(f.node_names("/tasks/eu/inbox/v").size() == 2);
  for (int i = 0; i < 4; ++i) {
    const auto name = "parts~" + std::to_string(i);
    const auto at = f.record(f.name(name)).attempts.back().worker;
    const auto told = read_assignment(f.node_data("/tasks/eu/inbox/" + at + "/j.k-1." + name));
    REQUIRE(told);
    CHECK(told->item == std::to_string(i));
    CHECK(f.state("last") == s::blocked);
    CHECK(f.complete(name, {at, 1, 1}) == hearing::accepted);
  }
  CHECK(f.state("parts") == s::succeeded);
  CHECK(f.state("last") == s::ready);
}

TEST_CASE("who cancels a task with shards cancels them, too", "[shards]") {
  auto parts = task("parts");
  parts.shards = 3;
  begun f{{parts}};
  f.worker("w", 1, "slots: 2");
  CHECK(f.assign().given_out == 2);
  CHECK(f.complete("parts~0", {"w", 1, 1}) == hearing::accepted);
  f.decide([&](book& with) { cancel_task(with, f.name("parts")); });
  CHECK(f.state("parts~0") == s::succeeded);
  CHECK(f.state("parts~1") == s::cancelling);
  CHECK(f.state("parts~2") == s::cancelled);
  CHECK(f.decide([&](book& with) {
    return give_up(with, f.name("parts~1"), {"w", 1, 1});
  }) == hearing::accepted);
  CHECK(f.end() == run_state::cancelled);
}

TEST_CASE("a rerun leaves out shards and items of a task that was marked as done", "[shards]") {
  auto parts = task("parts", {"list", "gate"}), gate = task("gate");
  gate.retry.most_attempts = 1;
  SECTION("shards") { parts.shards = 2; }
  SECTION("items") { parts.each_of = "list"; }
  begun f{{task("list"), gate, parts}};
  f.worker("w", 1);
  f.assign();
  f.complete("list", {"w", 1, 1}, std::vector<std::string>(parts.shards > 0 ? 0 : 2, "x"));
  f.decide([&](book& with) { mark_success(with, f.name("parts")); });
  f.fail("gate", {"w", 1, 1});
  REQUIRE(f.end() == run_state::failed);
  CHECK(f.decide([](book& with) { return rerun(with, "j", "k-1"); }) == 1);
  f.assign();
  CHECK(f.complete("gate", {"w", 2, 2}) == hearing::accepted);
  CHECK(f.state("parts~1") == s::skipped);
  CHECK(f.end() == run_state::succeeded);
}

TEST_CASE("shards count as tasks of the job, and are no items", "[shards]") {
  auto parts = task("parts");
  parts.shards = most_tasks;
  CHECK_FALSE(check_job(job("j", {parts})));
  parts.shards = most_tasks - 1;
  CHECK(check_job(job("j", {parts})));
  auto both = task("both", {"a"});
  both.each_of = "a";
  both.shards = 2;
  CHECK_FALSE(check_job(job("j", {task("a"), both})));
}

TEST_CASE("a shard whose task never ends has one owner after the other", "[shards]") {
  auto parts = task("parts");
  parts.shards = 1;
  parts.retry.most_losses = std::numeric_limits<std::uint32_t>::max();
  begun f{{parts}};
  for (std::uint64_t session = 1; session <= 20; ++session) {
    const auto owner = "w" + std::to_string(session);
    f.worker(owner, session);
    CHECK(f.assign().given_out == 1);
    const auto now = f.record(f.name("parts~0"));
    CHECK(now.fence == session);
    CHECK(f.beat("parts~0", {owner, now.attempt, now.fence}) == hearing::accepted);
    f.tree.close({session});
    f.gone(owner);
    f.pass(10'100);
    f.tick();
  }
  CHECK(f.state("parts~0") == s::ready);
}

TEST_CASE("what is many tasks has no items for others, and that is said at once", "[shards]") {
  auto parts = task("parts"), each = task("each", {"list"}), after = task("after");
  parts.shards = 2;
  each.each_of = "list";
  for (const char* many : {"parts", "each"}) {
    after.upstream = {many};
    after.each_of = many;
    const auto what = job("j", {task("list"), parts, each, after});
    CHECK(check_job(what));  // as it may have been stored
    scheduler_tests::desk f;
    try {
      f.decide([&](book& with) { define_job(with, what); });
      FAIL("defined");
    } catch (const troupe::decision_refused& refused) {
      const std::string why = refused.what();
      CHECK(why.find("\"" + std::string{many} + "\", which is fanned out") != why.npos);
    }
  }
}

TEST_CASE("an attempt tells where its log is", "[life]") {
  begun f{{task("a")}};
  f.worker("w", 1);
  f.assign();
  const auto says = [&](std::uint64_t fence, const std::string& log) {
    f.decide([&](book& with) {
      hear_report(with, f.name("a"), "w", {report_text::what::running, 1, fence, "", "", {}, log});
    });
    return f.decide([](book& with) { return find_outcome(with, "j", "k-1"); });
  };
  CHECK(says(1, "http://w/1").find("log=\"http://w/1\"") != std::string::npos);
  CHECK(says(2, "http://w/2").find("http://w/2") == std::string::npos);
}

}  // namespace
