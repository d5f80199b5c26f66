/// TTLs and checks while the leader is paused or slow, and stays the leader.
#include <catch2/catch.hpp>

#include <optional>
#include <string>

#include <troupe/sdk/log.hpp>
#include <troupe/sdk/typed_recipe.hpp>
#include <troupe/testing/sim_ensemble.hpp>

#include "component.hpp"
#include "instance.hpp"
#include "schemas/discovery.capnp.h"

namespace pause_tests {
namespace {

using namespace std::chrono_literals;
using troupe::nanoseconds;
using troupe::api::discovery::Services;

/// No pause of these tests causes an election.
const char* const components =
    "  broadcast: { type: broadcast.zab, init_limit: 2m, sync_limit: 1m, ping_interval: 100ms }\n"
    "  services: { type: recipe.discovery, mount: /s, check_fall: 1 }\n";

class pausing_world {
public:
  explicit pausing_world(std::uint32_t members = 1)
      : ensemble(1, {.members = members,
                     .components = components,
                     .add = services::register_types,
                     .host = true,
                     .peer_options = "silence: 1m"}) {
    troupe::sdk::log::set_level(troupe::sdk::log::level::none);
    REQUIRE(ensemble.start());
    leader_ = ensemble.leader().value();
    ensemble.run_for(1s);
  }

  void add(const std::string& id, troupe::milliseconds ttl, const std::string& check = {}) {
    using params_type = Services::RegisterParams;
    const auto params = troupe::sdk::write_params<params_type>([&](params_type::Builder fields) {
      fields.setService("web");
      fields.setId(id);
      fields.setAddress("127.0.0.1");
      fields.setPort(80);
      fields.setTtlMs(ttl.count());
      fields.setCheck(check);
    });
    const auto method = troupe::sdk::detail::method_of(&Services::Client::registerRequest);
    call({"/s", method, params, {}});
  }

  void heartbeat(const std::string& id) {
    using params_type = Services::HeartbeatParams;
    const auto params = troupe::sdk::write_params<params_type>([&](params_type::Builder fields) {
      fields.setService("web");
      fields.setId(id);
    });
    const auto method = troupe::sdk::detail::method_of(&Services::Client::heartbeatRequest);
    call({"/s", method, params, {}});
  }

  void pause(nanoseconds length) {
    ensemble.pause(leader_);
    ensemble.run_for(length);
    leader().resume();
  }

  std::optional<services::state> state_of(const std::string& id) {
    const auto data = ensemble.client(leader_).get("/s/web/" + id);
    if (!data) return std::nullopt;
    return services::decode_instance(id, *data).current_state();
  }

  troupe::testing::sim_server& leader() { return ensemble.server(leader_); }

  troupe::testing::sim_ensemble ensemble;

private:
  void call(const troupe::testing::sim_call& request) {
    const auto answer = ensemble.call(request, 5min).value();
    REQUIRE(answer.error == troupe::error_code::ok);
    if (epoch_ == 0) epoch_ = answer.zxid.epoch();
    REQUIRE(answer.zxid.epoch() == epoch_);
  }

  std::uint32_t leader_ = 0;
  std::uint32_t epoch_ = 0;
};

TEST_CASE("a pause of the leader restarts TTLs and ttl checks", "[simulation]") {
  pausing_world test{GENERATE(1U, 3U)};
  test.add("alive", 10s, "ttl");
  test.add("dead", 10s);
  test.ensemble.run_for(3s);
  test.pause(GENERATE(15s, 6s));  // The shorter pause ends before the TTL does.
  test.ensemble.run_for(4500ms);
  CHECK(test.state_of("alive") == services::state::available);
  test.heartbeat("alive");
  test.ensemble.run_for(4500ms);
  CHECK(test.state_of("dead") == services::state::available);
  test.ensemble.run_for(2s);
  CHECK_FALSE(test.state_of("dead"));

  // After a heartbeat, the next pause restarts the TTL too.
  test.pause(15s);
  test.ensemble.run_for(9s);
  CHECK(test.state_of("alive"));
}

TEST_CASE("a hung disk restarts TTLs", "[simulation]") {
  pausing_world test;
  test.add("a", 10s);
  test.leader().slow_workers(2min);
  const auto sent = test.ensemble.world().now();
  test.heartbeat("a");
  REQUIRE(test.ensemble.world().now() - sent > 10s);
  test.leader().slow_workers(0s);
  test.ensemble.run_for(9s);
  CHECK(test.state_of("a"));
  test.ensemble.run_for(2s);
  CHECK_FALSE(test.state_of("a"));
}

TEST_CASE("a server that stalls all the time still expires instances", "[simulation]") {
  pausing_world test;
  test.add("dead", GENERATE(300ms, 1000ms, 10'000ms));
  const auto stall = GENERATE(600ms, 2000ms, 15'000ms);
  for (int turn = 0; turn < 25; ++turn) {
    test.pause(stall);
    test.ensemble.run_for(20ms);
  }
  CHECK_FALSE(test.state_of("dead"));
}

TEST_CASE("a check that times out in a pause is repeated once", "[simulation]") {
  pausing_world test;
  auto& world = test.ensemble.world();
  // The port accepts connections, and never answers.
  kj::Own<kj::ConnectionReceiver> port;
  const auto listening =
      world.network()
          .host("127.0.0.1")
          .parseAddress("127.0.0.1", 80)
          .then([&](kj::Own<kj::NetworkAddress>&& address) { port = address->listen(); })
          .eagerlyEvaluate(nullptr);
  test.add("a", 1h, "http:/up");
  // A starting instance is probed each second, and fails at the fifth timeout of two seconds.
  test.ensemble.run_for(4 * 3s + 1s);
  test.pause(15s);
  test.ensemble.run_for(1s);
  CHECK(test.state_of("a") == services::state::starting);
  test.pause(15s);
  test.ensemble.run_for(1s);
  CHECK(test.state_of("a") == services::state::failing);
}

}  // namespace
}  // namespace pause_tests
