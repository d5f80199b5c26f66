#include <catch2/catch.hpp>

#include <chrono>

#include "test/unit/broadcast/leading_fixture.hpp"

namespace troupe::broadcast::zab::proofs {

using namespace std::chrono_literals;

TEST_CASE_METHOD(leading_fixture, "quorum proof: it counts from the sending of a ping",
                 "[zab_parts]") {
  fixed.sync_limit = 2s;
  constexpr monotonic_time learner_time{500s};
  auto& voter = add(2);
  auto& observer = add(4);
  add(3);
  now = monotonic_time{10s};
  const auto pinged_at = now;
  pings.ping_all();
  now = now + 1s;
  REQUIRE(pings.answered(observer, {.number = 1, .sent_at = learner_time}));
  CHECK(pings.proof().until() < now);
  REQUIRE(pings.answered(voter, {.number = 1}));
  CHECK(pings.proof().until() == pinged_at + 3600ms);

  pings.ping_all();
  CHECK_FALSE(sent<ping>(3).back().proof);  // It has sent no time stamp yet.
  const auto share = sent<ping>(4).back().proof.value_or(proof_share{});
  CHECK(share.pong_sent_at == learner_time);
  CHECK(share.remaining == 2600ms);
}

TEST_CASE_METHOD(leading_fixture, "quorum proof: a learner that lags far gets no share",
                 "[zab_parts]") {
  fixed.sync_limit = 2s;
  auto& quick = add(2);
  auto& lagging = add(3);
  pings.ping_all();
  now = now + 5s;
  pings.ping_all();
  REQUIRE(pings.answered(quick, {.number = 2, .sent_at = now}));
  REQUIRE(pings.answered(lagging, {.number = 1, .sent_at = now}));
  pings.ping_all();
  CHECK(sent<ping>(2).back().proof.value_or(proof_share{}).remaining == 3600ms);
  CHECK(sent<ping>(3).back().proof.value_or(proof_share{}).remaining == 0s);
  REQUIRE(pings.proof().hosts().size() == 1);
  CHECK(pings.proof().hosts().front().server == quick.id);
}

TEST_CASE_METHOD(leading_fixture, "quorum proof: a long ping_interval is shortened",
                 "[zab_parts]") {
  fixed.sync_limit = 2s;
  fixed.ping_interval = 1500ms;
  add(2);
  for (const auto end = now + fixed.sync_limit; now < end;) {
    now = now + fixed.tick_interval();
    pings.tick();
  }
  CHECK(sent<ping>(2).size() >= 4);
}

}  // namespace troupe::broadcast::zab::proofs
