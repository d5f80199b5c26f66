/// Tasks that start runs of their own job, and wait for them.

#include <catch2/catch.hpp>

#include "backlog_desk.hpp"
#include "decisions/runs/nested_waits.hpp"
#include "methods/waiter_sets.hpp"

namespace scheduler_tests::nested_runs {
namespace {

/// The run `parent` executes.
struct parent_desk : backlog_desk {
  explicit parent_desk(std::uint32_t max_active = 1, std::uint32_t backlog = 50)
      : backlog_desk(max_active, backlog) {
    start("parent");
    parent = take();
  }
  void start_now(const std::string& key) { start({"j", {key}, true}); }
  void start_from_task(const std::string& key) {
    start({.job = "j", .inputs = {key}, .from_task = true});
  }
  bool await(const std::string& key, const std::string& by = "j.k-parent.a") {
    return decide(
        [&](book& with) { return serve_nested_wait(with, {{"j", run_of_key(key)}, {by}}); });
  }
  bool is_in_backlog(const std::string& key) { return summary(key).in_backlog; }

  task_name parent;
};

TEST_CASE("at max_active, a start with `now` joins the backlog of an `allow` job", "[nested]") {
  parent_desk f{2, 1};
  f.start_now("1");
  f.start_now("2");
  CHECK(!f.is_in_backlog("1"));
  CHECK(f.is_in_backlog("2"));
  CHECK_THROWS_WITH(f.start_now("3"), Catch::Contains("max_active 2 and backlog 1"));
}

TEST_CASE("`from_task` passes only `overlap`", "[nested]") {
  parent_desk f{100};
  for (const auto* key : {"1", "2", "3", "4", "5", "5"})
    f.start_from_task(key);
  CHECK(f.is_in_backlog("5"));
  f.start_later("booked", 60'000);
  f.start_from_task("booked");
  CHECK(f.is_in_backlog("booked"));
  f.definition.overlap.policy = overlap_policy::forbid;
  f.define();
  f.start_from_task("6");
  CHECK(f.record({"j", "k-6", "a"}).state == task_state::ready);
}

TEST_CASE("a run in line leaves only for a running task of its job", "[nested]") {
  parent_desk f;
  f.start("1");
  f.start("2");
  f.start("3");
  CHECK(f.await("2", "other.k-parent.a"));
  CHECK(f.await("2", "j.k-missing.a"));
  CHECK(f.await("2", "no task"));
  CHECK(f.await("missing"));
  CHECK(f.status().in_line == 3);
  CHECK(f.await("2"));
  CHECK(!f.is_in_backlog("2"));
  CHECK(f.await("3", "j.k-2.a"));  // That task is only READY.
  f.finish(f.parent);
  CHECK(f.await("3"));
  CHECK(f.status().in_line == 2);
}

TEST_CASE("an awaited run waits for its start time, and for the end of a pause", "[nested]") {
  parent_desk f;
  f.start_later("1", 1'000);
  CHECK(!f.await("1"));
  f.pass(1'000);
  f.ring();
  f.decide([](book& with) { pause_job(with, "j", true); });
  CHECK(!f.await("1"));
  CHECK(f.is_in_backlog("1"));
  f.decide([](book& with) { pause_job(with, "j", false); });
  CHECK(f.await("1"));
  CHECK(!f.is_in_backlog("1"));
}

TEST_CASE("an awaited run that RetryLater has postponed continues when it is due", "[nested]") {
  parent_desk f;
  f.worker("w", 1, "slots: 2");
  f.start("1");
  REQUIRE(f.await("1"));
  f.assign();
  const task_name child{"j", "k-1", "a"};
  f.decide([&, by = f.claim_of(child)](book& with) { retry_later(with, child, by, 1'000, ""); });
  CHECK(!f.await("1"));
  f.pass(1'000);
  if (GENERATE(false, true)) f.ring();
  CHECK(f.record(child).state == task_state::retry_wait);
  CHECK(f.await("1"));
  CHECK(f.record(child).state == task_state::ready);
  CHECK(f.trigger().backlog.total() == 0);
  CHECK(!f.trigger().backlog.has_line());
}

TEST_CASE("a nested wait is offered until it is served, and again after a change", "[nested]") {
  waiter_sets sets;
  const awaited_name own{"j", "k-1"}, other{"j", "k-2"};
  const await_request request{"w", 0, true, {}, {{own, "j.k-0.a"}, {other, "job.k-0.a"}}};
  const auto waiter = sets.apply(request, {}, {}).waiter;
  REQUIRE(sets.take_nested(9).size() == 1);
  CHECK(sets.take_nested(9).empty());
  sets.retry_nested();
  sets.note_served({sets.take_nested(9).at(0).key});
  sets.retry_nested();
  CHECK(sets.take_nested(9).empty());
  sets.mark("j", "");
  CHECK(sets.take_nested(9).size() == 1);
  sets.erase(waiter);
  sets.retry_nested();
  CHECK(sets.take_nested(9).empty());
}

}  // namespace
}  // namespace scheduler_tests::nested_runs
