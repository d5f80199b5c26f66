/// Overlapping and delayed attempts of one call, on simulated servers.

#include <catch2/catch.hpp>

#include <string>
#include <vector>

#include "support/sim_world.hpp"

using namespace locks::test;
using namespace std::chrono_literals;

namespace {

/// Sends attempts of the party "one" for /locks/a.
struct attempt_world : sim_world {
  explicit attempt_world(std::uint32_t members) : sim_world(1, members) {
    REQUIRE(ensemble.client(1).open());
    session = ensemble.client(1).session();
    requests = 100;
  }
  std::uint64_t send(std::uint64_t request, std::int64_t timeout_ms = -1,
                     std::vector<std::string> paths = {"/locks/a"}) {
    return calls.acquire(leader(), session, "one", std::move(paths), request, timeout_ms);
  }
  lock_caller::acquire_result await(std::uint64_t call) {
    REQUIRE(ensemble.run_until([&] { return host.ended(call); }));
    REQUIRE(calls.succeeded(call));
    return calls.acquired(call);
  }
  void release(const lock_caller::held& lock) {
    const auto call = calls.release(leader(), session, lock.path, lock.token);
    REQUIRE(ensemble.run_until([&] { return calls.succeeded(call); }));
  }
  bool is_free_for_rival(const std::string& path = "/locks/a") {
    ensemble.run_for(1s);
    return acquire(session, "rival", 0, path).granted;
  }

  troupe::session_id session;
};

TEST_CASE("an abandoned attempt leaves the lock to its retry", "[simulation]") {
  attempt_world world{1};
  const auto first = world.send(1);
  world.host.cancel(first);
  CHECK(world.await(world.send(1)).granted);
  CHECK_FALSE(world.await(first).granted);
  CHECK_FALSE(world.is_free_for_rival());
}

TEST_CASE("an attempt that is abandoned after its retry was granted changes nothing",
          "[simulation]") {
  attempt_world world{1};
  REQUIRE(world.await(world.send(1)).granted);
  world.host.cancel(world.send(1));
  CHECK_FALSE(world.is_free_for_rival());
}

TEST_CASE("a timeout ends all attempts of the call", "[simulation]") {
  attempt_world world{1};
  REQUIRE(world.acquire(world.session, "rival", 0).granted);
  const auto first = world.send(1);
  CHECK_FALSE(world.await(world.send(1, 50)).granted);
  CHECK(world.host.ended(first));
  CHECK(world.claims().size() == 1);
}

TEST_CASE("a delayed attempt acquires nothing after the release, also at a new leader",
          "[simulation]") {
  attempt_world world{3};
  const auto granted = world.await(world.send(1));
  REQUIRE(world.await(world.send(2)).granted);  // This request re-enters, and has no claim.
  world.release(granted.locks.at(0));
  const auto former = world.leader();
  world.ensemble.crash(former);
  REQUIRE(world.ensemble.run_until(
      [&] { return world.ensemble.leader().has_value() && *world.ensemble.leader() != former; }));
  for (const std::uint64_t request : {1, 2})
    CHECK_THAT(world.await(world.send(request)).refusal, Catch::Contains("have since been"));
  CHECK(world.is_free_for_rival());
}

TEST_CASE("taking back a partly released lease releases the other locks", "[simulation]") {
  attempt_world world{1};
  const std::vector<std::string> both{"/locks/a", "/locks/b"};
  world.release(world.await(world.send(1, -1, both)).locks.at(0));
  CHECK_FALSE(world.await(world.calls.take_back(1, world.session, "one", both, 1)).granted);
  CHECK(world.is_free_for_rival("/locks/a"));
  CHECK(world.is_free_for_rival("/locks/b"));
}

TEST_CASE("a delayed attempt leaves the rest of a partly released lease", "[simulation]") {
  attempt_world world{1};
  const std::vector<std::string> both{"/locks/a", "/locks/b"};
  world.release(world.await(world.send(1, -1, both)).locks.at(0));
  for (const std::int64_t timeout_ms : {-1, 0})
    CHECK_FALSE(world.await(world.send(1, timeout_ms, both)).granted);
  CHECK_FALSE(world.is_free_for_rival("/locks/b"));
}

TEST_CASE("a dropped lease ends a waiting call of the party that shares its lock", "[simulation]") {
  attempt_world world{1};
  const auto rival = world.acquire(world.session, "rival", 0, "/locks/b");
  const auto single = world.await(world.send(1));
  const auto both = world.send(2, -1, {"/locks/a", "/locks/b"});
  world.ensemble.run_for(100ms);
  world.calls.drop(1, rival.lease);
  world.calls.drop(1, single.lease);
  CHECK_THAT(world.await(both).refusal, Catch::Contains("has released it"));
  CHECK(world.is_free_for_rival("/locks/a"));
  CHECK(world.is_free_for_rival("/locks/b"));
}

}  // namespace
