/// What workers say in their inboxes, together with what they write elsewhere.

#include <catch2/catch.hpp>

#include <functional>

#include "begun.hpp"
#include "decisions/calls/guard.hpp"

using namespace scheduler;
using scheduler_tests::begun;
using scheduler_tests::task;
using s = task_state;

namespace {

/// A worker has the task, which may take five seconds, and has begun it.
struct working : begun {
  working() : begun(std::vector<task_definition>{limited()}) {
    worker("w", 7);
    assign();
    beat("a", {"w", 1, 1});
  }
  static task_definition limited() {
    auto one = task("a");
    one.limits.start_to_close = 5'000;
    return one;
  }
  /// Nobody reads it yet.
  void write_report(const std::string& text) { put_node(assignment + "/report", text); }

  const std::string assignment = "/tasks/eu/inbox/w/j.k-1.a";
};

TEST_CASE("what is said before a task is taken away counts, though nobody has read it",
          "[report]") {
  working f;
  SECTION("before its time is over") {
    f.write_report("state: succeeded\nattempt: 1\nfence: 1\n\nall");
    f.pass(5'100);
    f.tick();
  }
  SECTION("before its grace is over") {
    f.tree.close({7});
    f.gone("w");
    f.write_report("state: succeeded\nattempt: 1\nfence: 1\n\nall");
    f.pass(10'100);
    f.tick();
  }
  SECTION("before its worker is gone, while it is cancelled") {
    f.decide([&](book& with) { cancel_task(with, f.name("a")); });
    f.write_report("state: succeeded\nattempt: 1\nfence: 1\n\nall");
    f.tree.close({7});
    f.gone("w");
  }
  CHECK(f.state("a") == s::succeeded);
  CHECK(f.record(f.name("a")).result == "all");
  CHECK(f.node_names("/tasks/eu/timers").empty());
}

TEST_CASE("large results that nobody has read are heard as far as a decision may write",
          "[report]") {
  auto large = task("t");
  large.shards = 100;
  begun f{{large}};
  f.worker("w", 7, "slots: 100");
  CHECK(f.assign(100).given_out == 100);
  f.decide([](book& with) { cancel_all(with, "j", "k-1"); });
  const std::string inbox = "/tasks/eu/inbox/w";
  for (const auto& entry : f.node_names(inbox))
    f.put_node(inbox + "/" + entry + "/report",
               "state: succeeded\nattempt: 1\nfence: 1\n\n" + std::string(most_result, 'x'));
  std::function<std::size_t()> handle;
  SECTION("their worker is gone") {
    f.tree.close({7});
    handle = [&] { return f.gone("w").handled; };
  }
  SECTION("their time is over") {
    f.pass(30'100);
    handle = [&] { return f.tick(); };
  }
  std::size_t all = 0;
  for (std::size_t some = 1; some > 0; all += some) {
    some = handle();
    CHECK(some * most_result <= troupe::decision_tree::most_bytes * 3 / 4);
  }
  CHECK(all == 100);
  CHECK(f.state("t~99") == s::succeeded);
}

TEST_CASE("a report that says nothing is told of, and saves no task", "[report]") {
  working f;
  f.write_report("what?");
  f.pass(5'100);
  const auto seen = f.decide([](book& with) {
    tick(with, 10);
    return with.seen;
  });
  REQUIRE(seen.notices.size() == 1);
  CHECK(seen.notices[0].event == "scheduler_report_refused");
  CHECK(is_timing_out(f.record(f.name("a"))));
}

TEST_CASE("the token of an assignment is its fence, as long as the task is the worker's",
          "[report]") {
  working f;
  const nodes_guard guard{layout{"/tasks/eu"}};
  const auto holds = [&](const std::string& path, std::uint64_t token) {
    return f.transact(
        [&](troupe::decision_tree& tree) { return guard.is_holder(tree, path, {token}); });
  };
  CHECK(holds(f.assignment, 1) == true);
  CHECK(holds(f.assignment, 2) == false);
  CHECK_FALSE(holds("/tasks/eu/jobs/j", 1).has_value());
  f.complete("a", {"w", 1, 1});
  CHECK(holds(f.assignment, 1) == false);
}

}  // namespace
