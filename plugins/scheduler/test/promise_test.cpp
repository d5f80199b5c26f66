/// Runs and tasks that take longer than promised.

#include <catch2/catch.hpp>

#include "begun.hpp"
#include "decisions/calls/explaining.hpp"

using namespace scheduler;
using scheduler_tests::begun;
using scheduler_tests::job;
using scheduler_tests::task;

namespace {

/// What passing so much time brings to light.
tally after(begun& f, duration ms) {
  f.pass(ms);
  return f.decide([](book& with) {
    tick(with, 100);
    return with.seen;
  });
}

job_definition promised() {
  auto what = job("j", {task("a"), task("b", {"a"})});
  what.promise = 60'000;
  what.tasks[0].promise = 5'000;
  return what;
}

TEST_CASE("who is late is told of once, while it goes on", "[promise]") {
  begun f{promised()};
  f.worker("w", 1);
  f.assign();
  f.beat("a", {"w", 1, 1});
  CHECK(after(f, 4'900).notices.empty());
  const auto late = after(f, 200);
  REQUIRE(late.notices.size() == 1);
  CHECK(late.overdue == 1);
  CHECK((late.notices[0].run == "k-1" && late.notices[0].task == "a"));
  CHECK(late.notices[0].reason.find("RUNNING on w") != std::string::npos);
  CHECK(after(f, 10'000).notices.empty());
  CHECK_FALSE(f.run("j", "k-1").overdue);
  const auto whole = after(f, 45'000);
  REQUIRE(whole.notices.size() == 1);
  CHECK(whole.runs_overdue == 1);
  CHECK((whole.notices[0].job == "j" && whole.notices[0].task.empty()));
  CHECK(f.run("j", "k-1").overdue);
  CHECK(after(f, 100'000).notices.empty());
  const auto end = f.decide([&](book& with) {
    complete(with, f.name("a"), {"w", 1, 1}, "", {});
    return with.seen;
  });
  CHECK((end.overdue == 0 && end.notices.empty()));
  const auto text = f.decide([](book& with) { return find_outcome(with, "j", "k-1"); });
  CHECK(facts_in(text)->overdue);
  CHECK(text.find("task a SUCCEEDED") != std::string::npos);
}

TEST_CASE("who ends late before anybody looked is told of as well", "[promise]") {
  begun f{promised()};
  f.worker("w", 1);
  f.assign();
  f.pass(61'000);
  const auto first = f.decide([&](book& with) {
    complete(with, f.name("a"), {"w", 1, 1}, "", {});
    return with.seen;
  });
  CHECK((first.overdue == 1 && first.runs_overdue == 0));
  f.assign();
  const auto last = f.decide([&](book& with) {
    complete(with, f.name("b"), {"w", 1, 1}, "", {});
    return with.seen;
  });
  CHECK((last.overdue == 0 && last.runs_overdue == 1));
  CHECK(f.node_names("/tasks/eu/timers").empty());
}

TEST_CASE("a promise that is kept leaves nothing behind", "[promise]") {
  begun f{promised()};
  f.worker("w", 1);
  for (const char* name : {"a", "b"}) {
    f.assign();
    f.complete(name, {"w", 1, 1});
  }
  CHECK(f.node_names("/tasks/eu/timers").empty());
  CHECK_FALSE(f.run("j", "k-1").overdue);
  f.decide([](book& with) { request_run(with, {"j", {"2"}}); });
  f.decide([](book& with) { delete_run(with, "j", "k-2"); });
  CHECK(f.node_names("/tasks/eu/timers").empty());
}

TEST_CASE("a job of the far future is told of in time", "[promise]") {
  auto what = promised();
  what.promise = 40 * 86'400'000LL;
  begun f{what};
  std::size_t told = 0;
  for (int day = 0; day < 41; ++day) {
    for (int i = 0; i < 10; ++i)  // entries come into finer buckets
      told += after(f, i == 0 ? 86'400'000 : 0).runs_overdue;
    CHECK(told == (day < 39 ? 0 : 1));
  }
}

}  // namespace
