/// A call or a definition takes effect as it is written, or is refused.

#include <catch2/catch.hpp>

#include "backlog_desk.hpp"
#include "core/runs/unused_keys.hpp"
#include "core/runs/upgrade_changes.hpp"
#include "decisions/calls/guard.hpp"
#include "decisions/calls/task_details.hpp"
#include "decisions/sources/equal_parameters.hpp"
#include "decisions/sources/start_list.hpp"
#include "decisions/surveys.hpp"

namespace scheduler_tests {
namespace {

/// Returns the path of the run that has taken the key, or "" if the start is accepted.
std::string key_holder(backlog_desk& mount, const scheduler::run_inputs& inputs) try {
  mount.start(scheduler::run_request{.job = "j", .inputs = inputs});
  return {};
} catch (const troupe::decision_refused& refusal) {
  CHECK(refusal.error() == troupe::error_code::key_taken);
  return refusal.about().path;
}

TEST_CASE("a key refuses other parameters from level 9", "[stated_work]") {
  backlog_desk mount{1};
  mount.definition.parameters = "all";
  mount.define();
  if (GENERATE(false, true)) mount.start("first");  // The next runs wait in the backlog.
  mount.start({"j", {"trip", "Lima"}});
  mount.start("default");
  const std::string trip = "/tasks/eu/runs/j/k-trip";
  CHECK(key_holder(mount, {"trip", "Oslo"}) == trip);
  CHECK(key_holder(mount, {.key = "trip", .allow_empty = true}) == trip);
  CHECK(key_holder(mount, {"trip", "Lima"}).empty());
  CHECK(key_holder(mount, {"trip"}).empty());
  CHECK(key_holder(mount, {"default", "all"}).empty());
  CHECK_FALSE(key_holder(mount, {"default", "one"}).empty());
  mount.tree.ensemble_level = {troupe::min_level};
  CHECK(key_holder(mount, {"trip", "Oslo"}).empty());
}

TEST_CASE("a key accepts the same JSON value in another spelling", "[stated_work]") {
  backlog_desk mount{1};
  if (GENERATE(false, true)) mount.start("first");  // The next run waits in the backlog.
  mount.start({"j", {"trip", R"({"a":1,"b":2})"}});
  CHECK(key_holder(mount, {"trip", R"({"b": 2, "a": 1})"}).empty());
  CHECK_FALSE(key_holder(mount, {"trip", R"({"b": 1, "a": 2})"}).empty());
}

TEST_CASE("JSON parameters are compared as exact values", "[stated_work]") {
  using scheduler::are_equal_parameters;
  CHECK(are_equal_parameters(R"([{"a":"\/","b":{}}])", R"( [{"b": {}, "a": "/"}] )"));
  CHECK(are_equal_parameters("[150,0,-0.05]", "[1.50E+2,-0.0,-5e-2]"));
  const std::vector<std::string> distinct{
      "", "a", " a", "null", R"("null")", "[]", "{}", "[1,2]", "[2,1]", "[[1],2]", "[[1,2]]",
      R"({"":1})", "[1]", R"({"a":1,"a":2})", R"({"a":2})", "1", "-1", "10", "1 2", "1 3",
      // The members of each pair round to the same double.
      "9007199254740993", "9007199254740992.0", "18446744073709551616", "18446744073709551617",
      "0.1", "0.10000000000000000001", "0", "1e-99999999999", std::string{"1\0a", 3},
      std::string{"1\0b", 3}};
  for (const auto& left : distinct) {
    for (const auto& right : distinct) {
      CAPTURE(left, right);
      CHECK(are_equal_parameters(left, right) == (left == right));
    }
  }
  for (const std::size_t depth : {64U, 65U, 30'000U}) {
    const auto nested = std::string(depth, '[') + std::string(depth, ']');
    CHECK(are_equal_parameters(nested, nested + " ") == (depth == 64));
  }
}

TEST_CASE("a list compares a key with the run that it has just created", "[stated_work]") {
  backlog_desk mount;
  const std::vector<scheduler::run_request> list{
      {"j", {"trip", "Lima"}}, {"j", {"trip", "Lima"}}, {"j", {"trip", "Oslo"}}};
  scheduler::list_attempt attempt;
  CHECK_THROWS_WITH(mount.decide([&](scheduler::book& with) { request_runs(with, list, attempt); }),
                    Catch::Contains("other parameters"));
  CHECK(attempt.max_runs_after_refusal() == 2);
}

TEST_CASE("a cancelled run's key refuses other starts until the run is deleted", "[stated_work]") {
  backlog_desk mount;
  const scheduler::run_inputs own{.key = "a", .start_id = 7};
  mount.start({"j", own});
  if (GENERATE(false, true)) mount.take();  // The run stays active until its worker has stopped.
  mount.decide([](scheduler::book& with) { cancel_all(with, "j", "k-a"); });
  CHECK(mount.start({"j", own}).begun);
  CHECK(key_holder(mount, {"a"}) == "/tasks/eu/runs/j/k-a");
  mount.decide([](scheduler::book& with) { delete_run(with, "j", "k-a"); });
  CHECK(mount.start("a").begun);
}

TEST_CASE("a new tenant has no invisible bytes", "[stated_work]") {
  backlog_desk mount;
  const std::string tenant = GENERATE(as<std::string>{}, " acme", "acme ", "acme\n");
  CHECK_THROWS_WITH(mount.start("a", tenant), Catch::Contains("remove that"));
  mount.tree.ensemble_level = {troupe::min_level};
  CHECK(mount.start("a", tenant).begun);
}

TEST_CASE("from level 9, only a shell or a registered worker names no jobs", "[stated_work]") {
  desk mount;
  const auto is_refused = [&](const std::string& worker, const char* record) {
    return mount.transact([&](troupe::decision_tree& tree) {
      return scheduler::about_missing_jobs(tree, "/tasks/eu/workers/" + worker, record).has_value();
    });
  };
  mount.worker("old", 1, "slots: 1");
  mount.worker("named", 2, "jobs: mail");
  CHECK(is_refused("new", "slots: 1"));
  CHECK(is_refused("named", "slots: 1"));
  CHECK_FALSE(is_refused("new", "jobs: *"));
  CHECK_FALSE(is_refused("new", "features: only-commands"));
  CHECK_FALSE(is_refused("old", "draining: true"));
  const auto survey = mount.decide([](scheduler::book& with) { return survey_workers(with, ""); });
  REQUIRE(survey.without_jobs.size() == 1);
  CHECK(survey.without_jobs.front().worker == "old");
  mount.tree.ensemble_level = {troupe::min_level};
  CHECK_FALSE(is_refused("new", "slots: 1"));
}

TEST_CASE("from level 9, a cut result cannot be read", "[stated_work]") {
  desk mount;
  scheduler::task_record record;
  const auto read = [&] {
    mount.decide(
        [&](scheduler::book& with) { require_whole_result(with, {"j", "k-1", "a"}, record); });
  };
  record.result = "1\n2\n";
  CHECK_NOTHROW(read());
  record.result += "\n[troupe: this result is cut: it is too large]\n";
  CHECK_THROWS_WITH(read(), Catch::Contains("is incomplete: it is too large"));
  mount.tree.ensemble_level = {troupe::min_level};
  CHECK_NOTHROW(read());
}

TEST_CASE("the default max_backoff is at least the backoff", "[stated_work]") {
  auto definition = job("j", {task("a")});
  auto& retry = definition.tasks.front().retry;
  retry.backoff = 3'600'000;
  retry.longest_backoff = 120'000;
  raise_default_max_backoff(retry);
  CHECK_THAT(problem_of_unused_keys(definition), Catch::Contains("max_backoff below its backoff"));
  retry.longest_backoff = scheduler::retry_rules{}.longest_backoff;
  raise_default_max_backoff(retry);
  CHECK(retry.longest_backoff == retry.backoff);
  CHECK(problem_of_unused_keys(definition).empty());
}

TEST_CASE("the upgrade changes commands with labels or background processes, and read secrets",
          "[stated_work]") {
  auto definition = job("j", {task("a"), task("b", {"a"})});
  auto& first = definition.tasks.front();
  for (const char* command : {"a && b 2>&1", "a &> log", "a |& b", "a <&3"}) {
    first.command = command;
    CHECK(upgrade_changes(definition).empty());
  }
  for (const char* command : {"upload &", "a & b", "dump | tee >(gzip > x)"}) {
    first.command = command;
    CHECK(upgrade_changes(definition) == "task a waits for its background processes");
  }
  first.wait_for_children = true;
  definition.secrets = {"KEY"};
  CHECK(upgrade_changes(definition) == "task a fails if a secret is in its result");
  first.discards_result = true;
  first.needs.labels = {"gpu"};
  CHECK_THAT(upgrade_changes(definition), Catch::EndsWith("whatever its labels"));
}

TEST_CASE("a changed job is reported until it succeeds at level 9", "[stated_work]") {
  backlog_desk mount;
  mount.definition.tasks.front().command = "upload &";
  mount.define();
  const auto is_reported = [&] {
    const std::vector<std::string> jobs{"j"};
    const auto found = mount.decide([&](scheduler::book& with) { return survey_jobs(with, jobs); });
    return !found.jobs.front().upgrade_changes.empty();
  };
  const auto succeed = [&](const std::string& key) {
    const scheduler::task_name name{"j", mount.start(key).run, "a"};
    mount.decide([&](scheduler::book& with) { mark_success(with, name); });
  };
  CHECK_FALSE(is_reported());
  mount.decide([](scheduler::book& with) { with.job("j")->is_upgraded = false; });
  mount.tree.ensemble_level = {troupe::min_level};
  succeed("1");
  CHECK(is_reported());
  mount.tree.ensemble_level = {troupe::program_level};
  succeed("2");
  CHECK_FALSE(is_reported());
}

}  // namespace
}  // namespace scheduler_tests
