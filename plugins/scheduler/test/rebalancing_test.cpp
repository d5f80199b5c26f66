/// Tasks that leave a worker for another one.

#include <catch2/catch.hpp>

#include "begun.hpp"
#include "decisions/workers/batch_feed.hpp"
#include "decisions/workers/preempting.hpp"
#include "decisions/workers/rebalancing.hpp"

using namespace scheduler;
using scheduler_tests::begun;
using scheduler_tests::job;
using scheduler_tests::task;
using s = task_state;

namespace {

std::vector<task_definition> many(int count) {
  std::vector<task_definition> all;
  for (int i = 0; i < count; ++i)
    all.push_back(task("t" + std::to_string(i)));
  return all;
}

/// One worker has ten tasks and has begun the first one.
struct busy : begun {
  explicit busy(std::vector<task_definition> tasks = many(10)) : begun(std::move(tasks)) {
    worker("busy", 1, "slots: 20");
    assign();
    decide([&](book& with) { return begin(with, name("t0"), {"busy", 1, 1}); });
  }
  std::size_t balance() {
    return decide([](book& with) { return rebalance(with, {}, "").moved; });
  }
  std::size_t has(const std::string& id) { return node_names("/tasks/eu/inbox/" + id).size(); }
};

TEST_CASE("a new worker gets what waits at a busy one, with the reason, and keeps it",
          "[balance]") {
  busy f;
  f.pass(10'000);
  CHECK(f.balance() == 0);  // there is nobody else
  f.worker("idle", 2, "slots: 20");
  CHECK(f.balance() == 9);
  CHECK((f.has("busy") == 1 && f.has("idle") == 9));
  for (int i = 0; i < 5; ++i) {
    f.pass(10'000);
    CHECK(f.balance() == 0);
  }
  const auto moved = task_of(*f.node_names("/tasks/eu/inbox/idle").begin())->task;
  CHECK(moved != "t0");
  const auto record = f.record(f.name(moved));
  REQUIRE(record.attempts.size() == 2);
  CHECK(record.attempts.back().explanation.find("moved from busy") != std::string::npos);
  CHECK(f.complete(moved, {"busy", 1, 1}) == hearing::stale);
  CHECK(f.complete(moved, {"idle", 2, 2}) == hearing::accepted);
}

TEST_CASE("a move is no failure, and no new wait", "[balance]") {
  auto tasks = many(10);
  for (auto& one : tasks) {
    one.retry.most_attempts = 1;
    one.limits.schedule_to_start = 15'000;
  }
  busy f{tasks};
  f.worker("idle", 2, "slots: 20");
  f.pass(10'000);
  CHECK(f.balance() == 9);
  const auto moved = task_of(*f.node_names("/tasks/eu/inbox/idle").begin())->task;
  const auto record = f.record(f.name(moved));
  CHECK(record.forgiven == 1);
  CHECK(record.ready == record.first_ready);
  f.pass(5'100);
  f.tick();
  CHECK(f.why(moved) == reason::schedule_to_start_timeout);
}

TEST_CASE("what stays: tasks that are begun, young, dear elsewhere, spread, or at who says nothing",
          "[balance]") {
  SECTION("young") {
    busy f;
    f.worker("idle", 2, "slots: 20");
    f.pass(9'999);
    CHECK(f.balance() == 0);
  }
  SECTION("dear elsewhere") {
    auto tasks = many(10);
    for (auto& one : tasks)
      one.needs.costs["busy"] = 1;
    busy f{tasks};
    f.worker("idle", 2, "slots: 20");
    f.pass(10'000);
    CHECK(f.balance() == 0);
  }
  SECTION("spread") {
    auto tasks = many(10);
    for (auto& one : tasks)
      one.needs.spread = "zone";
    busy f{tasks};
    f.worker("idle", 2, "slots: 20");
    f.pass(10'000);
    CHECK(f.balance() == 0);
  }
  SECTION("begun") {
    busy f;
    for (int i = 1; i < 10; ++i)
      f.beat("t" + std::to_string(i), {"busy", 1, 1});
    f.worker("idle", 2, "slots: 20");
    f.pass(10'000);
    CHECK(f.balance() == 0);
  }
  SECTION("a worker that has come back, perhaps as another program") {
    busy f;
    f.worker("busy", 3, "slots: 20");
    f.worker("idle", 2, "slots: 20");
    f.pass(10'000);
    CHECK(f.balance() == 0);
  }
  SECTION("spoken of, and nobody has read it") {
    busy f;
    f.worker("idle", 2, "slots: 20");
    for (int i = 1; i < 10; ++i)
      f.put_node("/tasks/eu/inbox/busy/j.k-1.t" + std::to_string(i) + "/report",
                 "state: succeeded");
    f.pass(10'000);
    CHECK(f.balance() == 0);
  }
  SECTION("a worker that never says that it begins") {
    begun f{many(10)};
    f.worker("silent", 1, "slots: 20");
    f.assign();
    f.worker("idle", 2, "slots: 20");
    f.pass(10'000);
    CHECK(f.decide([](book& with) { return rebalance(with, {}, "").moved; }) == 0);
  }
}

TEST_CASE("a pool that cannot be read keeps its own tasks from moving, and no others",
          "[balance]") {
  auto tasks = many(10);
  tasks[1].needs.pool = "p";
  busy f{tasks};
  f.put_node("/tasks/eu/pools/p", "scribbled over");
  f.worker("idle", 2, "slots: 20");
  f.pass(10'000);
  CHECK_THROWS_AS(f.balance(), troupe::decision_refused);
  f.common.aside = set_aside{std::set<std::string>{"/tasks/eu/pools/p"}};
  CHECK(f.balance() == 8);
}

TEST_CASE("large payloads move as far as a decision may write", "[balance]") {
  auto large = task("t");
  large.payload = std::string(most_payload, 'x');
  large.shards = 150;
  begun f{{large}};
  f.worker("busy", 1, "slots: 150");
  for (int i = 0; i < 5; ++i)
    f.assign();
  f.beat("t~0", {"busy", 1, 1});
  f.worker("idle", 2, "slots: 150");
  f.pass(10'000);
  const auto moved = f.decide([](book& with) { return rebalance(with, {}, "").moved; });
  CHECK(moved >= 16);
  CHECK(moved * most_payload <= troupe::decision_tree::most_bytes * 3 / 4);
}

TEST_CASE("workers that call themselves busy in turns do not throw tasks to and fro", "[balance]") {
  busy f;
  f.worker("other", 2, "slots: 20");
  std::size_t moves = 0;
  for (int i = 0; i < 40; ++i) {
    f.put_node("/tasks/eu/workers/busy", i % 2 == 0 ? "slots: 20\nload: 100" : "slots: 20", 1);
    f.put_node("/tasks/eu/workers/other", i % 2 == 0 ? "slots: 20" : "slots: 20\nload: 100", 2);
    f.pass(10'000);
    moves += f.balance();
    // Now both are known to say when they begin.
    if (i == 0)
      f.beat(task_of(*f.node_names("/tasks/eu/inbox/other").begin())->task, {"other", 2, 2});
  }
  // Nine tasks have moved once. The eight of them that did not start there wait for a free slot.
  CHECK(moves == 9 + 8);
  CHECK((f.has("busy") == 1 && f.has("other") == 1));
}

std::size_t displace(begun& f) {
  return f.decide([](book& with) { return preempt(with, {}); });
}

TEST_CASE("a task gives way to one with a higher priority, and is done later", "[preempt]") {
  auto low = task("low"), middle = task("middle"), high = task("high", {"first"});
  middle.priority = 3;
  high.priority = 5;
  begun f{{low, middle, high, task("first")}};
  f.worker("w", 1, "slots: 3");
  f.assign();
  for (const char* name : {"low", "middle"})
    f.beat(name, {"w", 1, 1});
  f.complete("first", {"w", 1, 1});
  f.worker("w", 1, "slots: 2");
  CHECK(f.assign().stuck == 1);
  CHECK(displace(f) == 1);
  CHECK(f.state("high") == s::assigned);
  CHECK(f.state("low") == s::ready);
  CHECK(f.state("middle") == s::running);
  CHECK(f.record(f.name("low")).attempts.back().error == "gave way to j.k-1.high");
  CHECK(f.complete("low", {"w", 1, 1}) == hearing::stale);
  CHECK(f.assign().given_out == 0);
  CHECK(displace(f) == 0);  // nobody gives way to a lower one
  CHECK(f.complete("high", {"w", 1, 1}) == hearing::accepted);
  CHECK(f.assign().given_out == 1);
  CHECK(f.complete("low", {"w", 2, 2}) == hearing::accepted);
}

TEST_CASE("who matters most gets a place, however many kinds of others wait", "[preempt]") {
  auto kinds = many(14);
  for (std::uint32_t i = 0; i < kinds.size(); ++i) {
    kinds[i].weight = i + 1;
    kinds[i].shards = 70;
  }
  begun f{kinds};
  f.decide([](book& with) { request_run(with, {"j", {"2"}}); });
  f.worker("w", 1, "slots: 1");
  f.assign();
  auto urgent = job("urgent", {task("a")});
  urgent.tasks[0].priority = 9;
  f.decide([&](book& with) { define_job(with, urgent); });
  f.decide([](book& with) { request_run(with, {"urgent", {"1"}}); });
  CHECK(f.assign().stuck == 15);
  std::size_t placed = 0;
  for (int i = 0; i < 50 && placed == 0; ++i)
    placed = displace(f);
  CHECK(placed == 1);
}

TEST_CASE("kinds that nobody can help do not keep one from its turn that somebody can",
          "[preempt]") {
  auto kinds = many(300);
  for (std::uint32_t i = 0; i < kinds.size(); ++i) {
    kinds[i].weight = i + 1;
    kinds[i].priority = 9;
    kinds[i].needs.labels = {"cold"};
  }
  kinds.push_back(task("low"));
  begun f{kinds};
  f.worker("w", 1, "slots: 1");
  batch_feed feed;
  const auto assign_all = [&] {  // they are more than one batch looks at
    std::size_t given = 0;
    for (int i = 0; i < 2; ++i) {
      const auto reply =
          f.decide([&](book& with) { return assign_batch(with, {}, feed.next_request()); });
      feed.confirm(reply);
      given += reply.given_out;
    }
    return given;
  };
  CHECK(assign_all() == 1);
  auto urgent = job("urgent", {task("a")});
  urgent.tasks[0].priority = 5;
  f.decide([&](book& with) { define_job(with, urgent); });
  f.decide([](book& with) { request_run(with, {"urgent", {"1"}}); });
  CHECK(assign_all() == 0);
  std::size_t placed = 0;
  for (int i = 0; i < 1'000 && placed == 0; ++i)
    placed = displace(f);
  CHECK(placed == 1);
  CHECK(f.state("low") == s::ready);
}

TEST_CASE("nobody gives way for nothing", "[preempt]") {
  auto low = task("low"), cold = task("cold", {"first"});
  cold.priority = 9;
  cold.needs.labels = {"cold"};
  SECTION("the other one does not fit there") {
    begun f{{low, cold, task("first")}};
    f.worker("w", 1, "slots: 2");
    f.assign();
    f.complete("first", {"w", 1, 1});
    f.assign();
    CHECK(displace(f) == 0);
    CHECK(f.state("low") == s::assigned);
  }
  SECTION("there is room meanwhile") {
    auto high = task("high", {"first"});
    high.priority = 9;
    begun f{{low, task("other"), high, task("first")}};
    f.worker("w", 1, "slots: 3");
    f.assign();
    f.complete("first", {"w", 1, 1});
    f.worker("w", 1, "slots: 2");
    CHECK(f.assign().stuck == 1);
    f.complete("other", {"w", 1, 1});
    CHECK(displace(f) == 0);
    CHECK(f.assign().given_out == 1);
    CHECK(f.state("low") == s::assigned);
  }
  SECTION("the worker has more than its slots, so that no place would be free") {
    auto high = task("high", {"first"});
    high.priority = 9;
    begun f{{low, task("other"), high, task("first")}};
    f.worker("w", 1, "slots: 3");
    f.assign();
    f.complete("first", {"w", 1, 1});
    f.worker("w", 1, "slots: 1");
    CHECK(f.assign().stuck == 1);
    CHECK(displace(f) == 0);
    f.complete("other", {"w", 1, 1});
    CHECK(displace(f) == 1);
  }
}

/// The task is with the only worker, and gives way to an urgent one that comes.
std::size_t lose_place(begun& f, const std::string& key, bool says_running) {
  f.assign();
  const auto now = f.record(f.name("low"));
  if (says_running) f.beat("low", {"w", now.attempt, now.fence});
  f.decide([&](book& with) { request_run(with, {"urgent", {key}}); });
  CHECK(f.assign().stuck == 1);
  const auto lost = displace(f);
  f.decide([&](book& with) { complete(with, {"urgent", "k-" + key, "a"}, {"w", 1, 1}, "", {}); });
  return lost;
}

TEST_CASE("who has lost its place often enough keeps it, also at who never says running",
          "[preempt]") {
  for (const bool says_running : {true, false}) {
    begun f{{task("low")}};
    auto urgent = job("urgent", {task("a")});
    urgent.tasks[0].priority = 9;
    f.decide([&](book& with) { define_job(with, urgent); });
    f.worker("w", 1, "slots: 1");
    for (std::size_t i = 0; i < most_preemptions; ++i)
      CHECK(lose_place(f, std::to_string(i), says_running) == 1);
    CHECK(lose_place(f, "last", says_running) == 0);
    CHECK(f.state("low") == (says_running ? s::running : s::assigned));
  }
}

}  // namespace
