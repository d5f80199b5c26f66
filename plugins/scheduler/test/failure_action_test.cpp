/// Tests the decisions on `on_failure`. test/recipes/test_job_failures.py tests the delivery.

#include <catch2/catch.hpp>

#include <string>

#include <nlohmann/json.hpp>

#include "begun.hpp"
#include "decisions/nodes/log_store.hpp"
#include "decisions/runs/announcing.hpp"
#include "decisions/runs/failure_event.hpp"

namespace scheduler_tests {
namespace {

/// The tree in memory has no trigger recipe, so this stores the action as `define_job` would.
void put_failure_handler(desk& on, const std::string& failing, const std::string& handler) {
  on.put_node("/tasks/eu/.sdk/failure-actions/" + failing,
              R"({"triggers":"/triggers","rule":"on_failure:tasks:j","kind":"job","target":")" +
                  handler + R"(","owner":[]})");
}

std::string failure_action_refusal(desk& on, const job_definition& checked) {
  try {
    on.decide([&](book& with) { check_failure_action(with, checked, nullptr); });
  } catch (const troupe::decision_refused& refusal) {
    return refusal.what();
  }
  return {};
}

/// Lets the only attempt of a task fail, with this output.
tally fail_with_output(begun& run, const std::string& name, const std::string& output) {
  const auto record = run.record(begun::name(name));
  run.common.max_log_bytes = 1 << 20;
  return run.decide([&](book& with) {
    log_store{with}.append(log_name(begun::name(name), record.fence), 0, output);
    scheduler::fail(with, begun::name(name), {"w", record.attempt, record.fence}, "",
                    "it broke\nbadly", false);
    return with.seen;
  });
}

task_definition task_without_retry(const std::string& name) {
  auto once = task(name);
  once.retry.most_attempts = 1;
  return once;
}

TEST_CASE("a failure cannot start its own job through handlers and followers", "[failures]") {
  desk on;
  auto a = job("a", {task("t")}), b = job("b", {task("t")}), c = job("c", {task("t")});
  c.follows = {"b"};
  for (const auto& each : {a, b, c})
    on.decide([&](book& with) { define_job(with, each); });
  put_failure_handler(on, "a", "b");

  c.on_failure.job = "a";
  CHECK_THAT(failure_action_refusal(on, c), Catch::Contains("(c -> a -> b -> c)"));
  b.on_failure.job = "a";
  CHECK_THAT(failure_action_refusal(on, b), Catch::Contains("(b -> a -> b)"));
  a.follows = {"c"};
  a.on_failure.job = "b";
  CHECK_THAT(failure_action_refusal(on, a), Catch::Contains("(a -> b -> c -> a)"));
  a.on_failure = {};
  CHECK_THAT(failure_action_refusal(on, a), !Catch::Contains("loop"));
  b.on_failure = {};
  b.follows = {"a"};
  CHECK(failure_action_refusal(on, b).empty());
}

TEST_CASE("a failure's event has the failed tasks and the end of their logs", "[failures]") {
  begun run{{task_without_retry("bad"), task("later", {"bad"})}};
  run.worker("w", 1);
  run.assign();
  fail_with_output(run, "bad", std::string(9'000, 'x') + "the end\xff");
  REQUIRE(run.end() == run_state::failed);
  const auto events = run.decide([](book& with) {
    return std::pair{describe_failure(with, "j", "k-1", nullptr),
                     describe_failure(with, "j", "k-1", nullptr)};
  });
  CHECK(events.first.id != events.second.id);
  const auto event = nlohmann::json::parse(events.first.json);
  CHECK(event.at("text").get<std::string>() == "Job j failed in run k-1: task bad: it broke");
  REQUIRE(event.at("failed_tasks").size() == 1);
  CHECK(event.at("failed_tasks").at(0).at("log").get<std::string>() ==
        std::string(992, 'x') + "the end\xef\xbf\xbd");

  CHECK(!failed_run_in(R"({"id":"1","event":"created"})"));
  CHECK(failed_run_in(events.first.json) == run_name{"j", "k-1"});
}

TEST_CASE("a run ends, and says so and retries, if its announcement is refused", "[failures]") {
  begun run{{task_without_retry("bad")}};
  put_failure_handler(run, "j", "handler");
  run.worker("w", 1);
  run.assign();
  const auto seen = fail_with_output(run, "bad", "");
  CHECK(run.end() == run_state::failed);
  CHECK(seen.unannounced == 1);
  REQUIRE(seen.notices.size() == 2);
  CHECK(seen.notices[0].event == "scheduler_run_failed");
  CHECK(seen.notices[1].event == "scheduler_failure_not_announced");

  for (int retry = 0; retry < 2; ++retry) {
    run.pass(400'000);
    run.tick();
    REQUIRE(!run.run("j", "k-1").timer.empty());
  }
  run.decide([](book& with) { forget_failure_action(with, "j"); });
  run.pass(400'000);
  run.tick();
  CHECK(run.run("j", "k-1").timer.empty());
}

}  // namespace
}  // namespace scheduler_tests
