/// Workers whose handlers hang, or that do not start their tasks.
#include <catch2/catch.hpp>

#include "begun.hpp"
#include "core/runs/stalls.hpp"
#include "decisions/calls/explaining.hpp"
#include "decisions/surveys.hpp"
#include "decisions/workers/rebalancing.hpp"

namespace scheduler_tests::hung_workers {
namespace {

constexpr const char* library = "slots: 1\nfeatures: next-task";

/// The worker "trapped" has the task of the run k-1, and has never reported a start.
struct trap : begun {
  explicit trap(const task_definition& definition = task("t")) : begun({definition}) {
    worker("trapped", 1, library);
    assign();
  }

  static task_name of_run(int run) { return {"j", "k-" + std::to_string(run), "t"}; }
  std::size_t balance_after(duration time) {
    pass(time);
    return decide([](book& with) { return rebalance(with, {}, "").moved; });
  }
  std::string worker_of(int run) {
    const auto found = record(of_run(run));
    return is_held(found.state) ? found.attempts.back().worker : "";
  }
  std::string start(int run) {
    decide([&](book& with) { request_run(with, {"j", {std::to_string(run)}}); });
    assign();
    return worker_of(run);
  }
  void finish(int run) {
    const auto found = record(of_run(run));
    const claim by{found.attempts.back().worker, found.attempt, found.fence};
    decide([&](book& with) { scheduler::complete(with, of_run(run), by, "", {}); });
  }
  std::string problems() {
    std::string text;
    for (const auto& hung : decide([](book& with) { return survey_workers(with, ""); }).hung)
      text += hung.worker + " " + hung.problem;
    return text;
  }
  bool explains(const std::string& words) {
    return decide([](book& with) { return find_outcome(with, "j", "k-1"); }).find(words) !=
           std::string::npos;
  }
};

TEST_CASE("a trapped worker delays one task, is reported, and gets another after a pause",
          "[balance]") {
  trap f;
  f.worker("idle", 2, library);
  CHECK(f.balance_after(9'999) == 0);
  CHECK(f.problems().empty());
  CHECK(f.balance_after(1) == 1);
  CHECK(f.worker_of(1) == "idle");
  CHECK(f.problems() == "trapped has not started a task in time, so a handler may hang");
  f.finish(1);
  for (int run = 2; run < 6; ++run) {
    CHECK(f.start(run) == "idle");
    f.finish(run);
  }
  f.pass(stall_pause);
  REQUIRE(f.start(6) == "trapped");
  CHECK_FALSE(f.problems().empty());
  f.decide([](book& with) { begin(with, trap::of_run(6), {"trapped", 1, 1}); });
  CHECK(f.problems().empty());
}

TEST_CASE("a stall ends when the worker shows a free slot", "[balance]") {
  trap f;
  f.worker("idle", 2, library);
  REQUIRE(f.balance_after(10'000) == 1);
  f.beat("t", {"idle", 2, 2});
  const auto report = [&](const task_name& name, report_text::what state) {
    f.decide([&](book& with) { hear_report(with, name, "trapped", {state, 1, 1, "", "", {}}); });
  };
  report(trap::of_run(1), report_text::what::cancelled);  // It has noticed the move.
  report(trap::of_run(0), report_text::what::running);    // The hung handler's heartbeat.
  REQUIRE_FALSE(f.problems().empty());
  SECTION("the handler returns") { report(trap::of_run(0), report_text::what::cancelled); }
  SECTION("it tries to start the task") { report(trap::of_run(1), report_text::what::running); }
  SECTION("it has a new session") { f.worker("trapped", 3, library); }
  SECTION("an hour passes") { f.balance_after(max_stall); }
  CHECK(f.problems().empty());
  CHECK(f.start(2) == "trapped");
}

TEST_CASE("a task does not travel between trapped workers", "[balance]") {
  trap f;
  f.worker("also-trapped", 2, library);
  std::size_t moves = 0;
  for (int i = 0; i < 300; ++i) {
    moves += f.balance_after(10'000);
    f.assign();
  }
  CHECK(moves == 1);
  CHECK(f.explains("the worker also-trapped has not started a task in time"));
}

TEST_CASE("beside full workers, a trapped task returns to the head of the queue", "[balance]") {
  trap f;
  f.worker("busy", 2, library);
  f.pass(1);
  REQUIRE(f.start(2) == "busy");
  f.decide([](book& with) { begin(with, trap::of_run(2), {"busy", 1, 1}); });
  REQUIRE(f.start(3).empty());
  SECTION("from a worker that takes tasks") {}
  SECTION("from a draining worker") { f.worker("trapped", 1, "slots: 1\ndraining: yes"); }
  CHECK(f.balance_after(10'000) == 1);
  CHECK(f.assign().given_out == 0);
  f.finish(2);
  f.assign();
  CHECK(f.worker_of(1) == "busy");
  CHECK(f.record(trap::of_run(1)).forgiven == 1);
}

TEST_CASE("a task that must stay with its trapped worker is reported", "[balance]") {
  auto definition = task("t");
  definition.needs.costs = {{"trapped", 1}};
  trap f{definition};
  f.worker("idle", 2, library);
  CHECK(f.balance_after(10'000) == 0);
  CHECK_FALSE(f.problems().empty());
}

TEST_CASE("a retry keeps its thirty seconds beside its own earlier attempt", "[balance]") {
  auto definition = task("t");
  definition.limits.start_to_close = 1'000;
  definition.retry.backoff = 0;
  trap f{definition};
  f.beat("t", {"trapped", 1, 1});
  for (const duration time : {1'100, 30'100, 100}) {
    f.pass(time);
    f.tick();
  }
  f.assign();
  REQUIRE(f.record(trap::of_run(1)).attempt == 2);
  f.worker("idle", 2, library);
  SECTION("at an older library") {
    CHECK(f.balance_after(39'999) == 0);
    CHECK(f.balance_after(1) == 1);
  }
  SECTION("unless the worker has no slot for it") {
    f.worker("trapped", 1, "slots: 0\nhung-slots: 1\nhung: j.k-1.t");
    CHECK(f.problems() == "trapped has 1 hung handler: j.k-1.t");
    CHECK(f.explains("the handler is hung, and takes a slot of the worker trapped"));
    f.decide([](book& with) { give_up(with, trap::of_run(1), {"trapped", 2, 2}); });
    f.assign();
  }
  CHECK(f.worker_of(1) == "idle");
}

TEST_CASE("only hung slots spare a returned task its backoff", "[balance]") {
  const bool is_hung = GENERATE(false, true);
  trap f;
  for (std::uint32_t attempt = 1; attempt <= 2; ++attempt) {
    f.worker("trapped", 1, library);
    f.assign();
    f.worker("trapped", 1, is_hung ? "slots: 0\nhung-slots: 1" : "slots: 1\nhung-slots: 1");
    f.decide([&](book& with) { give_up(with, trap::of_run(1), {"trapped", attempt, attempt}); });
  }
  CHECK(f.state("t") == (is_hung ? s::ready : s::retry_wait));
  CHECK(f.record(trap::of_run(1)).forgiven == 2);
}

TEST_CASE("rebalancing reaches a worker behind more tasks than one decision reads", "[balance]") {
  auto many = task("t");
  many.shards = 601;
  begun f{{many}};
  f.worker("a", 1, "slots: 600");
  for (int i = 0; i < 30; ++i) {
    f.pass(100);
    f.tick();
    f.assign();
  }
  for (const auto& entry : f.node_names("/tasks/eu/inbox/a"))
    f.beat(task_of(entry).value().task, {"a", 1, 1});
  f.worker("trapped", 2, library);
  REQUIRE(f.assign().given_out == 1);
  f.worker("idle", 3, library);
  f.pass(10'000);
  rebalance_reply reply;
  for (int i = 0; i < 2; ++i)
    reply = f.decide([&](book& with) { return rebalance(with, {}, reply.last_worker); });
  CHECK(reply.moved == 1);
}

}  // namespace
}  // namespace scheduler_tests::hung_workers
