/// The course of tasks, one decision after another.

#include <catch2/catch.hpp>

#include <functional>

#include "begun.hpp"
#include "core/znodes/text.hpp"
#include "decisions/calls/native.hpp"

using namespace scheduler;
using scheduler_tests::begun;
using scheduler_tests::job;
using scheduler_tests::task;
using s = task_state;

namespace {

TEST_CASE("a task goes from submission to success, and leaves nothing in the indexes", "[life]") {
  begun f{{task("a")}};
  CHECK(f.state("a") == s::ready);
  CHECK(f.assign().given_out == 0);
  CHECK(f.node_names("/tasks/eu/ready").size() == 1);
  f.worker("w", 7);
  CHECK(f.assign().given_out == 1);
  CHECK(f.state("a") == s::assigned);
  const auto told = read_assignment(f.node_data("/tasks/eu/inbox/w/j.k-1.a"));
  REQUIRE(told);
  CHECK(told->payload == "do a");
  CHECK(told->attempt == 1);
  CHECK(told->fence == 1);
  CHECK(f.decide([&](book& with) {
    return begin(with, f.name("a"), {"w", 1, 1});
  }) == hearing::accepted);
  CHECK(f.state("a") == s::running);
  CHECK(f.complete("a", {"w", 1, 1}) == hearing::accepted);
  CHECK(f.state("a") == s::succeeded);
  CHECK(f.record(f.name("a")).result == "result");
  CHECK(f.end() == run_state::succeeded);
  for (const char* index : {"ready", "timers"})
    CHECK(f.node_names(std::string{"/tasks/eu/"} + index).empty());
  CHECK(f.node_names("/tasks/eu/inbox/w").empty());
  CHECK(f.decide([](book& with) { return *with.trigger("j"); }).active.empty());
  CHECK(f.decide([](book& with) { return with.holding("w")->tasks; }) == 0);
}

TEST_CASE("a task that was ready by a clock that was set back has not waited", "[life]") {
  begun f{{task("a")}};
  f.worker("w", 7);
  f.pass(-5'000);
  const auto waited = f.decide([](book& with) {
    assign_batch(with, {64, 256, 256});
    return with.seen.waited;
  });
  CHECK(waited == std::vector<duration>{0});
}

TEST_CASE("a completion counts once, and only from who has the task", "[life]") {
  begun f{{task("a")}};
  f.worker("w", 7);
  f.assign();
  CHECK(f.complete("a", {"v", 1, 1}) == hearing::stale);
  CHECK(f.complete("a", {"w", 2, 1}) == hearing::stale);
  CHECK(f.complete("a", {"w", 1, 2}) == hearing::stale);
  CHECK(f.complete("a", {"w", 1, 1}) == hearing::accepted);
  CHECK(f.complete("a", {"w", 1, 1}) == hearing::known);
  CHECK(f.fail("a", {"w", 1, 1}) == hearing::stale);
  CHECK(f.run("j", "k-1").over == 1);
}

TEST_CASE("successors are ready in the same decision", "[life]") {
  begun f{{task("a"), task("b", {"a"}), task("c", {"a"}), task("d", {"b", "c"})}};
  f.worker("w", 7);
  f.assign();
  CHECK(f.state("b") == s::blocked);
  f.complete("a", {"w", 1, 1});
  CHECK(f.state("b") == s::ready);
  CHECK(f.state("c") == s::ready);
  f.assign();
  f.complete("b", {"w", 1, 1});
  CHECK(f.state("d") == s::blocked);
  f.complete("c", {"w", 1, 1});
  f.assign();
  f.complete("d", {"w", 1, 1});
  CHECK(f.end() == run_state::succeeded);
}

TEST_CASE("a failure is tried again after a while, and in the end skips what waits", "[life]") {
  auto first = task("a");
  first.retry.most_attempts = 2;
  auto cleanup = task("z", {"a"});
  cleanup.rule = dependency_rule::all_done;
  begun f{{first, task("b", {"a"}), cleanup}};
  f.worker("w", 7);
  f.assign();
  CHECK(f.fail("a", {"w", 1, 1}) == hearing::accepted);
  CHECK(f.state("a") == s::retry_wait);
  f.pass(1100);
  CHECK(f.tick() >= 1);
  CHECK(f.state("a") == s::ready);
  f.assign();
  const auto again = f.record(f.name("a"));
  CHECK(again.attempt == 2);
  CHECK(again.fence == 2);
  CHECK(f.complete("a", {"w", 1, 1}) == hearing::stale);
  f.fail("a", {"w", 2, 2});
  CHECK(f.state("a") == s::dead);
  CHECK(f.why("a") == reason::attempts_exhausted);
  CHECK(f.state("b") == s::skipped);
  CHECK(f.state("z") == s::ready);
  f.assign();
  f.complete("z", {"w", 1, 1});
  CHECK(f.end() == run_state::failed);
}

TEST_CASE("what workers give back without having begun it is no failure", "[life]") {
  begun f{{task("a")}};
  f.worker("w", 7);
  for (std::uint32_t attempt = 1; attempt <= 3; ++attempt) {
    f.assign();
    CHECK(f.decide([&](book& with) {
      return give_up(with, f.name("a"), {"w", attempt, attempt});
    }) == hearing::accepted);
    // Only the first time somebody may have it at once.
    CHECK(f.state("a") == (attempt == 1 ? s::ready : s::retry_wait));
    f.pass(2'100);
    f.tick();
    CHECK(f.state("a") == s::ready);
  }
  f.assign();
  CHECK(f.fail("a", {"w", 4, 4}) == hearing::accepted);
  CHECK(f.state("a") == s::retry_wait);
}

TEST_CASE("a worker that dies loses its task after the grace, under the next fence", "[life]") {
  begun f{{task("a")}};
  f.worker("w", 7);
  f.assign();
  f.beat("a", {"w", 1, 1});
  f.tree.close({7});
  CHECK(f.gone("w").handled == 1);
  CHECK(f.state("a") == s::lost);
  f.worker("v", 8);
  CHECK(f.assign().given_out == 0);
  f.pass(10'100);
  f.tick();
  CHECK(f.state("a") == s::ready);
  CHECK(f.record(f.name("a")).fence == 2);
  CHECK_FALSE(f.has_node("/tasks/eu/inbox/w"));
  CHECK(f.beat("a", {"w", 1, 1}) == hearing::stale);
  f.assign();
  CHECK(f.complete("a", {"w", 1, 1}) == hearing::stale);
  CHECK(f.complete("a", {"v", 2, 2}) == hearing::accepted);
}

TEST_CASE("who still works on a run that is gone has no right to another one with its name",
          "[life]") {
  begun f{{task("a")}};
  f.worker("w", 7);
  f.assign();
  const auto begin_again = [&] {
    f.decide([](book& with) { request_run(with, {"j", {"1"}}); });
    f.assign();
  };
  f.decide([](book& with) { delete_run(with, "j", "k-1"); });
  begin_again();
  CHECK(f.complete("a", {"w", 1, 1}) == hearing::stale);
  REQUIRE(f.complete("a", {"w", 1, 2}) == hearing::accepted);
  f.decide([](book& with) { return compact(with, "j", with.now() + 1, 1000); });
  begin_again();
  CHECK(f.complete("a", {"w", 1, 2}) == hearing::stale);
  CHECK(f.complete("a", {"w", 1, 3}) == hearing::accepted);
}

TEST_CASE("who still works for a job that is gone has no right to one with its name", "[life]") {
  begun f{{task("a")}};
  f.worker("w", 7);
  f.assign();
  for (std::uint64_t fence = 1; fence <= 2; ++fence) {
    f.decide([](book& with) { delete_job(with, "j"); });
    // A node at a time: the fence outlasts each of the steps.
    while (f.decide([](book& with) { return delete_some(with, "j", 1); }))
      continue;
    f.decide([](book& with) { define_job(with, job("j", {task("a")})); });
    f.decide([](book& with) { request_run(with, {"j", {"1"}}); });
    f.assign();
    CHECK(f.complete("a", {"w", 1, fence}) == hearing::stale);
    CHECK(f.beat("a", {"w", 1, fence + 1}) == hearing::accepted);
  }
}

TEST_CASE("a sign of life that is read after its worker went saves no task", "[life]") {
  begun f{{task("a")}};
  f.worker("w", 7);
  f.assign();
  f.tree.close({7});
  f.gone("w");
  f.put_node("/tasks/eu/inbox/w/j.k-1.a/report", "state: running\nattempt: 1\nfence: 1\n");
  const auto heard = f.decide([](book& with) { return take_report(with, "w", "j.k-1.a"); });
  REQUIRE(heard);
  CHECK(*heard == hearing::stale);
  f.pass(10'100);
  f.tick();
  CHECK(f.state("a") == s::ready);
}

TEST_CASE("a worker that comes back within the grace goes on, with the same fence", "[life]") {
  begun f{{task("a"), task("b")}};
  f.worker("w", 7);
  f.assign();
  f.beat("a", {"w", 1, 1});
  f.tree.close({7});
  f.gone("w");
  f.worker("w", 9);
  CHECK(f.beat("a", {"w", 1, 1}) == hearing::accepted);
  CHECK(f.state("a") == s::running);
  CHECK(f.complete("b", {"w", 1, 1}) == hearing::accepted);
  f.pass(60'000);
  f.tick();
  CHECK(f.state("a") == s::running);
  CHECK(f.complete("a", {"w", 1, 1}) == hearing::accepted);
}

TEST_CASE("a task that kills its workers dies in the end", "[life]") {
  auto deadly = task("a");
  deadly.retry.most_losses = 2;
  begun f{{deadly}};
  for (std::uint64_t session = 1; session <= 3; ++session) {
    const auto worker = "w" + std::to_string(session);
    f.worker(worker, session);
    CHECK(f.assign().given_out == 1);
    f.tree.close({session});
    f.gone(worker);
    f.pass(10'100);
    f.tick();
  }
  CHECK(f.state("a") == s::dead);
}

TEST_CASE("the four timeouts", "[life]") {
  auto slow = task("a");
  slow.limits = {5'000, 20'000, 60'000, 3'000};
  begun f{{slow}};
  SECTION("schedule to start") {
    f.pass(5'100);
    f.tick();
    CHECK(f.state("a") == s::dead);
    CHECK(f.why("a") == reason::schedule_to_start_timeout);
  }
  SECTION("heartbeat") {
    f.worker("w", 7);
    f.assign();
    f.beat("a", {"w", 1, 1});
    f.pass(2'900);
    f.beat("a", {"w", 1, 1});
    f.pass(2'900);
    f.tick();
    CHECK(f.state("a") == s::running);
    f.pass(200);
    f.tick();
    CHECK(f.state("a") == s::lost);
    CHECK(f.why("a") == reason::heartbeat_timeout);
  }
  SECTION("start to close, and then schedule to close") {
    f.worker("w", 7);
    f.assign();
    f.beat("a", {"w", 1, 1});
    for (int i = 0; i < 10; ++i) {
      f.pass(2'000);
      if (i < 9) f.beat("a", {"w", 1, 1});
    }
    f.pass(100);
    f.tick();
    CHECK(f.fail("a", {"w", 1, 1}) == hearing::stale);
    CHECK(f.state("a") == s::retry_wait);
    CHECK(f.record(f.name("a")).attempts.back().why == reason::start_to_close_timeout);
    for (int i = 0; i < 40; ++i) {
      f.pass(1'000);
      f.tick();
      if (f.state("a") == s::dead) break;
      f.assign();
      const auto now = f.record(f.name("a"));
      const claim by{"w", now.attempt, now.fence};
      if (f.beat("a", by) == hearing::give_up) f.fail("a", by);
    }
    CHECK(f.state("a") == s::dead);
    CHECK(f.why("a") == reason::schedule_to_close_timeout);
  }
}

TEST_CASE("cancelling: at once where nobody works, by agreement or force where somebody does",
          "[life]") {
  begun f{{task("a"), task("b"), task("c"), task("d", {"a"})}};
  f.worker("w", 7, "slots: 2");
  f.assign();
  f.decide([](book& with) { cancel_all(with, "j", "k-1"); });
  CHECK(f.state("c") == s::cancelled);
  CHECK(f.state("d") == s::cancelled);
  CHECK(f.state("a") == s::cancelling);
  CHECK(read_assignment(f.node_data("/tasks/eu/inbox/w/j.k-1.a"))->cancelled);
  CHECK(f.beat("a", {"w", 1, 1}) == hearing::give_up);
  CHECK(f.decide([&](book& with) {
    return give_up(with, f.name("a"), {"w", 1, 1});
  }) == hearing::accepted);
  f.pass(30'100);
  f.tick();
  CHECK(f.state("b") == s::cancelled);
  CHECK(f.why("b") == reason::cancel_forced);
  CHECK(f.end() == run_state::cancelled);
}

TEST_CASE("one task for each item, and one that waits for all of them", "[life]") {
  auto each = task("each", {"list"});
  each.each_of = "list";
  each.most_items = 3;
  begun f{{task("list"), each, task("sum", {"each"})}};
  f.worker("w", 7);
  f.assign();
  SECTION("all of them succeed") {
    CHECK(f.complete("list", {"w", 1, 1}, {"x", "y", "z"}) == hearing::accepted);
    CHECK(f.run("j", "k-1").tasks == 6);
    CHECK(f.assign().given_out == 3);
    CHECK(read_assignment(f.node_data("/tasks/eu/inbox/w/j.k-1.each~1"))->item == "y");
    for (const char* one : {"each~0", "each~1", "each~2"}) {
      CHECK(f.state("sum") == s::blocked);
      CHECK(f.complete(one, {"w", 1, 1}) == hearing::accepted);
    }
    CHECK(f.state("each") == s::succeeded);
    CHECK(f.state("sum") == s::ready);
  }
  SECTION("no items at all") {
    f.complete("list", {"w", 1, 1});
    CHECK(f.state("each") == s::succeeded);
    CHECK(f.state("sum") == s::ready);
  }
  SECTION("more than are taken") {
    f.complete("list", {"w", 1, 1}, {"1", "2", "3", "4"});
    CHECK(f.state("list") == s::dead);
    CHECK(f.why("list") == reason::fan_out_exceeded);
    CHECK(f.record(f.name("list")).attempts.back().error ==
          "the result has too many items (4); the item limit is 3");
    CHECK(f.state("sum") == s::skipped);
    CHECK(f.end() == run_state::failed);
  }
}

TEST_CASE("a task that succeeds although it was to be cancelled has its items done", "[life]") {
  auto each = task("each", {"list"});
  each.each_of = "list";
  begun f{{task("list"), each}};
  f.worker("w", 7);
  f.assign();
  f.decide([&](book& with) { cancel_task(with, f.name("list")); });
  CHECK(f.complete("list", {"w", 1, 1}, {"x", "y"}) == hearing::accepted);
  CHECK(f.state("list") == s::succeeded);
  CHECK(f.state("each~1") == s::ready);
}

TEST_CASE("a rerun does the items of a result that came when nobody waited for them", "[life]") {
  auto each = task("each", {"list", "other"});
  each.each_of = "list";
  begun f{{task("list"), task("other"), each}};
  f.worker("w", 7);
  f.assign();
  SECTION("because the run was cancelled") {
    f.decide([](book& with) { cancel_all(with, "j", "k-1"); });
    f.decide([&](book& with) { return give_up(with, f.name("other"), {"w", 1, 1}); });
  }
  SECTION("because something else had failed") {
    f.decide([&](book& with) { return fail(with, f.name("other"), {"w", 1, 1}, "", "no", true); });
  }
  CHECK(is_over(f.state("each")));
  CHECK(f.complete("list", {"w", 1, 1}, {"x", "y"}) == hearing::accepted);
  CHECK(f.end() != run_state::active);
  CHECK(f.decide([](book& with) { return rerun(with, "j", "k-1"); }) == 4);
  f.assign();
  CHECK(f.complete("other", {"w", 2, 2}) == hearing::accepted);
  CHECK(f.state("each~0") == s::ready);
  CHECK(f.state("each~1") == s::ready);
}

TEST_CASE("what failed can be rerun, and what succeeded stays", "[life]") {
  auto broken = task("b", {"a"});
  broken.retry.most_attempts = 1;
  begun f{{task("a"), broken, task("c", {"b"})}};
  f.worker("w", 7);
  f.assign();
  f.complete("a", {"w", 1, 1});
  f.assign();
  f.fail("b", {"w", 1, 1});
  CHECK(f.end() == run_state::failed);
  CHECK(f.decide([](book& with) { return rerun(with, "j", "k-1"); }) == 2);
  CHECK(f.end() == run_state::active);
  CHECK(f.state("b") == s::ready);
  CHECK(f.state("c") == s::blocked);
  f.assign();
  const auto again = f.record(f.name("b"));
  CHECK(f.complete("b", {"w", again.attempt, again.fence}) == hearing::accepted);
  f.assign();
  CHECK(f.complete("c", {"w", 1, 1}) == hearing::accepted);
  CHECK(f.end() == run_state::succeeded);
  CHECK(f.run("j", "k-1").over == 3);
}

TEST_CASE("pause, resume, skip, mark, priority", "[life]") {
  begun f{{task("a"), task("b", {"a"}), task("c")}};
  f.decide([&](book& with) { pause_task(with, f.name("a")); });
  f.decide([&](book& with) { pause_task(with, f.name("b")); });
  f.worker("w", 7, "slots: 1");
  f.decide([&](book& with) { pause_job(with, "j", true); });
  CHECK(f.assign().given_out == 0);
  f.decide([&](book& with) { pause_job(with, "j", false); });
  CHECK(f.assign().given_out == 1);
  CHECK(f.state("c") == s::assigned);
  f.decide([&](book& with) { resume_task(with, f.name("a")); });
  f.decide([&](book& with) { set_priority(with, f.name("a"), 9); });
  CHECK(f.node_names("/tasks/eu/ready").size() == 1);
  f.decide([&](book& with) { mark_success(with, f.name("a")); });
  CHECK(f.state("b") == s::paused);
  f.decide([&](book& with) { resume_task(with, f.name("b")); });
  CHECK(f.state("b") == s::ready);
  f.decide([&](book& with) { skip_task(with, f.name("b")); });
  CHECK_THROWS_AS(f.decide([&](book& with) { skip_task(with, f.name("b")); }),
                  troupe::decision_refused);
  f.complete("c", {"w", 1, 1});
  CHECK(f.end() == run_state::succeeded);
}

TEST_CASE("who is refused hears what to do", "[life]") {
  begun f{{task("a")}};
  const auto refusal = [&](const std::function<void(book&)>& what) -> std::string {
    try {
      f.decide([&](book& with) { what(with); });
    } catch (const troupe::decision_refused& why) {
      return why.what();
    }
    return "done";
  };
  const auto skip = [&](book& with) { skip_task(with, f.name("a")); };
  f.worker("w", 7);
  f.assign();
  CHECK(refusal(skip).ends_with("It is assigned to a worker; let it finish, or cancel it"));
  f.complete("a", {"w", 1, 1});
  CHECK(refusal(skip).find("It has ended; `troupe tasks rerun`") != std::string::npos);
  f.tree.open({8});
  CHECK(refusal([](book& with) {
          register_worker(with, "w", "", {8});
        }).find("is registered by session") != std::string::npos);
}

TEST_CASE("a plain client works through its inbox alone", "[life]") {
  begun f{{task("a"), task("b", {"a"})}};
  f.worker("w", 7, "slots: 1\n");
  f.assign();
  const std::string path = "/tasks/eu/inbox/w/j.k-1.a";
  const auto report = [&](const std::string& text) {
    f.put_node(path + "/report", text);
    return f.decide([](book& with) { return take_report(with, "w", "j.k-1.a"); });
  };
  CHECK_FALSE(report("what?"));
  CHECK(*report("state: running\nattempt: 1\nfence: 1\n\nhalf") == hearing::accepted);
  CHECK(f.record(f.name("a")).progress == "half");
  CHECK(*report("state: succeeded\nattempt: 1\nfence: 9\n") == hearing::stale);
  CHECK(*report("state: succeeded\nattempt: 1\nfence: 1\n\nall") == hearing::accepted);
  CHECK(f.record(f.name("a")).result == "all");
  CHECK_FALSE(f.has_node(path));
  CHECK(f.state("b") == s::ready);
}

TEST_CASE("a decision that is refused changes nothing", "[life]") {
  begun f{{task("a")}};
  const auto size = f.node_count();
  CHECK_THROWS_AS(f.decide([](book& with) {
    request_run(with, {"j", {"2"}});
    request_run(with, {"j", {}});
  }),
                  troupe::decision_refused);
  CHECK(f.node_count() == size);
}

}  // namespace
