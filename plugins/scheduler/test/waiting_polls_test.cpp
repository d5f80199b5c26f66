/// The decision that assigns a task also answers the worker's waiting poll, in whole servers.

#include <catch2/catch.hpp>

#include "world.hpp"

namespace scheduler_tests::waiting_polls {
namespace {

using namespace scheduler;
using namespace std::chrono_literals;
using troupe::error_code;
using name_set = std::set<std::string>;

constexpr troupe::nanoseconds one_way = 20ms;

/// Three distant members, a job with one task, and an idle worker whose poll waits at the leader.
struct idle_worker : simulated::world {
  idle_worker() : world(1, 3, ", rebalance: 0s") {
    for (std::uint32_t member = 1; member <= 3; ++member) {
      ensemble.world().network().delay(ensemble.server(member).host(),
                                       ensemble.server(member % 3 + 1).host(), one_way);
    }
    define_shards("j", 0);
    auto& client = ensemble.client(leader() % 3 + 1);
    REQUIRE(client.open(30s));
    session = client.session();
    REQUIRE(await(calls.enlist(leader(), session, "w", "jobs: *\nslots: 2")).error ==
            error_code::ok);
    begin_poll();
  }

  void define_shards(const std::string& name, std::uint32_t shards) {
    job_definition job;
    job.name = name;
    job.tasks = {simulated::sim_task("t")};
    job.tasks.front().shards = shards;
    define(job);
    settle();
  }

  void settle() { ensemble.run_for(20 * one_way); }

  void begin_poll() {
    poll = calls.poll(leader(), session, "w", 60'000);
    settle();
  }

  troupe::role::recipe::answered await(std::uint64_t call) {
    REQUIRE(ensemble.run_until([&] { return host.find(call) != nullptr; }));
    return *host.find(call);
  }

  /// Starts a run, and returns the number of decisions in a row up to the poll's answer. Each takes
  /// one round trip between members, and everything else takes little virtual time.
  std::int64_t decisions_until_answer(const std::string& job) {
    const auto began = ensemble.world().now();
    calls.start(leader(), job, "1");
    REQUIRE(await(poll).error == error_code::ok);
    return (ensemble.world().now() - began) / (2 * one_way);
  }

  void check_only_first_attempt() {
    REQUIRE(await(poll).error == error_code::ok);
    const auto inbox = calls.polled(poll);
    REQUIRE(inbox.size() == 1);
    CHECK(read_assignment(inbox.at("j.k-1.t")).value().attempt == 1);
    CHECK(calls.polled_with_details(poll) == name_set{"j.k-1.t"});
  }

  troupe::session_id session;
  std::uint64_t poll = 0;
};

TEST_CASE_METHOD(idle_worker, "one decision starts a run, assigns its task and answers the poll",
                 "[simulation][polls]") {
  CHECK(decisions_until_answer("j") == 1);
  check_only_first_attempt();
}

TEST_CASE_METHOD(idle_worker, "the loop's batch assigns a large run, and answers the poll",
                 "[simulation][polls]") {
  define_shards("large", 101);
  CHECK(decisions_until_answer("large") == 2);
  CHECK(calls.polled_with_details(poll).size() == 2);
}

TEST_CASE_METHOD(idle_worker, "a start that its leader cannot commit answers no poll",
                 "[simulation][polls]") {
  const auto deposed = leader();
  ensemble.isolate(deposed);
  const auto started = calls.start(deposed, "j", "1");
  CHECK(await(started).error != error_code::ok);
  CHECK(await(poll).error != error_code::ok);
  REQUIRE(ensemble.run_until([&] { return ensemble.leader().value_or(deposed) != deposed; }));
  REQUIRE(ensemble.heal());
  settle();
  CHECK_FALSE(run(leader(), "j", "k-1"));
  begin_poll();
  CHECK_FALSE(host.ended(poll));
  start("j", "1");
  check_only_first_attempt();
}

TEST_CASE_METHOD(idle_worker, "a poll and a start that are abandoned lose and repeat nothing",
                 "[simulation][polls]") {
  const auto started = calls.start(leader(), "j", "1");
  ensemble.run_for(one_way);  // The decision has run, and has not committed.
  REQUIRE_FALSE(host.ended(poll));
  host.forget(started);
  host.forget(poll);
  calls.start(leader(), "j", "1");
  begin_poll();
  check_only_first_attempt();
}

TEST_CASE_METHOD(idle_worker, "a retried poll and its undetected original both get the task",
                 "[simulation][polls]") {
  const auto original = poll;
  begin_poll();
  start("j", "1");
  check_only_first_attempt();
  poll = original;
  check_only_first_attempt();
}

TEST_CASE_METHOD(idle_worker,
                 "a task that is assigned behind a poll's answer reaches the next poll",
                 "[simulation][polls]") {
  calls.start(leader(), "j", "1");
  calls.start(leader(), "j", "2");
  check_only_first_attempt();
  begin_poll();
  CHECK(calls.polled_with_details(poll) == name_set{"j.k-1.t", "j.k-2.t"});
}

}  // namespace
}  // namespace scheduler_tests::waiting_polls
