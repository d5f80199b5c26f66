/// The metrics and findings by job, and the gauges of a mount with many workers.

#include <catch2/catch.hpp>

#include <sstream>
#include <string>

#include "world.hpp"

namespace scheduler_tests::simulated {
namespace {

/// Returns the value of the first series with this name and label, or -1 if there is none.
double monitored(const std::string& page, const std::string& name, const std::string& label = "") {
  std::istringstream lines{page};
  for (std::string line; std::getline(lines, line);)
    if (line.starts_with(name + "{") && line.find(label) != std::string::npos)
      return std::stod(line.substr(line.rfind(' ')));
  return -1;
}

void define_monitored_job(world& w, const std::string& name) {
  job_definition job;
  job.name = name;
  job.tasks = {sim_task("t")};
  job.tasks.back().retry.most_attempts = 1;
  w.define(job);
}

void run_monitored_job(world& w, const std::string& job, const std::string& key, bool fails) {
  w.start(job, key);
  const auto member = w.leader();
  for (int i = 0; i < 100 && w.run(member, job, "k-" + key)->state == run_state::active; ++i) {
    w.work(member, [fails](auto& client, const std::string& assignment, report_text report) {
      if (fails) report.state = report_text::what::failed;
      world::report_alone(client, assignment, report);
    });
    w.ensemble.run_for(100ms);
  }
  w.ensemble.run_for(2s);
}

TEST_CASE("a new leader shows which jobs fail, and their last success", "[simulation][failures]") {
  const std::string etl = R"(job_name="etl")", finding = R"(finding="scheduler_runs_failed")";
  const std::string last_success = "scheduler_job_last_success_timestamp_seconds";
  world w{41, 3};
  define_monitored_job(w, "etl");
  run_monitored_job(w, "etl", "1", false);
  run_monitored_job(w, "etl", "2", true);
  const auto before = w.scrape();
  CHECK(monitored(before, "scheduler_job_failed_runs_total", etl) == 1);
  CHECK(monitored(before, last_success, etl) > 0);

  const auto old_leader = w.leader();
  w.ensemble.crash(old_leader);
  REQUIRE(
      w.ensemble.run_until([&] { return w.ensemble.leader().value_or(old_leader) != old_leader; }));
  w.ensemble.run_for(500ms);
  const auto after = w.scrape();
  CHECK(monitored(after, "scheduler_job_failing", etl) == 1);
  CHECK(monitored(after, last_success, etl) == monitored(before, last_success, etl));
  CHECK(monitored(after, "troupe_health_finding", finding) == 1);
}

TEST_CASE("a job beyond max_job_metrics has only the finding", "[simulation][failures]") {
  const std::string finding = R"(finding="scheduler_runs_failed")";
  world w{42, 1, ", max_job_metrics: 1"};
  define_monitored_job(w, "a");
  define_monitored_job(w, "b");
  run_monitored_job(w, "b", "1", true);
  const auto page = w.scrape();
  CHECK(monitored(page, "scheduler_job_failing", R"(job_name="a")") == 0);
  CHECK(monitored(page, "scheduler_job_failing", R"(job_name="b")") == -1);
  CHECK(monitored(page, "scheduler_jobs_without_metrics") == 1);
  CHECK(monitored(page, "troupe_health_finding", finding) == 1);
}

TEST_CASE("a job has a finding if no worker fits, but not if all are busy",
          "[simulation][failures]") {
  world w{44};
  const auto finding_after = [&](troupe::milliseconds time) {
    w.ensemble.run_for(time);
    return monitored(w.scrape(), "troupe_health_finding", R"(finding="scheduler_no_worker")");
  };
  job_definition job;
  job.name = "j";
  job.tasks = {sim_task("a"), sim_task("b")};
  for (auto& task : job.tasks)
    task.needs.needs["gpu"] = 2;
  w.define(job);
  w.start("j", "1");
  CHECK(finding_after(50s) == 0);
  CHECK(finding_after(25s) == 1);
  auto& client = w.ensemble.client(1);
  REQUIRE(client.open(600s));
  client.create("/tasks/workers/small", "jobs: *\nslots: 2\nresource-gpu: 1",
                troupe::node_kind::ephemeral);
  CHECK(finding_after(12s) == 1);
  client.create("/tasks/workers/big", "jobs: *\nslots: 2\nresource-gpu: 2",
                troupe::node_kind::ephemeral);
  CHECK(finding_after(12s) == 0);
}

TEST_CASE("a worker with a hung handler is a finding, also under a new leader",
          "[simulation][failures]") {
  world w{45, 3};
  const auto finding_after = [&](troupe::milliseconds time) {
    w.ensemble.run_for(time);
    return monitored(w.scrape(), "troupe_health_finding", R"(finding="scheduler_worker_hung")");
  };
  const auto old_leader = w.leader();
  auto& client = w.ensemble.client(old_leader % 3 + 1);
  REQUIRE(client.open(600s));
  CHECK(finding_after(6s) == 0);
  for (int i = 0; i < 500; ++i)
    client.create("/tasks/workers/a" + std::to_string(i), "jobs: *", troupe::node_kind::ephemeral);
  client.create("/tasks/workers/w", "jobs: *\nslots: 0\nhung-slots: 1\nhung: j.k-1.t",
                troupe::node_kind::ephemeral);
  CHECK(finding_after(6s) == 1);
  w.ensemble.crash(old_leader);
  REQUIRE(
      w.ensemble.run_until([&] { return w.ensemble.leader().value_or(old_leader) != old_leader; }));
  CHECK(finding_after(1s) == 1);
}

TEST_CASE("the gauges count more workers than one batch sees", "[simulation][failures]") {
  world w{43};
  auto& client = w.ensemble.client(1);
  REQUIRE(client.open(600s));
  for (int i = 0; i < 300; ++i)
    client.create("/tasks/workers/w" + std::to_string(i), "jobs: *\nslots: 2",
                  troupe::node_kind::ephemeral);
  job_definition job;
  job.name = "j";
  job.tasks = {sim_task("a"), sim_task("needs-gpu")};
  job.tasks.back().needs.labels = {"gpu"};
  w.define(job);
  w.start("j", "1");
  w.ensemble.run_for(12s);
  const auto page = w.scrape();
  CHECK(monitored(page, "scheduler_slots") == 600);
  CHECK(monitored(page, "scheduler_free_slots") == 599);
  CHECK(monitored(page, "scheduler_workers", R"(use="idle")") == 299);
  CHECK(monitored(page, "scheduler_waiting_kinds") == 1);
  CHECK(monitored(page, "scheduler_unschedulable_kinds") == 1);
}

}  // namespace
}  // namespace scheduler_tests::simulated
