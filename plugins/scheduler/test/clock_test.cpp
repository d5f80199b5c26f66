/// Leaders come and go while wall clocks jump, in whole servers, on the day that has 25 hours in
/// Berlin.

#include <catch2/catch.hpp>

#include <algorithm>
#include <iterator>

#include <troupe/base/znode_path.hpp>

#include "world.hpp"
#include "zone_files.hpp"

using namespace scheduler;
using namespace std::chrono_literals;
using scheduler_tests::at;
using scheduler_tests::simulated::report_with;
using scheduler_tests::simulated::seeds_wanted;
using scheduler_tests::simulated::sim_task;

namespace {

const layout clock_paths{"/tasks"};

/// Of Berlin.
const instant midnight = at(2026, 10, 24, 22) * 1'000;
const instant two_again = at(2026, 10, 25, 1) * 1'000;
const instant next_midnight = at(2026, 10, 25, 23) * 1'000;

constexpr duration often = 5'000, half_an_hour = 1'800'000;
/// The ensemble follows a step of all its members' clocks within this time.
constexpr duration follow_time = 70'000;

/// Whoever does a task leaves a node with its report, and another one if it is done again.
void leave_a_trace(troupe::testing::sim_client& client, const std::string& assignment,
                   const report_text& said) {
  const auto name = task_of(troupe::base_name(assignment)).value();
  const troupe::acl open_to_all{{troupe::permission_all, {"world", "anyone"}}};
  troupe::create_op trace;
  trace.path = "/done/" + name.job + "/" + name.task + "/" + name.run + "-";
  trace.acl = open_to_all;
  trace.sequential = true;
  client.write(report_with({troupe::create_with_parents_op{std::move(trace), open_to_all}},
                           assignment, said));
}

struct clock_world : scheduler_tests::simulated::world {
  /// Runs become history soon, so that no node of theirs keeps them from beginning again.
  explicit clock_world(std::uint64_t seed)
      : scheduler_tests::simulated::world(seed, 3, ", keep_runs: 1s"),
        farthest(seed % 2 == 0 ? 30'000 : 7'200'000), has_wildcard(seed % 4 < 2) {
    set_clocks(midnight + 1'000 - follow_time);
    ensemble.run_for(troupe::milliseconds{follow_time});
    job_definition job;
    job.tasks = {sim_task("a"), sim_task("b", {"a"})};
    job.grace = 1'000;
    job.name = "often";
    job.schedule = "@every 5s";
    define(job);
    job.name = "berlin";
    job.schedule = has_wildcard ? "*/30 * * * *" : "0,30 0-23 * * *";
    job.zone = "Europe/Berlin";
    job.misfire = {misfire_policy::fire_all, 100, 60'000, 0};
    define(job);
  }

  void set_clocks(instant to) {
    for (std::uint32_t member = 1; member <= 3; ++member) {
      auto& clock = ensemble.server(member).clock();
      clock.jump_wall(troupe::milliseconds{to - clock.wall().ms});
    }
  }
  /// One member's clock is wrong meanwhile, in either direction.
  void work_with_a_wrong_clock(int seconds) {
    auto& chance = ensemble.world().random();
    const auto by = static_cast<duration>(chance.below(2 * farthest));
    const auto whose = static_cast<std::uint32_t>(1 + chance.below(3));
    const troupe::milliseconds error{by - static_cast<duration>(farthest)};
    ensemble.server(whose).clock().jump_wall(error);
    work_for(seconds);
    ensemble.server(whose).clock().jump_wall(-error);
  }

  void work_for(int seconds) {
    for (int i = 0; i < 2 * seconds; ++i) {
      for (std::uint32_t member = 1; member <= 3; ++member)
        work(member, leave_a_trace);
      ensemble.run_for(500ms);
    }
  }

  /// All instants of the day were dealt with, and no run of them is active.
  bool is_over(const std::string& job) {
    const auto bytes = ensemble.client(1).get(clock_paths.trigger(job));
    // The run that stands for the day's missed fire times can belong to the next day.
    auto last = next_midnight;
    dropped_record dropped;
    if (const auto data = ensemble.client(1).get(clock_paths.dropped(job));
        data && decode(*data, dropped))
      last = std::max(last, dropped.ranges.back().last + often);
    trigger_record trigger;
    return bytes && decode(*bytes, trigger) && trigger.last >= last &&
           std::none_of(trigger.active.begin(), trigger.active.end(),
                        [&](const auto& one) { return due_of(one) <= last; });
  }

  /// The instants for which this task was done, each as often as it was.
  std::vector<instant> done(const std::string& job, const std::string& what) {
    std::vector<instant> found;
    for (const auto& name : ensemble.client(1).children("/done/" + job + "/" + what))
      found.push_back(due_of(name.substr(0, name.rfind('-'))).value());
    return found;
  }

  const std::uint64_t farthest;  ///< that a clock jumps, in milliseconds
  const bool has_wildcard;       ///< The schedule of the job "berlin" has a wildcard hour.
};

std::vector<instant> day_in_steps_of(duration step) {
  std::vector<instant> found;
  for (auto one = midnight + step; one <= next_midnight; one += step)
    found.push_back(one);
  return found;
}

/// The runs of the day that are missing, or there too often.
std::vector<std::string> wrong(std::vector<instant> found, const std::vector<instant>& wanted) {
  std::erase_if(found, [](instant one) { return one > next_midnight; });
  std::sort(found.begin(), found.end());
  std::vector<instant> odd;
  std::set_symmetric_difference(found.begin(), found.end(), wanted.begin(), wanted.end(),
                                std::back_inserter(odd));
  std::vector<std::string> names;
  std::transform(odd.begin(), odd.end(), std::back_inserter(names), run_of);
  return names;
}

/// None is dropped by the job's policy; the hour that comes twice counts once, unless the
/// schedule has a wildcard hour.
void check_berlin(const std::vector<instant>& done, bool has_wildcard) {
  auto wanted = day_in_steps_of(half_an_hour);
  if (!has_wildcard) {
    std::erase(wanted, two_again);
    std::erase(wanted, two_again + half_an_hour);
  }
  CHECK(wrong(done, wanted) == std::vector<std::string>{});
}

/// What is not done was noticed too late, and the last one that was stands for it.
void check_often(const std::vector<instant>& done, const dropped_record& dropped) {
  auto all = done;
  for (const auto& range : dropped.ranges) {
    CHECK(range.why == drop_reason::missed_but_newest);
    CHECK((range.step_seconds > 0 || range.noticed - range.last > misfire_rules{}.tolerance));
    CHECK(std::count(done.begin(), done.end(), range.last + often) == 1);
    for (auto one = range.first; one <= range.last; one += often)
      all.push_back(one);
  }
  CHECK(wrong(all, day_in_steps_of(often)) == std::vector<std::string>{});
}

void live_through_the_day(std::uint64_t seed) {
  CAPTURE(seed);
  clock_world w{seed};
  w.ensemble.disturb(30s);
  for (int i = 0; i < 10; ++i)
    w.work_with_a_wrong_clock(3);
  REQUIRE(w.ensemble.heal());
  w.set_clocks(next_midnight);  // later than any of them has been
  const auto is_over = [&] { return w.is_over("often") && w.is_over("berlin"); };
  for (int i = 0; i < 240 && !is_over(); ++i)
    w.work_for(1);
  REQUIRE(is_over());
  dropped_record dropped;
  const auto bytes = w.ensemble.client(1).get(clock_paths.dropped("often"));
  REQUIRE((bytes && decode(*bytes, dropped)));
  for (const char* each : {"a", "b"}) {
    CAPTURE(each);
    check_berlin(w.done("berlin", each), w.has_wildcard);
    check_often(w.done("often", each), dropped);
  }
}

TEST_CASE("leaders are lost while clocks jump: every instant is one run, every task counts once",
          "[simulation]") {
  for (const auto seed : seeds_wanted(500, 4))
    live_through_the_day(seed);
}

TEST_CASE("sleeping schedules go on after a step forwards and a step back", "[simulation][clock]") {
  clock_world w{1};
  const auto next_of = [&](const std::string& job) {
    trigger_record trigger;
    REQUIRE(decode(w.ensemble.client(1).get(clock_paths.trigger(job)).value(), trigger));
    return trigger.next;
  };
  for (const auto time : {midnight + 30 * 48 * half_an_hour, midnight + 10 * half_an_hour}) {
    w.set_clocks(time);
    w.ensemble.run_for(troupe::milliseconds{follow_time + 2 * often});
    CHECK(next_of("berlin") == time + half_an_hour);
    CHECK(next_of("often") > time + follow_time);
    CHECK(next_of("often") <= time + follow_time + 4 * often);
  }
}

}  // namespace
