/// Whole simulated servers with native gateways, and one session of the client library.
#pragma once

#include <memory>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include <catch2/catch.hpp>

#include <troupe/client/session.hpp>
#include <troupe/sdk/log.hpp>
#include <troupe/testing/sim_deployment.hpp>
#include <troupe/testing/simulation.hpp>

namespace troupe::test {

using namespace std::chrono_literals;
using client::session_state;

inline std::string single() {
  return R"(
troupe: 1
node: { id: 1, data_dir: ./data }
components:
  log:       { type: storage.wal }
  tree:      { type: tree.znode }
  broadcast: { type: broadcast.local }
  sessions:  { type: session.replicated, timeout: { min: 1s, max: 40s } }
  native:    { type: gateway.rpc, listen: "host:2190" }
)";
}

inline std::string member(int id) {
  return "troupe: 1\nnode: { id: " + std::to_string(id) + R"(, data_dir: ./data }
components:
  peers: { type: peer.tcp, members: { 1: "s1:2888", 2: "s2:2888", 3: "s3:2888" } }
  log:       { type: storage.wal }
  tree:      { type: tree.znode }
  election:  { type: election.fast }
  broadcast: { type: broadcast.zab }
  sessions:  { type: session.replicated, timeout: { min: 1s, max: 40s } }
  native:    { type: gateway.rpc, listen: "s)" +
         std::to_string(id) + ":2190\" }\n";
}

/// Servers and one client.
struct client_world {
  /// @param more lines at the end of each deployment, below `components:`.
  explicit client_world(std::uint64_t seed, int members = 1, const std::string& more = "")
      : sim(seed) {
    sdk::log::set_level(sdk::log::level::none);
    for (int i = 1; i <= members; ++i) {
      plans.push_back(
          std::make_unique<testing::sim_deployment>((members == 1 ? single() : member(i)) + more));
      const auto host = members == 1 ? std::string{"host"} : "s" + std::to_string(i);
      servers.push_back(&sim.add_server(host));
      servers.back()->start(plans.back()->plan());
      how.servers.push_back(host + ":2190");
    }
  }
  ~client_world() {
    session.reset();
    sdk::log::set_level(sdk::log::level::info);
  }

  void open(milliseconds timeout = 10s) {
    how.session_timeout = timeout;
    client::listener told;
    told.on_state = [this](session_state state) { states.push_back(state); };
    told.on_event = [this](const client::event& one) {
      events.push_back(std::to_string(static_cast<int>(one.kind)) + " " + one.path);
    };
    session = std::make_unique<client::session>(
        client::environment{sim.network().host("client"), sim.kj_timer(), sim.seed()}, how, told);
    REQUIRE(sim.run_until([&] { return session->state() == session_state::connected; }, 60s));
  }

  template <class T>
  T wait(kj::Promise<T> promise) {
    std::optional<T> got;
    const auto task = promise.then([&](T&& one) { got = std::move(one); })
                          .eagerlyEvaluate([](kj::Exception&& why) {
                            FAIL_CHECK("broken promise: " << why.getDescription().cStr());
                          });
    REQUIRE(sim.run_until([&] { return got.has_value(); }, 120s));
    return std::move(*got);
  }
  client::answer run(client::operation what, client::freshness how_new = {}) {
    return wait(session->submit(std::move(what), how_new));
  }
  static write_op create(std::string path, std::string data = "",
                         node_kind kind = node_kind::persistent) {
    return create_op{std::move(path), blob{data}, {{permission_all, {"world", "anyone"}}}, kind};
  }
  void restart(std::size_t which) {
    servers[which]->crash();
    servers[which]->start(plans[which]->plan());
  }

  testing::simulation sim;
  client::settings how{.servers = {}, .allow_plain_text = true};
  std::vector<std::unique_ptr<testing::sim_deployment>> plans;
  std::vector<testing::sim_server*> servers;
  std::vector<session_state> states;
  std::vector<std::string> events;
  std::unique_ptr<client::session> session;
};

}  // namespace troupe::test
