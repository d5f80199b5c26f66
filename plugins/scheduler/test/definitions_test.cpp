/// Definitions of jobs that nobody needs any more.

#include <catch2/catch.hpp>

#include <functional>

#include "triggered.hpp"

using namespace scheduler;
using scheduler_tests::job;
using scheduler_tests::minute;
using scheduler_tests::task;
using scheduler_tests::triggered;

namespace {

constexpr instant day = 1'440 * minute;

/// The first definition is that of `triggered`.
struct redefined : triggered {
  /// The next one differs in the name of its task.
  void redefine(int number) {
    auto what = job("j", {task("t" + std::to_string(number))});
    what.schedule = "* * * * *";
    define(what);
  }
  std::set<std::string> definitions() { return node_names("/tasks/eu/jobs/j"); }
  /// Goes on to the end with what is there to compact.
  void compact_all(compact_place from = {}, instant before = 0) {
    for (int decisions = 0;; ++decisions) {
      REQUIRE(decisions < 100);
      auto reply = decide([&](book& with) { return compact(with, "j", before, 1'000, from); });
      if (!reply.more) return;
      from = std::move(reply.next);
    }
  }
  /// Runs that are over, k-1000 and so on, with a definition each.
  void put_runs(int count, const std::function<std::uint32_t(int)>& revision) {
    run_record one{0, 0, 0, 0, run_state::succeeded, run_cause::request, 0, 0, 0, 0};
    for (int i = 0; i < count; ++i) {
      one.revision = revision(i);
      one.ended = tree.now().ms;
      put_node("/tasks/eu/runs/j/k-" + std::to_string(1'000 + i), std::string{encode(one).view()});
    }
  }
};

TEST_CASE("a definition goes when no run has it, and the history does not name it",
          "[definitions]") {
  redefined f;
  f.pass(minute);
  f.tick();  // a run with the first one
  f.redefine(2);
  f.redefine(3);
  f.compact_all();
  CHECK(f.definitions() == std::set<std::string>{"1", "2", "3"});
  f.pass(32 * day);
  f.compact_all();
  CHECK(f.definitions() == std::set<std::string>{"1", "3"});
  f.work();
  CHECK(f.run("j", run_of(1'000'001 * minute)).state == run_state::succeeded);
  f.pass(minute);
  f.compact_all({}, f.tree.now().ms);
  CHECK(f.definitions() == std::set<std::string>{"3"});
}

TEST_CASE("of the definitions that only the history may name, the newest stay", "[definitions]") {
  redefined f;
  const auto all = static_cast<int>(most_definitions_kept) + 10;
  for (int i = 2; i <= all; ++i)
    f.redefine(i);
  f.compact_all();
  CHECK(f.definitions().size() == most_definitions_kept + 1);
  CHECK_FALSE(f.definitions().contains("9"));
  CHECK(f.definitions().contains("10"));
}

TEST_CASE("what runs have is gathered by several decisions", "[definitions]") {
  redefined f;
  for (int i = 2; i <= 5; ++i)
    f.redefine(i);
  f.pass(32 * day);
  f.put_runs(1'500, [](int i) { return i == 0 ? 1U : i == 1'499 ? 3U : 5U; });
  f.compact_all();
  CHECK(f.definitions() == std::set<std::string>{"1", "3", "5"});
}

TEST_CASE("a definition stays that a run got while the others were looked at", "[definitions]") {
  redefined f;
  f.put_runs(1'500, [](int) { return 1U; });
  auto some = f.decide([](book& with) { return compact(with, "j", 0, 1'000); });
  REQUIRE(some.more);
  f.redefine(2);
  f.decide([](book& with) { request_run(with, {"j", {"0"}}); });  // before those that are next
  for (int i = 3; i <= 200; ++i)
    f.redefine(i);
  f.compact_all(std::move(some.next));
  CHECK(f.definitions().contains("2"));
  f.compact_all();
  CHECK(f.definitions().contains("2"));
  CHECK_FALSE(f.definitions().contains("3"));
}

TEST_CASE("a run that cannot be read may have any definition", "[definitions]") {
  redefined f;
  f.redefine(2);
  f.pass(32 * day);
  f.put_node("/tasks/eu/runs/j/k-1", "scribbled over");
  f.common.aside = set_aside{std::set<std::string>{"/tasks/eu/runs/j/k-1"}};
  f.compact_all();
  CHECK(f.definitions().size() == 2);
}

TEST_CASE("a job gets no more definitions than can be listed", "[definitions]") {
  redefined f;
  for (std::size_t i = 2; i <= most_definitions; ++i)
    f.put_node("/tasks/eu/jobs/j/" + std::to_string(100'000 + i), "");
  CHECK_THROWS_AS(f.redefine(2), troupe::decision_refused);
}

}  // namespace
