/// A retry prefers a worker that has not failed it.
#include <string>
#include <vector>

#include <catch2/catch.hpp>

#include "fed_desk.hpp"
#include "world.hpp"

namespace scheduler_tests::retry_placement {
namespace {

using namespace scheduler;

/// The job "j" has the task "t", which is retried at once.
struct retrying_mount : fed_desk {
  explicit retrying_mount(const demand& needs = {}) {
    auto definition = job("j", {task("t")});
    definition.tasks.front().needs = needs;
    definition.tasks.front().retry.most_attempts = 9;
    definition.tasks.front().retry.backoff = 0;
    definition.tasks.front().limits.start_to_close = 60'000;
    change([&](book& with) { define_job(with, definition); });
  }
  void add_worker(const std::string& name, const std::string& settings) {
    worker(name, ++last_session, settings);
    feed = {};
    wake();
  }
  void start(const std::string& key) {
    change([&](book& with) { request_run(with, {"j", {key}}); });
  }
  std::string worker_of(const std::string& key) {
    run_due_batches();
    const auto task = record({"j", "k-" + key, "t"});
    REQUIRE(task.state == task_state::assigned);
    return task.attempts.back().worker;
  }
  template <class Report>
  void report(const std::string& key, Report send) {
    const task_name name{"j", "k-" + key, "t"};
    const auto task = record(name);
    const claim by{task.attempts.back().worker, task.attempt, task.fence};
    change([&](book& with) { send(with, name, by); });
  }
  void fail_attempt(const std::string& key, duration retry_after = -1) {
    report(key, [&](book& with, const task_name& name, const claim& by) {
      fail(with, name, by, "ImportError", "", false, retry_after);
    });
    advance(200);
  }
  void advance(duration time) {
    pass(time);
    change([](book& with) { scheduler::tick(with, 100); });
  }
  /// Returns the workers of a new run's first attempts, which all fail.
  std::string failing_attempts(int count) {
    start("1");
    std::string workers;
    for (; count > 0; --count) {
      workers += worker_of("1");
      fail_attempt("1");
    }
    return workers;
  }

  std::uint64_t last_session = 0;
};

TEST_CASE("a retry tries each worker before it returns to one that has failed it", "[retry]") {
  retrying_mount mount;
  mount.add_worker("a", "slots: 4");
  SECTION("alone") { CHECK(mount.failing_attempts(3) == "aaa"); }
  SECTION("beside more loaded workers") {
    mount.add_worker("b", "slots: 4\nload: 1");
    mount.add_worker("c", "slots: 4\nload: 2");
    CHECK(mount.failing_attempts(6) == "abcabc");
  }
  SECTION("beside a worker that does not fit") {
    mount.add_worker("b", "slots: 4\njobs: other");
    CHECK(mount.failing_attempts(3) == "aaa");
  }
}

TEST_CASE("a retry does not wait for a full worker", "[retry]") {
  retrying_mount mount;
  mount.add_worker("b", "slots: 1");
  mount.start("long");
  REQUIRE(mount.worker_of("long") == "b");
  mount.add_worker("a", "slots: 1");
  CHECK(mount.failing_attempts(3) == "aaa");
}

TEST_CASE("a retry trades places with a new task of the same batch", "[retry]") {
  retrying_mount mount;
  mount.add_worker("a", "slots: 1");
  mount.add_worker("b", "slots: 1\nload: 5");
  REQUIRE(mount.failing_attempts(1) == "a");
  mount.start("2");
  CHECK(mount.worker_of("1") == "b");
  CHECK(mount.worker_of("2") == "a");
}

TEST_CASE("a timeout counts as the worker's failure, and RetryLater does not", "[retry]") {
  retrying_mount mount;
  mount.add_worker("a", "slots: 4");
  mount.add_worker("b", "slots: 4\nload: 1");
  mount.start("1");
  REQUIRE(mount.worker_of("1") == "a");
  mount.fail_attempt("1", 0);
  REQUIRE(mount.worker_of("1") == "a");
  mount.report("1", [](book& with, const auto& name, const claim& by) { begin(with, name, by); });
  mount.advance(61'000);
  mount.report("1", [](book& with, const auto& name, const claim& by) { give_up(with, name, by); });
  mount.advance(200);
  CHECK(mount.worker_of("1") == "b");
}

TEST_CASE("a retry takes no worker that costs more", "[retry]") {
  demand needs;
  needs.costs = {{"a", 1}, {"b", 1}, {"c", 2}};
  retrying_mount mount{needs};
  mount.add_worker("a", "slots: 4");
  mount.add_worker("b", "slots: 4\nload: 1");
  mount.add_worker("c", "slots: 4");
  const auto workers = mount.failing_attempts(4);
  CHECK((workers == "abab" || workers == "baba"));
}

TEST_CASE("a retry keeps its job's tasks spread", "[retry]") {
  demand needs;
  needs.spread = "zone";
  retrying_mount mount{needs};
  mount.add_worker("c", "slots: 4\nlabels: zone-south");
  mount.start("long");
  REQUIRE(mount.worker_of("long") == "c");
  mount.add_worker("a", "slots: 4\nlabels: zone-north");
  mount.add_worker("b", "slots: 4\nlabels: zone-north\nload: 3");
  CHECK(mount.failing_attempts(4) == "abab");
}

TEST_CASE("a retry stays near its upstream task", "[retry]") {
  retrying_mount mount;
  auto definition = job("j", {task("fetch"), task("t", {"fetch"})});
  definition.tasks.back().near = "fetch";
  definition.tasks.back().retry.backoff = 0;
  mount.change([&](book& with) { define_job(with, definition); });
  mount.add_worker("a", "slots: 4");
  mount.add_worker("b", "slots: 4\nload: 1");
  mount.start("1");
  mount.run_due_batches();
  const task_name fetch{"j", "k-1", "fetch"};
  const auto fence = mount.record(fetch).fence;
  mount.change([&](book& with) { complete(with, fetch, {"a", 1, fence}, "", {}); });
  REQUIRE(mount.worker_of("1") == "a");
  mount.fail_attempt("1");
  CHECK(mount.worker_of("1") == "a");
}

TEST_CASE("no run uses up its attempts on the old workers of a rolling deployment", "[retry]") {
  using namespace simulated;
  const auto seed = GENERATE(from_range(seeds_wanted(1, 2)));
  CAPTURE(seed);
  world servers{seed};
  REQUIRE(servers.ensemble.client(1).open());
  const auto session = servers.ensemble.client(1).session();
  const auto answered = [&](std::uint64_t call) {
    REQUIRE(servers.ensemble.run_until([&] { return servers.host.ended(call); }));
    return call;
  };
  // The old workers fail at once, so they always have the lowest load.
  const std::vector<std::string> workers{"old-1", "old-2", "new"};
  for (const auto& worker : workers) {
    const std::string load = worker == "new" ? "50" : "0";
    answered(servers.calls.enlist(1, session, worker,
                                  "jobs: *\nslots: 12\nfeatures: next-task\nload: " + load));
  }
  auto definition = job("j", {sim_task("t")});
  definition.tasks.front().retry.backoff = 100;
  servers.define(definition);
  constexpr int runs = 12;
  for (int i = 0; i < runs; ++i)
    servers.start("j", std::to_string(i));
  for (int round = 0; round < 20; ++round) {
    servers.ensemble.run_for(100ms);
    for (const auto& worker : workers) {
      const auto poll = answered(servers.calls.poll(1, session, worker, 0));
      for (const auto& [name, text] : servers.calls.polled(poll)) {
        const auto task = read_assignment(text).value();
        const auto end = worker == "new" ? report_text::what::succeeded : report_text::what::failed;
        const auto report = write_report({end, task.attempt, task.fence, "", "", {}});
        answered(servers.calls.report(1, session, worker, name, report, 1));
      }
    }
  }
  for (int i = 0; i < runs; ++i)
    CHECK(servers.run(1, "j", "k-" + std::to_string(i)).value().state == run_state::succeeded);
}

}  // namespace
}  // namespace scheduler_tests::retry_placement
