/// More workers, and more kinds of tasks, than one batch looks at, in whole servers.

#include <catch2/catch.hpp>

#include "codec/job_codec.hpp"
#include "world.hpp"

using namespace scheduler;
using namespace std::chrono_literals;
using scheduler_tests::simulated::sim_task;
using scheduler_tests::simulated::world;

namespace {

const layout crowd_paths{"/tasks"};

/// They sort as their numbers do.
std::string name_of(std::size_t worker) { return "w" + std::to_string(10'000 + worker); }

/// Workers with one slot, and their names as labels.
struct worker_crowd : world {
  explicit worker_crowd(std::size_t workers, const std::string& options = "")
      : world(40, 1, options) {
    REQUIRE(client().open(600s));
    for (std::size_t next = 0; next < workers;) {
      troupe::script_op some;
      while (next < workers && some.steps.size() < 500)
        some.steps.push_back({node_of(name_of(next++))});
      REQUIRE(client().write(std::move(some)));
    }
    REQUIRE(client().children(crowd_paths.folder("workers")).size() == workers);
    ensemble.run_for(1s);
  }

  static troupe::create_op node_of(const std::string& worker) {
    troupe::create_op node;
    node.path = crowd_paths.worker(worker);
    node.data = troupe::blob{"jobs: *\nslots: 1\nlabels: " + worker};
    node.acl = {{troupe::permission_all, {"world", "anyone"}}};
    node.kind = troupe::node_kind::ephemeral;
    return node;
  }

  troupe::testing::sim_client& client() { return ensemble.client(1); }

  /// Begins a job whose only task fits only this worker.
  void send(const std::string& name, std::size_t worker, std::int32_t priority = 0) {
    job_definition job;
    job.name = name;
    job.tasks = {sim_task("a")};
    job.tasks[0].needs.labels = {name_of(worker)};
    job.tasks[0].priority = priority;
    define(job);
    start(name, "1");
    ensemble.run_for(1s);
  }
  bool has(std::size_t worker, const std::string& job) {
    return client().get(crowd_paths.assignment(name_of(worker), {job, "k-1", "a"})).has_value();
  }
  std::string obstacle() {
    const auto classes = client().children(crowd_paths.folder("ready"));
    REQUIRE(classes.size() == 1);
    return decode_class(client().get(crowd_paths.folder("ready") + "/" + classes[0]).value())
        ->obstacle;
  }
};

TEST_CASE("a task that waits for one of many workers keeps its reason, and nobody busy",
          "[simulation]") {
  worker_crowd w{512};
  const std::size_t worker = GENERATE(0, 511);
  w.send("first", worker);
  w.send("second", worker);
  const auto decisions = [&] {
    const auto page = w.scrape();
    return std::stoul(page.substr(page.find(' ', page.find(R"(mount="/tasks",outcome="done")"))));
  };
  const auto before = decisions();
  for (int i = 0; i < 5; ++i) {
    w.ensemble.run_for(100ms);
    CHECK(w.obstacle() == "no slot is free");
  }
  CHECK(decisions() <= before + 1);  // The leader looks for a clock step every five seconds.
}

TEST_CASE("a task finds the only one that it fits among as many workers as there may be",
          "[simulation]") {
  worker_crowd w{5'000};
  // Wherever the search begins, some of these come late in it.
  for (std::size_t worker = 0; worker < 5'000; worker += 625) {
    w.send(name_of(worker), worker);
    CHECK(w.has(worker, name_of(worker)));
  }
}

TEST_CASE("each of many kinds of tasks meets each of many workers", "[simulation]") {
  worker_crowd w{512};
  job_definition job;
  job.name = "j";
  for (std::uint32_t i = 0; i < 511; ++i) {
    job.tasks.push_back(sim_task("t" + std::to_string(i)));
    job.tasks.back().needs.labels = {"none" + std::to_string(i)};
  }
  w.define(job);
  w.start("j", "1");
  for (std::size_t worker = 0; worker < 512; worker += 64) {
    w.send(name_of(worker), worker);
    CHECK(w.has(worker, name_of(worker)));
  }
}

TEST_CASE("a task gives way at any of many workers", "[simulation]") {
  worker_crowd w{512, ", preempt: true"};
  const std::size_t worker = GENERATE(0, 511);
  w.send("low", worker);
  w.send("high", worker, 9);
  w.ensemble.run_for(20s);
  CHECK(w.has(worker, "high"));
}

}  // namespace
