/// All jobs are paused together.

#include <catch2/catch.hpp>

#include <functional>

#include "begun.hpp"
#include "decisions/calls/explaining.hpp"
#include "triggered.hpp"

using namespace scheduler;
using scheduler_tests::begun;
using scheduler_tests::minute;
using scheduler_tests::triggered;

namespace {

void pause(triggered& f, bool paused) {
  f.decide([&](book& with) { pause_all(with, paused); });
}

TEST_CASE("while all is paused no run begins, and no task is given out", "[pause]") {
  triggered f;
  f.worker("w", 1);
  f.pass(minute);
  f.tick();
  pause(f, true);
  CHECK(f.assign().given_out == 0);
  for (int i = 0; i < 3; ++i) {
    f.pass(minute);
    f.tick();
  }
  CHECK(f.runs().size() == 1);
  const auto why =
      f.decide([](book& with) { return find_outcome(with, "j", run_of(1'000'004 * minute)); });
  CHECK(why.find("all jobs are paused") != why.npos);
  pause(f, false);
  CHECK_FALSE(f.has_node("/tasks/eu/pools/~all"));
  CHECK(f.assign().given_out == 1);
  f.pass(10'100);
  f.tick();
  CHECK(f.runs().contains(run_of(1'000'004 * minute)));
}

TEST_CASE("a pause of all keeps the limit of all tasks, and who resumes without one does nothing",
          "[pause]") {
  triggered f;
  const auto limit = [&] {
    return f.decide([](book& with) {
      const auto* all = with.pool(all_tasks);
      return all == nullptr ? no_limit : all->limit;
    });
  };
  pause(f, false);
  CHECK(limit() == no_limit);
  f.decide([](book& with) { set_pool(with, "", 2, false); });
  pause(f, true);
  pause(f, false);
  CHECK(limit() == 2);
}

TEST_CASE("no task is too late to begin while it is held back", "[pause]") {
  const std::function<void(book&, bool)> ways[] = {
      [](book& with, bool paused) { pause_job(with, "j", paused); },
      [](book& with, bool paused) { pause_all(with, paused); },
      [](book& with, bool paused) { set_pool(with, "db", 1, paused); }};
  for (const auto& way : ways) {
    auto soon = scheduler_tests::task("a");
    soon.limits.schedule_to_start = 5'000;
    soon.needs.pool = "db";
    begun f{{soon}};
    f.decide([&](book& with) { way(with, true); });
    for (int i = 0; i < 3; ++i) {
      f.pass(5'100);
      f.tick();
      CHECK(f.state("a") == task_state::ready);
    }
    f.decide([&](book& with) { way(with, false); });
    f.pass(5'100);
    f.tick();
    CHECK(f.state("a") == task_state::dead);
  }
}

TEST_CASE("jobs that are due while all is paused ask seldom", "[pause]") {
  triggered f;
  pause(f, true);
  f.pass(minute);
  std::size_t rung = 0;
  for (int i = 0; i < 60; ++i) {
    rung += f.tick();
    f.pass(1'000);
  }
  CHECK(rung >= 1);
  CHECK(rung <= 7);
}

}  // namespace
