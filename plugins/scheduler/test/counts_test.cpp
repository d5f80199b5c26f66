/// Counts that a user's data can exceed neither stall nor silently drop work.

#include <algorithm>
#include <string>
#include <vector>

#include <catch2/catch.hpp>

#include "decisions/nodes/chunked_list.hpp"
#include "decisions/nodes/followed_runs.hpp"
#include "decisions/nodes/timers.hpp"
#include "decisions/runs/bulk.hpp"
#include "decisions/sources/following.hpp"
#include "decisions/work.hpp"
#include "desk.hpp"

namespace scheduler_tests::counts {
namespace {

using namespace scheduler;

/// The job "after" follows the job "j".
struct followed_job : desk {
  explicit followed_job(std::uint32_t backlog, std::vector<std::string> follows = {"j"}) {
    for (const auto& name : follows)
      decide([&](book& with) { define_job(with, job(name, {task("a")})); });
    auto follower = job("after", {task("a")});
    follower.follows = std::move(follows);
    follower.follow_rule = dependency_rule::all_done;
    follower.overlap.backlog = backlog;
    decide([&](book& with) { define_job(with, follower); });
  }

  /// Ends a new run of "j". Its key sorts before all earlier ones.
  void end_run() {
    const auto key = std::to_string(9'999 - ended.size());
    ended.push_back("k-" + key);
    decide([&](book& with) { request_run(with, {"j", {key}}); });
    decide([&](book& with) { cancel_run(with, "j", ended.back(), reason::cancel_requested); });
  }

  /// Lets the follower start all its runs, and returns them in the order of their starts.
  std::vector<std::string> follow_all() {
    std::vector<std::string> started;
    for (;;) {
      auto waiting = decide([](book& with) { return trigger_of(with, "after").following; });
      if (waiting.empty()) return started;
      decide([](book& with) { fire(with, "after"); });
      const auto before = started.size();
      for (const auto& name : waiting) {
        if (!has_node("/tasks/eu/runs/after/" + name)) break;
        started.push_back(name);
        decide([&](book& with) { cancel_run(with, "after", name, reason::cancel_requested); });
      }
      REQUIRE(started.size() > before);
    }
  }

  std::vector<std::string> ended;
};

TEST_CASE("counts: a follower's backlog holds the runs that it has yet to follow", "[counts]") {
  followed_job mount{1'200};
  while (mount.ended.size() < 1'205)
    mount.end_run();
  mount.decide([&](book& with) { tell_followers(with, "j", mount.ended[1'100]); });
  const auto* const order = "/tasks/eu/triggers/after/followed_order";
  CHECK(mount.has_node("/tasks/eu/triggers/after/followed/k-8999"));
  CHECK_THAT(*mount.node_names(order).begin(), Catch::Matches("[0-9a-f]{16}[.]k-8999"));
  mount.ended.resize(1'200);
  CHECK(mount.follow_all() == mount.ended);
  CHECK(mount.has_node("/tasks/eu/triggers/after/dropped"));
  CHECK(mount.has_node(order));
}

TEST_CASE("counts: the head of a list costs the same at any length", "[counts]") {
  desk mount;
  for (int chunk = 1'000; chunk < 2'000; ++chunk)
    mount.put_node("/tasks/eu/list/" + std::to_string(chunk) + "/entry", "");
  mount.budget.accesses = 100;
  const auto first = mount.transact([](troupe::decision_tree& tree) {
    std::size_t accesses = 0;
    return first_of(tree, "/tasks/eu/list", 2, accesses);
  });
  CHECK(first ==
        std::vector<std::string>{"/tasks/eu/list/1000/entry", "/tasks/eu/list/1001/entry"});
}

TEST_CASE("counts: a timer comes up behind any number of quarantined ones", "[counts]") {
  desk mount;
  const auto arm_runs = [&](const std::string& name, int count) {
    return mount.decide([&](book& with) {
      std::string path;
      for (int number = 0; number < count; ++number) {
        path.clear();
        arm(with, timer_of(name, "k-" + std::to_string(number)), with.elapsed() + 1'000, path);
      }
      return path;
    });
  };
  mount.budget.accesses = 100'000;
  arm_runs("bad", 5'120);
  const auto place = arm_runs("good", 1);
  mount.budget.accesses = 2'000;
  mount.common.aside = set_aside{std::set<std::string>{"/tasks/eu/jobs/bad"}};
  mount.pass(2'000);
  std::vector<std::string> found;
  for (int round = 0; round < 1'000 && found.empty(); ++round) {
    REQUIRE(mount.decide([](book& with) { return next_timer(with); }).has_value());
    found = mount.decide([](book& with) { return due_timers(with, 10); });
  }
  CHECK(found == std::vector{place});
}

TEST_CASE("counts: one turn archives or deletes only a few of many runs", "[counts]") {
  desk mount;
  mount.decide([](book& with) { define_job(with, job("j", {task("a")})); });
  for (int key = 0; key < 500; ++key) {
    mount.decide([&](book& with) { request_run(with, {"j", {std::to_string(key)}}); });
    mount.decide([&](book& with) {
      cancel_run(with, "j", "k-" + std::to_string(key), reason::cancel_requested);
    });
  }
  if (GENERATE(false, true)) mount.decide([](book& with) { delete_job(with, "j"); });
  mount.pass(86'400'000);
  mount.budget.accesses = 2'000;
  work step;
  step.compact = "j";
  step.keep = 1'000;
  for (bool has_more = true; has_more;) {
    auto done = mount.decide([&](book& with) { return do_work(with, step); });
    has_more = done.compact_again;
    step.compact_from = std::move(done.compact_next);
  }
  CHECK_FALSE(mount.has_node("/tasks/eu/runs/j/k-1"));
}

}  // namespace
}  // namespace scheduler_tests::counts
