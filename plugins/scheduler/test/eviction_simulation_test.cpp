/// Jobs that fire for ever in a small tree or mount, on a simulated server.
#include "world.hpp"

namespace scheduler_tests::simulated {
namespace {

/// Returns what the znodes at and below `path` count against the limits.
std::size_t simulated_bytes(troupe::testing::sim_client& client, const std::string& path) {
  auto bytes = 160 + path.size() + client.get(path).value_or("").size();
  for (const auto& child : client.children(path))
    bytes += simulated_bytes(client, path + "/" + child);
  return bytes;
}

}  // namespace

TEST_CASE("the past gives way to new runs and to other clients", "[simulation][retention]") {
  constexpr std::size_t limit = 128 << 10;
  constexpr int fire_times = 300;
  const bool limits_tree = GENERATE(true, false);
  const std::string keep_runs = GENERATE(", keep_runs: 0s", ", keep_runs: 1h");
  CAPTURE(limits_tree, keep_runs);
  world sim{1, 1, keep_runs + (limits_tree ? "" : ", max_mount_bytes: 128KiB"),
            limits_tree ? "max_bytes: 1MiB" : ""};
  auto& client = sim.ensemble.client(1);
  sim.work(1);
  REQUIRE(client.create("/other", std::string((1 << 20) - limit, 'x')) == error_code::ok);
  job_definition definition;
  definition.name = "quiet";
  definition.tasks = {sim_task("a")};
  sim.define(definition);
  sim.start("quiet", "1");
  sim.start("quiet", "2");
  definition.name = "busy";
  definition.schedule = "@every 1s";
  sim.define(definition);
  for (int i = 0; i < fire_times; ++i) {
    sim.ensemble.run_for(1s);
    sim.work(1);
    if (i % 10 != 0) continue;
    REQUIRE(client.create("/probe", std::string(limit / 12, 'x')) == error_code::ok);
    REQUIRE(client.remove("/probe") == error_code::ok);
  }
  CHECK_FALSE(client.get("/tasks/triggers/busy/dropped"));
  CHECK_FALSE(client.get("/tasks/history/busy").value_or("").empty());
  CHECK(client.get("/tasks/history/quiet").value_or("").empty());
  const auto used = simulated_bytes(client, "/tasks");
  CHECK(used < limit);
  CHECK(used > limit / 2);
  if (!limits_tree) return;

  // A client's data also displaces the past of a job that starts no more runs.
  definition.schedule.clear();
  sim.define(definition);
  for (int i = 0; i < 10; ++i) {
    CHECK(client.create("/more" + std::to_string(i), std::string(limit / 20, 'x')) ==
          error_code::ok);
    for (int second = 0; second < 6; ++second) {
      sim.ensemble.run_for(1s);
      sim.work(1);
    }
  }
}

}  // namespace scheduler_tests::simulated
