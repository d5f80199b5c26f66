/// "Why did my job not run at three?"

#include <catch2/catch.hpp>
#include <rapidcheck.h>

#include "decisions/calls/explaining.hpp"
#include "triggered.hpp"

using namespace scheduler;
using scheduler_tests::minute;
using scheduler_tests::triggered;

namespace {

struct asked : triggered {
  using triggered::triggered;
  std::string why(instant due) {
    return decide([&](book& with) { return find_outcome(with, "j", run_of(due)); });
  }
  bool says(instant due, const std::string& words) {
    const auto text = why(due);
    UNSCOPED_INFO(text);
    return text.starts_with("no run " + run_of(due)) && text.find(words) != std::string::npos;
  }
  void go_on(int minutes) {
    for (int i = 0; i < minutes; ++i) {
      pass(minute);
      tick();
    }
  }
};

constexpr instant begin_at = 1'000'000 * minute;  // of `triggered`

TEST_CASE("an instant that was missed tells since when, and by which policy", "[explain]") {
  const std::pair<misfire_policy, const char*> policies[] = {
      {misfire_policy::fire_once, "misfire: fire_once"},
      {misfire_policy::fire_all, "misfire: fire_all"},
      {misfire_policy::skip, "misfire: skip"}};
  for (const auto& [policy, words] : policies) {
    asked f{{}, {policy, 3, minute / 2, 0}};
    f.pass(60 * minute + 31'000);  // nobody led for an hour
    f.tick();
    CHECK(f.says(begin_at + 20 * minute, words));
    CHECK(f.says(begin_at + 20 * minute, "noticed only at " + run_of(f.tree.now().ms)));
  }
}

TEST_CASE("an instant that was noticed after its deadline tells that, and of no other run",
          "[explain]") {
  asked f;
  auto hourly = scheduler_tests::job("j", {scheduler_tests::task("a")});
  hourly.schedule = "@every 1h";
  hourly.misfire.start_deadline = 10 * minute;
  f.define(hourly);
  f.pass(50 * minute);
  f.tick();
  CHECK(f.runs().empty());
  CHECK(f.says(begin_at + 20 * minute, "start_deadline"));
}

TEST_CASE("an instant that waited until after its deadline begins no more", "[explain]") {
  asked f{{overlap_policy::queue, 100, 2}, {misfire_policy::fire_once, 10, minute, 5 * minute}};
  f.go_on(3);  // one is active, two wait
  REQUIRE(f.trigger().queued.size() == 2);
  f.go_on(4);
  f.work();
  CHECK(f.runs() ==
        std::set<std::string>{run_of(begin_at + minute), run_of(begin_at + 3 * minute)});
  CHECK(f.says(begin_at + 2 * minute, "it waited for other runs to end"));
}

TEST_CASE("many instants that waited in vain are one series", "[explain]") {
  asked f{{overlap_policy::queue, 100, 40}, {misfire_policy::fire_once, 10, minute, 5 * minute}};
  f.go_on(41);  // one is active, all others wait
  REQUIRE(f.trigger().queued.size() == 40);
  f.work();
  CHECK(f.runs() ==
        std::set<std::string>{run_of(begin_at + minute), run_of(begin_at + 37 * minute)});
  CHECK(f.says(begin_at + 20 * minute, "it waited for other runs to end"));
  CHECK(f.decide([](book& with) { return with.dropped("j")->ranges.size(); }) == 1);
}

TEST_CASE("an instant that came while a run was active names that", "[explain]") {
  asked f{{overlap_policy::forbid, 100, 0}};
  f.go_on(4);
  const auto active = run_of(begin_at + minute);
  for (int i = 2; i <= 4; ++i) {
    CHECK(f.says(begin_at + i * minute, "overlap: forbid"));
    CHECK(f.says(begin_at + i * minute, active));
  }
  CHECK(f.why(begin_at + minute).starts_with("run " + active + " ACTIVE"));
  f.work();
  f.go_on(3);
  CHECK(f.why(begin_at + 5 * minute).starts_with("run "));
  CHECK(f.says(begin_at + 6 * minute, "overlap: forbid"));
  // What goes on is one series, told once.
  CHECK(f.decide([](book& with) { return with.dropped("j")->ranges.size(); }) == 1);
}

TEST_CASE("instants that are not dropped: they wait, are not due, or not in the schedule",
          "[explain]") {
  asked f{{overlap_policy::queue, 100, 1}};
  f.go_on(3);
  CHECK(f.says(begin_at + 2 * minute, "it waits"));
  CHECK(f.says(begin_at + 3 * minute, "max_queued"));
  CHECK(f.says(begin_at + 9 * minute, "not due yet"));
  CHECK(f.says(begin_at + 9 * minute + 1'000, "the next one after it is"));
  CHECK(f.says(begin_at - 9 * minute, "there is no record"));
  CHECK(f.says(begin_at - 99 * 1440 * minute, "history_days"));
  f.decide([](book& with) { pause_job(with, "j", true); });
  f.go_on(1);
  CHECK(f.says(begin_at + 4 * minute, "the job is paused"));
  CHECK_THROWS_AS(f.decide([](book& with) { return find_outcome(with, "j", "k-none"); }),
                  troupe::decision_refused);
}

TEST_CASE("a job tells when it did not run, newest first, and so does the log", "[explain]") {
  asked f{{overlap_policy::forbid, 100, 0}, {misfire_policy::skip, 0, minute / 2, 0}};
  f.pass(60 * minute + 31'000);
  const auto seen = f.decide([](book& with) {
    tick(with, 10);
    return with.seen;
  });
  REQUIRE(seen.notices.size() == 1);
  CHECK(seen.missed == 1);
  CHECK(seen.missed_fire_times == 60);
  CHECK(seen.notices[0].event == "scheduler_instant_dropped");
  f.pass(29'000);
  f.tick();    // in time: a run begins
  f.go_on(1);  // and the next one may not
  const auto text = f.decide([](book& with) { return find_outcome(with, "j", ""); });
  INFO(text);
  CHECK(text.starts_with("job j last="));
  const auto overlap = text.find("overlap: forbid"), missed = text.find("misfire: skip");
  CHECK((overlap < missed && missed != std::string::npos));
}

TEST_CASE("only the newest series are remembered", "[explain]") {
  dropped_record record;
  for (instant i = 1; i <= 100; ++i)
    CHECK(remember(record, {i, i, i, drop_reason::missed, ""}));
  CHECK(record.ranges.size() == most_ranges);
  CHECK(record.ranges.back().last == 100);
}

TEST_CASE("names of runs give their instants, and no other names do", "[explain]") {
  CHECK(rc::check([] {
    const auto due = *rc::gen::inRange<instant>(0, 4'000'000'000'000);
    RC_ASSERT(due_of(run_of(due)) == due);
  }));
  for (const char* name : {"", "k-1", "20261122T050000", "20261322T050000Z", "20261122T050000_1Z",
                           "20261122T0500000Z", "x0261122T050000Z", "20261122T250000Z"})
    CHECK_FALSE(due_of(name));
}

}  // namespace
