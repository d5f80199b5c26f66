/// What whole servers show of the scheduler at `/metrics`.

#include <catch2/catch.hpp>

#include <sstream>

#include "world.hpp"

using namespace scheduler;
using namespace std::chrono_literals;
using scheduler_tests::simulated::sim_task;
using scheduler_tests::simulated::world;

namespace {

/// The value of the series with this name that has `label`.
double series(const std::string& page, const std::string& name, const std::string& label) {
  std::istringstream lines{page};
  for (std::string line; std::getline(lines, line);)
    if (line.starts_with(name + "{") && line.find(label) != std::string::npos)
      return std::stod(line.substr(line.rfind(' ')));
  throw std::runtime_error("no series " + name + " " + label);
}
double metric(const std::string& page, const std::string& name, const std::string& label = "") {
  return series(page, "scheduler_" + name, label);
}

/// The task "bad" fails whenever it is tried.
void spoil_bad(troupe::testing::sim_client& client, const std::string& assignment,
               report_text said) {
  if (assignment.ends_with(".bad")) said.state = report_text::what::failed;
  world::report_alone(client, assignment, said);
}

TEST_CASE("metrics count what became of tasks and runs", "[simulation]") {
  world w{30};
  job_definition job;
  job.name = "j";
  job.tasks = {sim_task("a"), sim_task("b"), sim_task("c"), sim_task("bad")};
  job.tasks.back().retry.most_attempts = 3;
  w.define(job);
  w.start("j", "1");
  for (int i = 0; i < 100 && w.run(1, "j", "k-1")->state == run_state::active; ++i) {
    w.work(1, spoil_bad);
    w.ensemble.run_for(500ms);
  }
  const auto page = w.scrape();
  CHECK(metric(page, "tasks_total", R"(became="succeeded")") == 3);
  CHECK(metric(page, "tasks_total", R"(became="retried")") == 2);
  CHECK(metric(page, "tasks_total", R"(became="dead")") == 1);
  CHECK(metric(page, "tasks_total", R"(became="lost")") == 0);
  CHECK(metric(page, "runs_total", R"(ended="failed")") == 1);
  CHECK(metric(page, "runs_total", R"(ended="succeeded")") == 0);
  CHECK(metric(page, "tasks_given_out_total") == 6);
  CHECK(metric(page, "task_wait_seconds_count") == 6);
  CHECK(metric(page, "reports_total") == 6);
  // What every recipe has, by its mount.
  CHECK(series(page, "troupe_recipe_calls_total", R"(method="define_job",mount="/tasks")") == 1);
  CHECK(series(page, "troupe_recipe_calls_failed_total", R"(method="define_job")") == 0);
  CHECK(series(page, "troupe_recipe_decisions_total", R"(mount="/tasks",outcome="done")") >= 6);
  CHECK(series(page, "troupe_recipe_decisions_total", R"(outcome="failed")") == 0);
  CHECK(series(page, "troupe_recipe_calls_open", R"(mount="/tasks")") == 0);
}

TEST_CASE("metrics show what waits, and how much of the workers is used", "[simulation]") {
  world w{31};
  auto& client = w.ensemble.client(1);
  REQUIRE(client.open(600s));
  client.create("/tasks/workers/small", "jobs: *\nslots: 1\nlabels: gpu",
                troupe::node_kind::ephemeral);
  client.create("/tasks/workers/large", "jobs: *\nslots: 4", troupe::node_kind::ephemeral);
  job_definition job;
  job.name = "j";
  job.tasks = {sim_task("a"), sim_task("b")};
  for (auto& one : job.tasks)
    one.needs.labels = {"gpu"};
  w.define(job);
  w.start("j", "1");
  w.ensemble.run_for(35s);
  const auto page = w.scrape();
  CHECK(metric(page, "slots") == 5);
  CHECK(metric(page, "free_slots") == 4);
  CHECK(metric(page, "workers", R"(use="idle")") == 1);
  CHECK(metric(page, "workers", R"(use="busy")") == 0);
  CHECK(metric(page, "workers", R"(use="full")") == 1);
  CHECK(metric(page, "waiting_kinds") == 1);
  CHECK(metric(page, "unschedulable_kinds") == 1);
  // It is looked at every ten seconds.
  CHECK(metric(page, "queue_age_seconds") == Approx(30).margin(5));
}

}  // namespace
