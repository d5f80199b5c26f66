// Sessions that have too many ephemeral znodes for one transaction.
#include <catch2/catch.hpp>

#include <algorithm>
#include <chrono>
#include <string>
#include <vector>

#include <troupe/testing/sim_ensemble.hpp>

#include "test/unit/tree/fixture.hpp"

namespace troupe::tree::test {
namespace {

tree_options small_steps() {
  tree_options options;
  options.atomic_session_end = 4;
  options.session_end_step = 2;
  return options;
}

/// Alice owns /e/0 to /e/4.
struct large_session : fixture {
  large_session() : fixture(small_steps()) {
    write(create("/e"));
    for (int i = 0; i < 5; ++i)
      write(ephemeral("/e/" + std::to_string(i)));
  }
  txn next_step() { return tree_.preparing().continue_session_end(now_); }
  void step() {
    deliver(next_step());
    effects_ = tree_.take_effects();
  }
  [[nodiscard]] bool step_due() const { return tree_.preparing().session_end_due(); }
  std::int32_t remaining() { return stat_of("/e").num_children; }
  template <class Effect>
  [[nodiscard]] std::vector<Effect> effects() const {
    std::vector<Effect> found;
    for (const auto& effect : effects_)
      if (const auto* wanted = std::get_if<Effect>(&effect)) found.push_back(*wanted);
    return found;
  }
};

constexpr int many_ephemerals = 15'000;

void create_many_ephemerals(testing::sim_client& owner) {
  REQUIRE(owner.open(std::chrono::seconds{4}));
  REQUIRE(owner.create("/e") == error_code::ok);
  for (int first = 0; first < many_ephemerals; first += 1000) {
    multi_op batch;
    for (int i = first; i < first + 1000; ++i)
      batch.items.emplace_back(ephemeral("/e/" + std::to_string(i)));
    REQUIRE(owner.write(batch).value().front().error == error_code::ok);
  }
}

std::int32_t ephemerals_seen_by(testing::sim_client& reader) {
  return reader.read(exists_op{"/e"}).value().stat.num_children;
}

}  // namespace

// The stored format.
static_assert(ending_cause(milliseconds{-1}) == close_cause::client &&
              ending_cause(milliseconds{-2}) == close_cause::expired &&
              ending_cause(milliseconds{-3}) == close_cause::administrator &&
              !ending_cause(milliseconds{0}) && !ending_cause(milliseconds{-4}));

TEST_CASE("session end: a session at the limit ends in one transaction") {
  large_session server;
  server.write(delete_op{"/e/0"});
  CHECK(server.error(close_session_op{}) == error_code::ok);
  CHECK(server.remaining() == 0);
  CHECK_FALSE(server.step_due());
}

TEST_CASE("session end: the reply to a close waits for the last step") {
  large_session server;
  CHECK(server.write(close_session_op{}).empty());
  CHECK_FALSE(server.effects<effect::session_closed>().at(0).to_lanes);
  for (const auto left : {3, 1}) {
    server.step();
    CHECK(server.effects_.empty());
    CHECK(server.remaining() == left);
  }
  server.step();
  CHECK(server.effects<effect::write_outcome>().at(0).zxid == server.tree_.committed().applied());
  CHECK_FALSE(server.effects<effect::session_closed>().at(0).to_sessions);
  CHECK(server.remaining() == 0);
  CHECK_FALSE(server.tree_.committed().sessions().find(alice));
  CHECK(server.tree_.committed().digest() == server.tree_.committed().recomputed_digest());
}

TEST_CASE("session end: an expired session is over before its first znode is deleted") {
  large_session server;
  server.write(close_session_op{close_cause::expired});
  const auto closed = server.effects<effect::session_closed>().at(0);
  CHECK((closed.to_lanes && closed.to_sessions && closed.cause == close_cause::expired));
  CHECK(server.effects<effect::session_opened>().empty());
  CHECK(server.remaining() == 5);
  CHECK(server.error(ephemeral("/e/late")) == error_code::session_expired);
  CHECK(server.error(close_session_op{}) == error_code::session_expired);
  CHECK(server.read(list_sessions_op{}).sessions.size() == 1);
}

TEST_CASE("session end: a step spares a znode that another session has just replaced") {
  large_session server;
  server.write(close_session_op{close_cause::expired});
  const auto replaced = server.prepare(multi_op{{delete_op{"/e/0"}, ephemeral("/e/0")}}, bob);
  const auto step = server.next_step();
  CHECK_FALSE(server.step_due());
  server.deliver(replaced);
  server.deliver(step);
  server.step();
  CHECK_FALSE(server.step_due());
  CHECK(server.remaining() == 1);
  CHECK(server.stat_of("/e/0").ephemeral_owner == bob);
}

TEST_CASE("session end: a new leader continues with the same cause") {
  large_session server;
  server.write(close_session_op{close_cause::administrator});
  server.step();
  (void)server.next_step();  // Lost with the leader.
  server.tree_.lead(2, "");
  server.step();
  CHECK(std::get<change::close_session>(server.next_step().changes.back()).cause ==
        close_cause::administrator);
}

TEST_CASE("session end: the leader crashes between the steps", "[simulation]") {
  const auto seed = static_cast<std::uint64_t>(GENERATE(1, 2, 3));
  CAPTURE(seed);
  testing::sim_ensemble ensemble{seed};
  REQUIRE(ensemble.start());
  const auto leader = ensemble.leader().value();
  auto& owner = ensemble.client(leader % 3 + 1);
  create_many_ephemerals(owner);

  testing::sim_client::write_answer reply;
  owner.begin_write(close_session_op{}, [&](const auto& answer) { reply = answer; });
  while (ephemerals_seen_by(owner) == many_ephemerals)
    ensemble.run_for(std::chrono::microseconds{200});
  REQUIRE(ephemerals_seen_by(owner) > 0);
  CHECK_FALSE(reply);
  ensemble.crash(leader);

  REQUIRE(ensemble.run_until([&] { return reply.has_value(); }));
  CHECK(reply.value().front().error == error_code::ok);
  CHECK(ephemerals_seen_by(owner) == 0);
  REQUIRE(ensemble.heal());
  CHECK(ephemerals_seen_by(ensemble.client(leader)) == 0);
}

}  // namespace troupe::tree::test
