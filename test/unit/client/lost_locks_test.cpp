// What the client library's leases hear when their locks are taken away.
#include <vector>

#include "test/unit/client/lock_world.hpp"

using namespace troupe;
using namespace troupe::test;
using client::lock_fault;
using client::lock_problem;

namespace {

/// How a lease ends.
struct lease_end {
  explicit lease_end(client::lease& of)
      : told(of.lost()
                 .then([this](lock_problem&& one) { why = std::move(one); })
                 .eagerlyEvaluate(nullptr)) {}
  lease_end(const lease_end&) = delete;
  lease_end& operator=(const lease_end&) = delete;

  std::optional<lock_problem> why;
  kj::Promise<void> told;
};

/// A holder's node.
std::string node_of(const client::lease& held) { return held.locks().front().nodes.front(); }

/// The timer of a machine that can be suspended: its clock then jumps, and no timer fires for that.
struct suspendable_timer final : kj::Timer {
  explicit suspendable_timer(kj::Timer& base) : awake(base) {}
  [[nodiscard]] kj::TimePoint now() const override { return awake.now() + suspended; }
  kj::Promise<void> atTime(kj::TimePoint time) override { return awake.atTime(time - suspended); }
  kj::Promise<void> afterDelay(kj::Duration delay) override { return awake.afterDelay(delay); }

  kj::Timer& awake;
  kj::Duration suspended = 0 * kj::SECONDS;
};

}  // namespace

TEST_CASE("client locks: no answer succeeds after the session's deadline, even before its timer") {
  lock_world world{1};
  auto first = world.wait(world.acquire("one"));
  suspendable_timer timer{world.sim.kj_timer()};
  client::session late{{world.sim.network().host("late"), timer, 2}, world.how};
  client::locks late_locks{late};
  auto waiting = late_locks.acquire({{"/locks/a"}}).eagerlyEvaluate(nullptr);
  world.until_claims(2);
  timer.suspended = 21 * kj::SECONDS;

  SECTION("the state") {
    CHECK(late.state() == session_state::lost);
    CHECK_THAT(late.last_failure(), Catch::Contains("no server confirmed"));
  }
  SECTION("a grant") {
    auto release = first.got.release().eagerlyEvaluate(nullptr);
    CHECK(world.wait(kj::mv(waiting)).why.what == lock_fault::session_lost);
  }
  SECTION("a read") {
    CHECK(world.wait(late.submit(read_op{exists_op{"/"}})).why.what == client::fault::session_lost);
  }
}

TEST_CASE("client locks: who loses one by force hears it at once, through any member") {
  for (std::uint64_t seed = 1; seed <= 6; ++seed) {
    CAPTURE(seed);
    lock_world world{seed, 3};
    auto first = world.wait(world.acquire("one"));
    REQUIRE(first.why.ok());
    lease_end end{first.got};
    auto next = world.acquire("two");
    const auto states = world.states.size();
    REQUIRE(world.wait(world.locks->revoke("/locks/a", first.got.token(), true)).ok());
    REQUIRE(world.sim.run_until([&] { return end.why.has_value(); }, 60s));
    CHECK(end.why->what == lock_fault::not_held);
    CHECK(world.wait(kj::mv(next)).why.ok());
    CHECK(world.states.size() == states);  // it was no new connection that said so
    CHECK(world.events.empty());
  }
}

TEST_CASE("client locks: whoever deletes holders' nodes takes their locks away") {
  lock_world world{2};
  auto x = world.wait(world.locks->acquire({{"/locks/x"}}));
  auto y = world.wait(world.locks->acquire({{"/locks/y"}}));
  REQUIRE((x.why.ok() && y.why.ok()));
  lease_end end_of_x{x.got}, end_of_y{y.got};
  CHECK(world.run(write_op{multi_op{{delete_op{node_of(x.got)}, delete_op{node_of(y.got)}}}}).ok());
  REQUIRE(world.sim.run_until([&] { return end_of_x.why && end_of_y.why; }, 60s));
  CHECK(end_of_x.why->what == lock_fault::not_held);
  CHECK(end_of_y.why->what == lock_fault::not_held);
}

TEST_CASE("client locks: who asks only after a lock was taken away hears it, too") {
  lock_world world{3};
  for (int round = 0; round < 3; ++round) {
    CAPTURE(round);
    auto first = world.wait(world.acquire("one"));
    REQUIRE(first.why.ok());
    REQUIRE(world.wait(world.locks->revoke("/locks/a", first.got.token(), true)).ok());
    world.sim.run_for(100ms);
    CHECK(world.wait(first.got.lost()).what == lock_fault::not_held);
  }
}

TEST_CASE("client locks: what one call of a party releases is lost for the other") {
  lock_world world{4};
  auto first = world.wait(world.acquire("one"));
  auto again = world.wait(world.acquire("one"));
  REQUIRE((first.why.ok() && again.why.ok()));
  REQUIRE(first.got.token() == again.got.token());
  lease_end end{again.got};
  CHECK(world.wait(first.got.release()).ok());
  REQUIRE(world.sim.run_until([&] { return end.why.has_value(); }, 60s));
  CHECK(end.why->what == lock_fault::not_held);
}

TEST_CASE("client locks: a reconnect releases the rest of a lease that has lost a lock") {
  lock_world world{4};
  auto both = world.wait(world.locks->acquire({{"/locks/a"}, {"/locks/b"}}));
  REQUIRE(both.why.ok());
  REQUIRE(world.wait(world.locks->release("/locks/b", both.got.locks().back().token)).ok());
  world.until_claims(1);
  world.restart(0);
  world.until_claims(0);
}

TEST_CASE("client locks: who loses one by force hears it, whoever leads by then") {
  lock_world world{5, 3};
  auto first = world.wait(world.acquire("one"));
  REQUIRE(first.why.ok());
  lease_end end{first.got};
  for (std::size_t i = 0; i < world.servers.size(); ++i) {
    world.restart(i);
    world.until_claims(1);
  }
  CHECK_FALSE(end.why.has_value());
  REQUIRE(world.wait(world.locks->revoke("/locks/a", first.got.token(), true)).ok());
  REQUIRE(world.sim.run_until([&] { return end.why.has_value(); }, 60s));
  CHECK(end.why->what == lock_fault::not_held);
}

TEST_CASE("client locks: what was taken away is not taken again in the next connection") {
  lock_world world{7};
  auto first = world.wait(world.acquire("one"));
  REQUIRE(first.why.ok());
  lease_end end{first.got};
  REQUIRE(world.wait(world.locks->revoke("/locks/a", first.got.token(), true)).ok());
  REQUIRE(world.sim.run_until([&] { return end.why.has_value(); }, 60s));
  world.restart(0);
  for (int i = 0; i < 20; ++i) {
    auto other = world.wait(world.acquire("two", 0ms));
    REQUIRE(other.why.ok());
    CHECK(world.wait(other.got.release()).ok());
  }
}

TEST_CASE("client locks: what is left of several is given back in the next connection") {
  lock_world world{8};
  const auto both = world.wait(world.locks->acquire({{"/locks/a"}, {"/locks/b"}}, {0ms, "one"}));
  REQUIRE(both.why.ok());
  REQUIRE(world.wait(world.locks->revoke("/locks/a", both.got.token(), true)).ok());
  const auto other = world.wait(world.acquire("two"));
  REQUIRE(other.why.ok());
  CHECK(world.wait(world.locks->acquire({{"/locks/b"}}, {0ms, "two"})).why.what ==
        lock_fault::busy);
  world.restart(0);
  CHECK(world.wait(world.locks->acquire({{"/locks/b"}}, {10s, "two"})).why.ok());
}

TEST_CASE("client locks: nobody keeps it from a holder that its lock was taken away") {
  for (std::uint64_t seed = 1; seed <= 10; ++seed) {
    CAPTURE(seed);
    lock_world world{seed};
    auto first = world.wait(world.acquire("one"));
    REQUIRE(first.why.ok());
    lease_end end{first.got};
    client::session other{
        client::environment{world.sim.network().host("other"), world.sim.kj_timer(), seed},
        world.how};
    REQUIRE(world.sim.run_until([&] { return other.state() == session_state::connected; }, 60s));
    // Who releases what is somebody else's is refused, also while that is taken away.
    client::locks others{other};
    std::vector<kj::Promise<lock_problem>> refused;
    const auto token = first.got.token();
    const auto revoked = world.locks->revoke("/locks/a", token, true).eagerlyEvaluate(nullptr);
    for (int i = 0; i < 50; ++i) {
      refused.push_back(others.release("/locks/a", token).eagerlyEvaluate(nullptr));
      world.sim.run_for(50us);
    }
    REQUIRE(world.sim.run_until([&] { return end.why.has_value(); }, 60s));
    CHECK(end.why->what == lock_fault::not_held);
  }
}

TEST_CASE("client locks: with the session all is lost") {
  lock_world world{6};
  auto first = world.wait(world.acquire("one"));
  REQUIRE(first.why.ok());
  lease_end end{first.got};
  auto waiting = world.acquire("two");
  world.servers[0]->crash();
  REQUIRE(world.sim.run_until([&] { return end.why.has_value(); }, 60s));
  CHECK(end.why->what == lock_fault::session_lost);
  CHECK(world.wait(kj::mv(waiting)).why.what == lock_fault::session_lost);
  CHECK(world.wait(world.acquire("three")).why.what == lock_fault::session_lost);
}
