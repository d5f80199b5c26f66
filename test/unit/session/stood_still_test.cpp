// A member whose process stood still, and that is cut off when it goes on. The others are about to
// end the sessions of its clients, so no answer may tell those that they have their full timeout.
#include <catch2/catch.hpp>

#include <array>
#include <chrono>
#include <cstdint>
#include <iterator>
#include <string>
#include <utility>

#include <troupe/sdk/log.hpp>

#include "runtime/testing/safety/wire.hpp"
#include "test/unit/rpc/roaming_client.hpp"

using namespace troupe;
using namespace troupe::test;
using namespace std::chrono_literals;

namespace {

/// A connection to a member's ZooKeeper gateway that keeps all that it is sent.
class zookeeper_line {
public:
  zookeeper_line(testing::sim_ensemble& world, std::uint32_t member) {
    reading_ = world.world()
                   .network()
                   .connect("client", world.server(member).host(), 2181)
                   .then([this](kj::Own<kj::AsyncIoStream> made) {
                     stream_ = kj::mv(made);
                     return read();
                   })
                   .eagerlyEvaluate(nullptr);
    REQUIRE(world.run_until([this] { return stream_.get() != nullptr; }, 1s));
  }

  void open(std::uint64_t session = 0, const std::string& password = std::string(16, '\0')) {
    auto request = wire_writer{}.int32(0).int64(0).int32(timeout_ms);
    say(request.int64(session).text(password).boolean(false));
  }
  void ping() { say(wire_writer{}.int32(-2).int32(11)); }

  std::int32_t timeout_ms = 40'000;
  std::string heard;

private:
  void say(const wire_writer& what) {
    said_ = what.frame();
    writing_ = stream_->write(said_.data(), said_.size()).eagerlyEvaluate(nullptr);
  }
  kj::Promise<void> read() {
    return stream_->tryRead(buffer_.data(), 1, buffer_.size())
        .then([this](std::size_t got) -> kj::Promise<void> {
          if (got == 0) return kj::READY_NOW;
          heard.append(buffer_.data(), got);
          return read();
        });
  }

  kj::Own<kj::AsyncIoStream> stream_;
  std::array<char, 256> buffer_{};
  std::string said_;
  kj::Promise<void> reading_ = nullptr, writing_ = nullptr;
};

constexpr const char* gateways = "  clients: { type: gateway.zookeeper, max_leader_wait: 1m }\n"
                                 "  native: { type: gateway.rpc, max_leader_wait: 1m }\n";

/// `sync_limit` is 500 ms here. An odd seed suspends the machine instead of pausing the process.
struct ensemble_with_a_sleeper : testing::sim_ensemble {
  ensemble_with_a_sleeper(std::uint64_t seed, bool leads)
      : sim_ensemble(seed, {.components = gateways}), suspends(seed % 2 == 1) {
    sdk::log::set_level(sdk::log::level::none);
    REQUIRE(start());
    sleeper = leads ? *leader() : *leader() % 3 + 1;
  }
  ~ensemble_with_a_sleeper() { sdk::log::set_level(sdk::log::level::info); }

  /// What the others say at first waits for it, and so does what clients send at the end.
  template <class F>
  void stands_still(nanoseconds length, F clients_send) {
    suspends ? server(sleeper).suspend() : pause(sleeper);
    run_for(length / 2);
    isolate(sleeper);
    run_for(length / 2 - 10ms);
    clients_send();
    run_for(10ms);
    server(sleeper).resume();
    run_for(2s);
  }

  const bool suspends;
  std::uint32_t sleeper = 0;
};

/// All links between the members have the same delay.
struct distant_ensemble : testing::sim_ensemble {
  distant_ensemble(const std::string& sync_limit, nanoseconds round_trip)
      : sim_ensemble(1, {.components = "  broadcast: { type: broadcast.zab, sync_limit: " +
                                       sync_limit + " }\n" + gateways}) {
    sdk::log::set_level(sdk::log::level::none);
    REQUIRE(start());
    for (std::uint32_t i = 1; i <= 3; ++i)
      world().network().delay(server(i).host(), server(i % 3 + 1).host(), round_trip / 2);
    run_for(5s);
  }
  ~distant_ensemble() { sdk::log::set_level(sdk::log::level::info); }

  void open_session(zookeeper_line& client) {
    client.open();
    REQUIRE(run_until([&] { return !client.heard.empty(); }, 10s));
    run_for(20ms);
  }
  bool answers_within(nanoseconds time, zookeeper_line& client) {
    client.heard.clear();
    client.ping();
    run_for(time);
    return !client.heard.empty();
  }
};

struct pause_of {
  bool leader;
  milliseconds length;
  bool answers;  ///< afterwards, until it notices that it is cut off
};
constexpr pause_of pauses[] = {{true, 200ms, true},
                               {true, 5s, false},
                               {false, 100ms, true},
                               {false, 400ms, false},
                               {false, 5s, false}};

}  // namespace

TEST_CASE("a member that stood still for long answers a ping only when it has a leader",
          "[simulation]") {
  const auto seed = GENERATE(range<std::uint64_t>(1, 9));
  const auto [leads, length, answers] = GENERATE(from_range(std::begin(pauses), std::end(pauses)));
  CAPTURE(seed, leads, length.count());
  ensemble_with_a_sleeper world{seed, leads};
  zookeeper_line client{world, world.sleeper};
  client.open();
  world.run_for(1s);
  REQUIRE(!client.heard.empty());
  client.heard.clear();
  world.stands_still(length, [&] { client.ping(); });
  CHECK(client.heard.empty() != answers);
  REQUIRE(world.heal());
  CHECK(world.run_until([&] { return !client.heard.empty(); }, 1s));
}

TEST_CASE("a leader that stood still for long lets nobody go on with a session", "[simulation]") {
  const auto seed = GENERATE(range<std::uint64_t>(1, 9));
  CAPTURE(seed);
  ensemble_with_a_sleeper world{seed, true};
  zookeeper_line first{world, world.sleeper}, second{world, world.sleeper};
  first.open();
  world.run_for(100ms);
  wire_reader granted{std::string_view{first.heard}.substr(12)};
  const auto session = granted.int64();
  const auto password = granted.text();
  world.stands_still(2s, [&] { second.open(session, password); });
  CHECK(second.heard.empty());
  REQUIRE(world.heal());
  world.run_for(100ms);
  CHECK(second.heard == first.heard);
}

TEST_CASE("a member that stood still for long renews no lease of a native client", "[simulation]") {
  const auto seed = GENERATE(range<std::uint64_t>(1, 9));
  const auto [leads, length, answers] = GENERATE(from_range(std::begin(pauses), std::end(pauses)));
  CAPTURE(seed, leads, length.count());
  ensemble_with_a_sleeper world{seed, leads};
  auto go = kj::newPromiseAndFulfiller<void>();
  roaming_client client{world, "client", world.sleeper - 1, [&](api::Session::Client session) {
                          return go.promise.then([session]() mutable {
                            return session.keepAliveRequest().send().ignoreResult();
                          });
                        }};
  REQUIRE(world.run_until([&] { return client.connections() == 1; }, 1s));
  world.stands_still(length, [&] { go.fulfiller->fulfill(); });
  CHECK(client.done() == answers);
  REQUIRE(world.heal());
  CHECK(world.run_until([&] { return client.done(); }, 1s));
}

TEST_CASE("the only voter goes on in its epoch however long it stood still", "[simulation]") {
  sdk::log::set_level(sdk::log::level::none);
  testing::sim_ensemble world{1, {.members = 1, .components = gateways}};
  REQUIRE(world.start());
  zookeeper_line client{world, 1};
  client.open();
  world.run_for(100ms);
  client.heard.clear();
  world.pause(1);
  world.run_for(5s);
  REQUIRE(world.heal());
  world.run_for(1s);
  REQUIRE(world.client(1).create("/after") == error_code::ok);
  client.ping();
  world.run_for(100ms);
  // Behind its length and xid, a reply has the newest zxid.
  CHECK(zxid{wire_reader{std::string_view{client.heard}.substr(8)}.int64()}.epoch() == 1);
  sdk::log::set_level(sdk::log::level::info);
}

TEST_CASE("a follower keeps its proof at round trips below half of sync_limit", "[simulation]") {
  distant_ensemble world{"2s", 960ms};
  zookeeper_line client{world, *world.leader() % 3 + 1};
  world.open_session(client);
  for (int ping = 0; ping < 250; ++ping)
    REQUIRE(world.answers_within(20ms, client));
}

TEST_CASE("a ping near the session's timeout gets no answer or a full timeout", "[simulation]") {
  distant_ensemble world{"4s", 1s};
  const auto member = GENERATE(false, true) ? *world.leader() : *world.leader() % 3 + 1;
  for (auto silence = 1750ms; silence < 2500ms; silence += 100ms) {
    CAPTURE(member, silence.count());
    zookeeper_line client{world, member};
    client.timeout_ms = 2000;
    world.open_session(client);
    world.run_for(silence);
    const bool is_answered = world.answers_within(1950ms, client);
    CHECK(is_answered == (silence < 2s));
    if (is_answered) CHECK(world.answers_within(20ms, client));
  }
}

TEST_CASE("a native client that is late with its heartbeat must resume", "[simulation]") {
  ensemble_with_a_sleeper world{1, false};
  auto silence = 40'001 * kj::MILLISECONDS;  // Just over the client's timeout.
  const auto keep_alive = [&](api::Session::Client session) {
    auto due = world.world().kj_timer().afterDelay(std::exchange(silence, 0 * kj::SECONDS));
    return due.then(
        [session]() mutable { return session.keepAliveRequest().send().ignoreResult(); });
  };
  const roaming_client client{world, "client", world.sleeper - 1, keep_alive};
  REQUIRE(world.run_until([&] { return client.done(); }));
  CHECK(client.connections() == 2);
}
