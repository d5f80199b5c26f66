/// The recipe on three simulated servers, in virtual time.
#include <catch2/catch.hpp>

#include <string>
#include <vector>

#include <troupe/testing/recipe_contract.hpp>
#include <troupe/testing/recipe_fixture.hpp>

#include "barrier.hpp"
#include "schemas/barrier.capnp.h"

namespace {

using namespace std::chrono_literals;
using troupe::error_code;
using methods = barrier_recipe::api::Barrier::Client;

struct world : troupe::testing::recipe_fixture {
  explicit world(std::uint64_t seed)
      : recipe_fixture(seed, barrier_recipe::register_types, "/barrier",
                       "type: recipe.barrier, max_members: 3") {}

  auto join(std::uint32_t server, const std::string& member) {
    return call(&methods::joinRequest, {session(server)}, [&](auto params) {
      params.setGroup("cooks");
      params.setMember(member);
    });
  }

  auto begin_meet(troupe::session_id caller, const std::string& member, std::int64_t wait_ms) {
    return begin(&methods::meetRequest, {caller, wait_ms}, [&](auto params) {
      params.setGroup("cooks");
      params.setMember(member);
      params.setSize(2);
    });
  }
};

}  // namespace

TEST_CASE("each method keeps the recipe contract", "[simulation]") {
  using enum troupe::testing::call_effect;
  const std::vector<troupe::testing::sample_call> samples{
      {"join", adds, R"({"group": "cooks", "member": "ann", "role": "chef"})"},
      {"meet", waits, R"({"group": "cooks", "member": "ann", "size": 2})"},
      {"meet", adds, R"({"group": "cooks", "member": "bob", "size": 2})"},
      {"cancel", adds, R"({"group": "divers", "delay_ms": 600000})"},
  };
  const troupe::testing::recipe_contract contract{.add_types = barrier_recipe::register_types,
                                                  .mount = "/barrier",
                                                  .component = "type: recipe.barrier",
                                                  .samples = samples};
  CHECK(contract_violations(contract) == std::vector<std::string>{});
}

TEST_CASE("members join, and leave with their session", "[simulation]") {
  world test{1};
  CHECK(test.join(1, "ann")->getSize() == 1);
  CHECK(test.join(1, "ann")->getSize() == 1);
  CHECK(test.join(2, "bob")->getSize() == 2);
  REQUIRE(test.ensemble().client(1).close());
  CHECK(test.join(2, "bob")->getSize() == 1);
}

TEST_CASE("invalid names, taken names, full groups and closed groups are refused", "[simulation]") {
  world test{1};
  CHECK(test.join(1, "a/b").error == error_code::bad_arguments);
  for (const auto* name : {"ann", "bob", "cat"})
    CHECK(test.join(1, name).error == error_code::ok);
  CHECK(test.join(2, "ann").error == error_code::node_exists);
  CHECK(test.join(2, "dan").error == error_code::limit_exceeded);
  const troupe::acl read_only{{troupe::permission_read, {"world", "anyone"}}};
  test.ensemble().client(1).write(troupe::set_acl_op{"/barrier/cooks", read_only, -1});
  CHECK(test.join(2, "dan").error == error_code::no_auth);
}

TEST_CASE("a member stays while its session lives, whatever fails", "[simulation]") {
  for (std::uint64_t seed = 1; seed <= 10; ++seed) {
    INFO("seed " << seed);
    world test{seed};
    const auto session = test.session(1);
    REQUIRE(test.join(1, "ann").error == error_code::ok);
    test.ensemble().disturb(3s);
    test.run_for(3s);
    REQUIRE(test.ensemble().heal());
    test.run_for(15s);
    const bool alive = test.ensemble().client(1).session() == session;
    CHECK(test.join(2, "bob")->getSize() == (alive ? 2 : 1));
  }
}

TEST_CASE("a wait ends in time, or when a ZooKeeper client comes", "[simulation]") {
  world test{1};
  CHECK(test.finish(test.begin_meet(test.session(1), "ann", 500))->getMembers().size() == 0);
  const auto waiting = test.begin_meet(test.session(1), "ann", -1);
  test.run_for(1s);
  CHECK_FALSE(test.is_answered(waiting));
  REQUIRE(test.ensemble().client(1).create("/barrier/cooks/bob") == error_code::ok);
  CHECK(test.finish(waiting)->getMembers().size() == 2);
}

TEST_CASE("a cancelled meeting refuses waiting and later callers", "[simulation]") {
  world test{1};
  const auto waiting = test.begin_meet(test.session(1), "ann", -1);
  test.call(&methods::cancelRequest, {}, [](auto params) {
    params.setGroup("cooks");
    params.setDelayMs(500);
  });
  CHECK(test.finish(waiting)->getFailure().getCode() == barrier_recipe::api::Problem::CANCELLED);
  CHECK(test.finish(test.begin_meet(test.session(2), "bob", -1))->hasFailure());
  CHECK(test.join(1, "ann")->getSize() == 1);  // The refusal has undone bob's join.
}

TEST_CASE("all callers get the same members, whatever fails", "[simulation]") {
  for (std::uint64_t seed = 1; seed <= 10; ++seed) {
    INFO("seed " << seed);
    world test{seed};
    const auto session = test.session(1);
    test.ensemble().disturb(3s);
    std::vector calls{test.begin_meet(session, "ann", -1)};
    for (const auto* name : {"bob", "cat"}) {
      test.run_for(2s);
      calls.push_back(test.begin_meet(session, name, -1));
    }
    for (const auto call : calls) {
      const auto reply = test.finish(call);
      REQUIRE(reply->getMembers().size() == 2);
      CHECK(reply->getMembers()[0] == test.finish(calls.front())->getMembers()[0]);
      CHECK(reply->getMembers()[1] == test.finish(calls.front())->getMembers()[1]);
    }
  }
}
