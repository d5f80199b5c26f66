/// A job that does not fit the tree delays no other job.

#include <catch2/catch.hpp>

#include "world.hpp"

namespace scheduler_tests::simulated {
namespace {

struct small_tree_world : world {
  small_tree_world() : world(61, 1, "", "max_bytes: 1MiB") { REQUIRE(client.open(600s)); }

  /// Leaves about `free_chunks` times 10 kB, and the recipes' reserve of a tenth.
  void fill_tree(int free_chunks) {
    const std::string data(10'000, 'x');
    while (client.create("/filler" + std::to_string(chunks), data) == error_code::ok)
      REQUIRE(++chunks < 200);
    free_tree(free_chunks);
  }
  void free_tree(int count) {
    for (int i = 0; i < count; ++i)
      REQUIRE(client.remove("/filler" + std::to_string(--chunks)) == error_code::ok);
  }
  void define_sharded(const std::string& name, const std::string& schedule, std::uint32_t shards,
                      std::size_t payload_bytes = 1) {
    job_definition job;
    job.name = name;
    job.schedule = schedule;
    job.tasks = {sim_task("t")};
    job.tasks.back().shards = shards;
    job.tasks.back().payload.assign(payload_bytes, 'x');
    define(job);
  }
  void add_worker() {
    REQUIRE(client.create("/tasks/workers/w", "jobs: *\nslots: 50", troupe::node_kind::ephemeral) ==
            error_code::ok);
  }
  std::ptrdiff_t assigned(const std::string& job) {
    return std::ranges::count_if(client.children("/tasks/inbox/w"),
                                 [&](const auto& entry) { return entry.starts_with(job + "."); });
  }
  bool has_finding(const std::string& name) {
    const auto page = scrape();
    const auto label = page.find("finding=\"" + name + "\"");
    return label != std::string::npos && std::stod(page.substr(page.find("} ", label) + 1)) > 0;
  }

  troupe::testing::sim_client& client = ensemble.client(1);
  int chunks = 0;
};

TEST_CASE_METHOD(small_tree_world, "an oversized scheduled run stops no other schedule",
                 "[simulation][loop]") {
  fill_tree(6);
  add_worker();
  define_sharded("big", "@every 2s", 900);
  define_sharded("small", "@every 1s", 0);
  ensemble.run_for(8s);
  CHECK(client.children("/tasks/runs/big").empty());
  CHECK(assigned("small") >= 7);
  CHECK((has_finding("scheduler_runs_missed") || has_finding("scheduler_quarantined")));
}

TEST_CASE_METHOD(small_tree_world, "an assignment that does not fit waits alone for room",
                 "[simulation][loop]") {
  define_sharded("big", "", 3, 64'000);
  define_sharded("small", "", 3);
  start("big", "1");
  ensemble.run_for(1s);
  start("small", "1");
  fill_tree(1);
  add_worker();
  ensemble.run_for(3s);
  CHECK(assigned("small") == 3);
  CHECK(assigned("big") == 1);
  CHECK(has_finding("scheduler_quarantined"));
  free_tree(30);
  ensemble.run_for(20s);
  CHECK(assigned("big") == 3);
  CHECK_FALSE(has_finding("scheduler_quarantined"));
}

}  // namespace
}  // namespace scheduler_tests::simulated
