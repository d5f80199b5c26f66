/// Tests the effect of a worker's lost session on its tasks.
#include <catch2/catch.hpp>

#include "begun.hpp"
#include "decisions/calls/native.hpp"

namespace scheduler_tests {

TEST_CASE("a task that kills its worker takes no other task to DEAD", "[life]") {
  const auto max_losses = GENERATE(1U, 2U, 8U);
  auto deadly = task("deadly"), good = task("good");
  deadly.retry.most_losses = max_losses;
  good.retry.most_losses = GENERATE(1U, 2U, 8U);
  deadly.priority = GENERATE(1, 9);
  good.priority = 5;
  begun f{{deadly, good}};
  for (std::uint64_t session = 1; session <= max_losses + 10; ++session) {
    f.worker("w", session);
    f.assign();
    // The good task ends only if the other one leaves it the time.
    if (const auto record = f.record(begun::name("good"));
        record.state == s::assigned && f.state("deadly") != s::assigned) {
      f.complete("good", {"w", record.attempt, record.fence});
      f.assign();
    }
    f.tree.close({session});
    f.gone("w");
    f.pass(10'100);
    f.tick();
  }
  CHECK(f.state("good") == s::succeeded);
  CHECK(f.state("deadly") == s::dead);
  CHECK(f.record(begun::name("deadly")).losses == max_losses + 1);
}

TEST_CASE("a task that owns a shard keeps no suspect waiting", "[life]") {
  auto shard = task("shard"), last = task("last");
  shard.retry.most_losses = 4'294'967'295U;
  last.retry.most_losses = 1;
  begun f{{shard, last}};
  f.worker("w", 1);
  f.assign();
  f.tree.close({1});
  f.gone("w");
  f.pass(10'100);
  f.tick();
  f.worker("w", 2);
  f.assign();
  CHECK(f.record(begun::name("last")).losses == 1);
  CHECK(f.state("last") == s::assigned);
  CHECK(f.state("shard") == s::assigned);
}

TEST_CASE("only a worker's own key takes its name from a session that lives", "[life]") {
  begun f{{task("kept"), task("stopped")}};
  const auto register_as = [&](std::uint64_t session, const std::string& hash) {
    f.tree.open({session});
    f.decide([&](book& with) {
      end_earlier_registration(with, "w", hash, {session});
      register_worker(with, "w", with_takeover_hash("slots: 2", hash), {session});
    });
  };
  register_as(7, "mine");
  f.assign();
  f.beat("kept", {"w", 1, 1});
  f.beat("stopped", {"w", 1, 1});
  register_as(7, "mine");
  CHECK_THROWS(register_as(8, "another"));
  CHECK(f.state("kept") == s::running);
  CHECK(unknown_worker_keys(f.node_data("/tasks/eu/workers/w")).empty());

  register_as(9, "mine");
  CHECK(f.beat("kept", {"w", 1, 1}) == hearing::accepted);
  f.tree.close({7});
  f.gone("w");
  f.pass(10'100);
  f.tick();
  CHECK(f.state("kept") == s::running);
  CHECK(f.state("stopped") == s::ready);
}

TEST_CASE("a worker's tasks are lost with its session, however soon it registers again", "[life]") {
  const bool is_swept_first = GENERATE(true, false);
  CAPTURE(is_swept_first);
  begun f{{task("kept"), task("stopped")}};
  f.worker("w", 7);
  f.assign();
  f.beat("kept", {"w", 1, 1});
  f.beat("stopped", {"w", 1, 1});
  f.tree.close({7});
  if (is_swept_first) f.gone("w");
  f.tree.open({8});
  f.decide([](book& with) { register_worker(with, "w", "slots: 2", {8}); });
  f.gone("w");
  // A worker reports a stopped task as failed if it finds that task RUNNING.
  CHECK(f.state("stopped") == s::lost);

  CHECK(f.beat("kept", {"w", 1, 1}) == hearing::accepted);
  f.decide([](book& with) { register_worker(with, "w", "slots: 3", {8}); });
  f.pass(10'100);
  f.tick();
  CHECK(f.state("kept") == s::running);
  CHECK(f.state("stopped") == s::ready);
}

TEST_CASE("all tasks of a large worker count as lost after it has registered again", "[life]") {
  auto wide = task("t");
  wide.shards = 300;
  wide.retry.most_attempts = 1;
  begun f{{wide}};
  f.worker("w", 7, "slots: 300");
  for (int round = 0; round < 10; ++round) {  // The shards become READY in batches.
    f.pass(100);
    f.tick();
    f.assign();
  }
  std::vector<task_name> tasks;
  for (const auto& entry : f.node_names("/tasks/eu/inbox/w"))
    tasks.push_back(task_of(entry).value());
  REQUIRE(tasks.size() == 300);
  const claim first{"w", 1, 1};
  f.decide([&](book& with) {
    for (const auto& name : tasks)
      heartbeat(with, name, first, "");
  });
  f.tree.close({7});
  f.pass(9'000);
  f.tree.open({8});
  f.decide([](book& with) { register_worker(with, "w", "slots: 300", {8}); });

  // Two reports overtake the sweep: one task goes on, and the worker has stopped the other.
  const auto kept = tasks.back(), stopped = tasks.at(298);
  f.decide([&](book& with) {
    CHECK(heartbeat(with, kept, first, "") == hearing::accepted);
    CHECK(fail(with, stopped, first, "worker-restarted", "", false) == hearing::accepted);
  });
  CHECK(f.record(stopped).state == s::ready);
  CHECK_FALSE(f.decide([](book& with) { return sweep(with, "w", 256).more; }));
  f.pass(10'100);
  f.tick();
  for (const auto& name : tasks) {
    const auto record = f.record(name);
    REQUIRE(record.state == (name == kept ? s::running : s::ready));
    REQUIRE(record.losses == (name == kept ? 0U : 1U));
  }
}

}  // namespace scheduler_tests
