/// Tasks that leave a worker for another one, or overtake others, in whole servers.

#include <catch2/catch.hpp>

#include "world.hpp"

using namespace scheduler;
using namespace std::chrono_literals;
using scheduler_tests::simulated::sim_task;
using scheduler_tests::simulated::world;
using troupe::error_code;

namespace {

const layout paths{"/tasks"};

/// A worker says that it has begun the first task that it gets.
void begin_one(world& w, const std::string& worker) {
  auto& client = w.ensemble.client(1);
  const auto folder = paths.inbox(worker);
  REQUIRE(w.ensemble.run_until([&] { return !client.children(folder).empty(); }));
  const auto path = folder + "/" + client.children(folder).front();
  const auto told = read_assignment(client.get(path).value());
  REQUIRE(told);
  const report_text said{report_text::what::running, told->attempt, told->fence, "", "", {}};
  REQUIRE(client.create(path + "/report", write_report(said)) == error_code::ok);
}

TEST_CASE("a worker that joins gets what waits at a busy one", "[simulation]") {
  world w{20};
  job_definition job;
  job.name = "j";
  for (int i = 0; i < 10; ++i)
    job.tasks.push_back(sim_task("t" + std::to_string(i)));
  w.define(job);
  auto& client = w.ensemble.client(1);
  REQUIRE(client.open(600s));
  client.create(paths.worker("busy"), "jobs: *\nslots: 10", troupe::node_kind::ephemeral);
  w.start("j", "1");
  begin_one(w, "busy");
  client.create(paths.worker("new"), "jobs: *\nslots: 10", troupe::node_kind::ephemeral);
  CHECK(w.ensemble.run_until([&] { return client.children(paths.inbox("new")).size() == 9; }));
  w.ensemble.run_for(60s);
  CHECK(client.children(paths.inbox("busy")).size() == 1);
}

TEST_CASE("a task gives way to a more important one, if that is wanted", "[simulation]") {
  for (const bool wanted : {false, true}) {
    world w{21, 1, wanted ? ", preempt: true" : ""};
    job_definition job;
    job.tasks = {sim_task("a")};
    for (const char* name : {"low", "high"}) {
      job.name = name;
      w.define(job);
      job.tasks[0].priority = 9;
    }
    auto& client = w.ensemble.client(1);
    REQUIRE(client.open(600s));
    client.create(paths.worker("w"), "jobs: *\nslots: 1", troupe::node_kind::ephemeral);
    w.start("low", "1");
    begin_one(w, "w");
    w.start("high", "1");
    w.ensemble.run_for(10s);
    CHECK(client.children(paths.inbox("w")) ==
          std::vector<std::string>{wanted ? "high.k-1.a" : "low.k-1.a"});
  }
}

/// Who gets the only slot: a task that has waited so long, or a new one two priorities above it.
std::string first_served(const std::string& period, std::chrono::seconds waited) {
  world w{22, 1, ", ageing: " + period};
  job_definition job;
  job.tasks = {sim_task("a")};
  for (const char* name : {"old", "new"}) {
    job.name = name;
    w.define(job);
    job.tasks[0].priority += 2;
  }
  w.start("old", "1");
  w.ensemble.run_for(waited);
  w.start("new", "1");
  auto& client = w.ensemble.client(1);
  REQUIRE(client.open(600s));
  client.create(paths.worker("w"), "jobs: *\nslots: 1", troupe::node_kind::ephemeral);
  REQUIRE(w.ensemble.run_until([&] { return !client.children(paths.inbox("w")).empty(); }));
  return client.children(paths.inbox("w")).front();
}

TEST_CASE("a task that has waited long enough overtakes a more important one", "[simulation]") {
  CHECK(first_served("10s", 19s) == "new.k-1.a");
  CHECK(first_served("10s", 21s) == "old.k-1.a");
  CHECK(first_served("0s", 300s) == "new.k-1.a");
}

TEST_CASE("a pause of the server gives workers time to report", "[simulation]") {
  world test{
      1, 1, "", "", "  broadcast: { type: broadcast.zab, init_limit: 2m, sync_limit: 1m }\n"};
  job_definition job;
  job.name = "j";
  job.tasks = {sim_task("a")};
  job.tasks.front().limits.schedule_to_close = 3'000;
  test.define(job);
  auto& client = test.ensemble.client(1);
  REQUIRE(client.open(40s));
  client.create("/tasks/workers/w1", "jobs: *\nslots: 1", troupe::node_kind::ephemeral);
  test.ensemble.run_for(20s);  // The start of the term restarts the time too.
  test.start("j", "1");
  REQUIRE(test.ensemble.run_until([&] { return !client.children("/tasks/inbox/w1").empty(); }));
  const auto assignment = "/tasks/inbox/w1/" + client.children("/tasks/inbox/w1").front();
  const auto is_cancelled = [&] {
    return read_assignment(client.get(assignment).value())->cancelled;
  };
  test.ensemble.pause(1);
  test.ensemble.run_for(4s);
  test.ensemble.server(1).resume();
  test.ensemble.run_for(9s);
  CHECK_FALSE(is_cancelled());
  test.ensemble.run_for(2s);
  CHECK(is_cancelled());
}

}  // namespace
