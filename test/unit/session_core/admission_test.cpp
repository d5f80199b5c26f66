// Counts the transactions that a quiet client waits behind, in a whole simulated server.
#include <algorithm>
#include <deque>
#include <string>

#include "test/unit/local_gateway/local_world.hpp"
#include "test/unit/rpc/raw_client.hpp"
#include "test/unit/tree/decisions.hpp"
#include "test/unit/zookeeper/client_script.hpp"

namespace troupe::test {
namespace {

struct flooded_server : rpc_world {
  flooded_server()
      : rpc_world(1, " }\n  clients: { type: gateway.zookeeper, listen: \"host:2181\"") {}

  raw_connection& connect_zookeeper() {
    auto& client = connections.emplace_back();
    client.stream = wait(sim.network().connect("client", "host", 2181));
    client.task = client.read().eagerlyEvaluate(nullptr);
    exchange(client, zk::test::connect_bytes());
    return client;
  }
  /// Returns the payload of the reply.
  std::string exchange(raw_connection& client, const std::string& request) {
    wait(client.stream->write(request.data(), request.size()).then([] { return true; }));
    REQUIRE(sim.run_until(
        [&] {
          zk::jute_reader frame{client.received};
          return frame.buffer() && frame.ok();
        },
        60s));
    return std::exchange(client.received, {}).substr(4);
  }
  kj::Promise<answers> write_natively(native_session& session, unsigned count) {
    return begin(session, count,
                 [](operations batch) {
                   for (auto op : batch)
                     set(op, "/", "x");
                 })
        .eagerlyEvaluate(nullptr);
  }

  std::deque<raw_connection> connections;
};

TEST_CASE("admission: a client on either port waits behind few of the pipelined writes") {
  const bool native_flood = GENERATE(false, true);
  CAPTURE(native_flood);
  flooded_server world;
  const auto link = world.connect();
  std::vector<native_session> sessions;
  for (int i = 0; i < 9; ++i) {
    world.connect_zookeeper();
    sessions.push_back(world.open(*link));
  }
  const auto quiet_link = world.connect();
  auto quiet = world.open(*quiet_link);
  // Simulated processors take no time. With a fast disk, many windows would pass while a request
  // is still on the network.
  world.server.slow_workers(100ms);
  std::string pipeline;
  for (int xid = 1; xid <= 1000; ++xid)
    pipeline += zk::test::set_data_request(xid, "/");
  std::vector<kj::Promise<void>> floods;
  floods.reserve(8);
  for (std::size_t i = 0; i < 8; ++i) {
    floods.push_back(native_flood ? world.write_natively(sessions[i], 1000).ignoreResult()
                                  : world.connections[i]
                                        .stream->write(pipeline.data(), pipeline.size())
                                        .eagerlyEvaluate(nullptr));
  }

  std::uint64_t last = quiet.zxid, longest_wait = 0, flooded = 0;
  for (int xid = 1; flooded < 8000 && xid < 1000; ++xid) {
    std::uint64_t at = 0;
    if (xid % 2 == 0) {
      at = world.wait(world.write_natively(quiet, 1)).all().getZxid();
    } else {
      const auto reply = world.exchange(world.connections[8], zk::test::set_data_request(xid, "/"));
      at = static_cast<std::uint64_t>(zk::test::header_of(reply).zxid);
    }
    const auto others = at - std::exchange(last, at) - 1;
    longest_wait = std::max(longest_wait, others);
    flooded += others;
  }
  CHECK(flooded == 8000);
  // This includes the transactions during the quiet client's network round trip.
  CHECK(longest_wait <= 1000);
}

TEST_CASE("admission: a native session that moves is told which writes were not executed") {
  flooded_server world;
  const auto link = world.connect();
  auto former = world.open(*link);
  auto flood = world.write_natively(former, 4000);
  auto resumed = world.resume(*link, former);
  const auto last = world.wait(world.write_natively(resumed, 1)).all().getZxid();
  const auto outcomes = world.wait(kj::mv(flood));
  const auto executed = last - former.zxid - 1;
  REQUIRE(executed < 4000);
  for (unsigned i = 0; i < 4000; ++i)
    REQUIRE(outcomes[i].isError() == (i >= executed));
  CHECK(outcomes.error(3999) == api::ErrorCode::SESSION_MOVED);
}

TEST_CASE("admission: a mount waits behind few of another mount's expensive decisions") {
  local::test::script busy, quiet;
  local::test::local_world world{{&busy, &quiet}};
  REQUIRE(world.until(busy, "attached"));
  REQUIRE(world.until(quiet, "attached"));
  int runs = 0;
  const auto expensive = std::make_shared<troupe::tree::test::lambda_decision>(
      [&runs, data = blob{std::string(1'000'000, 'x')}](decision_tree& nodes) {
        ++runs;
        return blob{to_string(nodes.set_data("/", data, any_version))};
      });
  busy.transact(1, expensive);
  REQUIRE(world.until(busy, "transacted 1 OK OK"));

  for (std::uint64_t token = 2; token <= 20; ++token)
    busy.transact(token, expensive);
  int waited_behind = -1;
  quiet.transact(1, std::make_shared<troupe::tree::test::lambda_decision>([&](decision_tree&) {
                   waited_behind = runs - 1;
                   return blob{};
                 }));
  REQUIRE(world.until(busy, "transacted 20 OK OK"));
  CHECK(waited_behind == 1);
}

TEST_CASE("admission: the backlog of a local client runs although the client has ended") {
  local::test::script client;
  local::test::local_world world{{&client}, "", "storage.wal"};
  REQUIRE(world.until(client, "attached"));
  client.create(1, "/ready");
  REQUIRE(world.until(client, "wrote 1 OK"));
  for (std::uint64_t token = 2; token <= 1000; ++token)
    client.create(token, "/n" + std::to_string(token));
  world.server.stop();
  REQUIRE(world.world.run_until([&] { return !world.server.running(); }, 60s));
  CHECK(world.server.failure().empty());

  client = {};
  world.server.start(world.plan);
  REQUIRE(world.until(client, "attached"));
  client.read(1, get_data_op{"/n1000", false});
  CHECK(world.until(client, "read 1 OK data of /n1000"));
}

}  // namespace
}  // namespace troupe::test
