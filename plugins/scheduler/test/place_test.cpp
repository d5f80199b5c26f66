/// What bounds where tasks go, and how many.

#include <catch2/catch.hpp>

#include "begun.hpp"

using namespace scheduler;
using scheduler_tests::begun;
using scheduler_tests::job;
using scheduler_tests::task;

namespace {

TEST_CASE("a pool's limit, resources and labels bound what is given out", "[life]") {
  auto pooled = task("a");
  pooled.needs.pool = "db";
  auto other = pooled;
  other.name = "b";
  auto cold = task("c");
  cold.needs.labels = {"cold"};
  begun f{{pooled, other, cold}};
  f.decide([](book& with) { set_pool(with, "db", 1, false); });
  f.worker("w", 7);
  CHECK(f.assign().given_out == 1);
  CHECK(f.assign().given_out == 0);
  const auto ready = f.node_names("/tasks/eu/ready");
  CHECK(ready.size() == 2);
  f.complete("a", {"w", 1, 1});
  CHECK(f.assign().given_out == 1);
  f.worker("cold", 8, "labels: cold");
  CHECK(f.assign().given_out == 1);
  CHECK(f.record(f.name("c")).attempts.back().explanation == "cold: 0; w: a label is missing");
}

TEST_CASE("workers are counted by how much they have to do", "[life]") {
  begun f{{task("a"), task("b")}};
  f.worker("one", 1, "slots: 1");
  f.worker("two", 2, "slots: 2\nload: 1");
  f.worker("three", 3, "slots: 3\nload: 100");
  const auto now = f.assign();
  CHECK((now.workers == 3 && now.full == 1 && now.idle == 1));
  CHECK((now.slots == 6 && now.free_slots == 4));
}

TEST_CASE("all tasks together have a limit, and can be held back", "[life]") {
  begun f{{task("a"), task("b"), task("c")}};
  f.worker("w", 7);
  CHECK(f.assign(1).given_out == 1);
  f.decide([](book& with) { set_pool(with, "", 2, false); });
  CHECK(f.assign().given_out == 1);
  CHECK(f.assign().given_out == 0);
  f.complete("a", {"w", 1, 1});
  f.decide([](book& with) { set_pool(with, "", 100, true); });
  CHECK(f.assign().given_out == 0);
  f.decide([](book& with) { set_pool(with, "", 100, false); });
  CHECK(f.assign().given_out == 1);
}

TEST_CASE("a task goes where it costs least, and near what it follows", "[life]") {
  auto priced = task("a");
  priced.needs.costs = {{"eu", 10}, {"us", 200}, {"w3", 1}};
  auto follower = task("b", {"a"});
  follower.near = "a";
  begun f{{priced, follower, task("c")}};
  f.worker("w1", 7, "slots: 5\nlabels: us");
  f.worker("w2", 8, "slots: 5\nlabels: eu\nload: 50");
  f.assign();
  CHECK(f.record(f.name("a")).attempts.back().worker == "w2");
  CHECK(f.record(f.name("c")).attempts.back().worker == "w1");
  f.complete("a", {"w2", 1, 1});
  f.worker("w3", 9);
  f.assign();
  CHECK(f.record(f.name("b")).attempts.back().worker == "w2");
  auto wrong = job("wrong", {task("a"), task("b")});
  wrong.tasks[1].near = "a";
  CHECK_FALSE(check_job(wrong));
  wrong.tasks[1].near.clear();
  wrong.tasks[1].needs.costs = {{"eu", 10'001}};
  CHECK_FALSE(check_job(wrong));
}

TEST_CASE("the last slot is for what matters most, whatever decides where others go", "[life]") {
  auto low = task("low"), high = task("high");
  low.shards = 20;
  high.priority = 9;
  SECTION("zones") { low.needs.spread = "zone"; }
  SECTION("costs") { low.needs.costs = {{"w", 1}}; }
  SECTION("weights") { high.weight = 20; }
  begun f{{low, high}};
  f.worker("w", 1, "slots: 1");
  CHECK(f.assign().given_out == 1);
  CHECK(f.state("high") == task_state::assigned);
}

TEST_CASE("who has waited longer gets the last slot, also without ageing", "[life]") {
  auto later = task("later");
  later.needs.spread = "zone";
  begun f{{task("a")}};
  f.common.growth.period = 0;
  f.pass(1);
  f.decide([&](book& with) { define_job(with, job("i", {later})); });
  f.decide([](book& with) { request_run(with, {"i", {"1"}}); });
  f.worker("w", 1, "slots: 1");
  CHECK(f.assign().given_out == 1);
  CHECK(f.state("a") == task_state::assigned);
}

TEST_CASE("those that get the last slots go where they cost least", "[life]") {
  const std::string cheap = GENERATE("a", "b");
  auto low = task("low"), high = task("high");
  low.shards = 4;
  low.needs.costs = {{cheap, 1}};
  high.priority = 9;
  begun f{{low, high}};
  f.worker("a", 1, "slots: 1");
  f.worker("b", 2, "slots: 1");
  CHECK(f.assign().given_out == 2);
  CHECK(f.state("high") == task_state::assigned);
  CHECK(f.has_node("/tasks/eu/inbox/" + cheap + "/j.k-1.low~0"));
}

TEST_CASE("who leaves its place to what fits only there gets the next cheapest one", "[life]") {
  auto low = task("low"), high = task("high");
  low.needs.costs = {{"gpu", 1}, {"near", 2}};
  high.priority = 9;
  high.needs.labels = {"gpu"};
  begun f{{low, high}};
  f.worker("far", 1);
  f.worker("gpu", 2, "slots: 1\nlabels: gpu");
  f.worker("near", 3, "slots: 1\nload: 50");
  f.assign();
  f.assign();
  CHECK(f.has_node("/tasks/eu/inbox/gpu/j.k-1.high"));
  CHECK(f.has_node("/tasks/eu/inbox/near/j.k-1.low"));
}

TEST_CASE("a pool that is limited later counts what workers have already", "[life]") {
  auto pooled = task("a");
  pooled.needs.pool = "db";
  auto other = pooled, third = pooled;
  other.name = "b";
  third.name = "c";
  begun f{{pooled, other, third}};
  f.worker("w", 1, "slots: 2");
  CHECK(f.assign().given_out == 2);
  f.decide([](book& with) { set_pool(with, "db", 2, false); });
  f.worker("v", 2, "slots: 2");
  CHECK(f.assign().given_out == 0);
  const auto first = f.state("a") == task_state::assigned ? "a" : "b";
  CHECK(f.complete(first, {"w", 1, 1}) == hearing::accepted);
  CHECK(f.assign().given_out == 1);
}

TEST_CASE("a pool is deleted when no worker has tasks of it, and none wait for it", "[life]") {
  auto pooled = task("a");
  pooled.needs.pool = "db";
  begun f{{pooled}};
  const auto refusal = [&](const std::string& pool) -> std::string {
    try {
      f.decide([&](book& with) { delete_pool(with, pool); });
    } catch (const troupe::decision_refused& why) {
      return why.what();
    }
    return {};
  };
  f.decide([](book& with) { set_pool(with, "db", 1, false); });
  CHECK(refusal("db").find("tasks of job \"j\" wait") != std::string::npos);
  f.worker("w", 1);
  CHECK(f.assign().given_out == 1);
  CHECK(refusal("db").find("has 1 assigned task;") != std::string::npos);
  CHECK(f.complete("a", {"w", 1, 1}) == hearing::accepted);
  CHECK(f.has_node("/tasks/eu/pools/db"));
  CHECK(refusal("db").empty());
  CHECK_FALSE(f.has_node("/tasks/eu/pools/db"));
  CHECK(refusal("db").find("there is no pool") != std::string::npos);
}

TEST_CASE("the limit of all tasks goes at any time, and leaves them paused", "[life]") {
  begun f{{task("a"), task("b")}};
  f.worker("w", 1);
  f.decide([](book& with) { set_pool(with, "", 1, true); });
  f.decide([](book& with) { delete_pool(with, ""); });
  CHECK(f.assign().given_out == 0);
  f.decide([](book& with) { pause_all(with, false); });
  CHECK(f.assign().given_out == 2);
  CHECK_FALSE(f.has_node("/tasks/eu/pools/~all"));
}

TEST_CASE("a pool without a limit leaves nothing behind", "[life]") {
  auto pooled = task("a");
  pooled.needs.pool = "db";
  begun f{{pooled}};
  f.worker("w", 1);
  CHECK(f.assign().given_out == 1);
  CHECK(f.has_node("/tasks/eu/pools/db"));
  CHECK(f.complete("a", {"w", 1, 1}) == hearing::accepted);
  CHECK_FALSE(f.has_node("/tasks/eu/pools/db"));
}

}  // namespace
