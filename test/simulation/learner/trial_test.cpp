/// A whole server follows a model of ZooKeeper's leader while faults happen.
#include <catch2/catch.hpp>

#include <array>
#include <optional>

#include <troupe/sdk/log.hpp>
#include <troupe/testing/sim_client.hpp>
#include <troupe/testing/sim_deployment.hpp>
#include <troupe/testing/simulation.hpp>

#include "actors/learner/readers/znodes.hpp"
#include "test/simulation/learner/model_leader.hpp"
#include "test/simulation/world.hpp"

namespace troupe::test {
namespace {

using namespace std::chrono_literals;

/// Listens on zk:2888, and writes every 20 ms.
class networked_leader {
public:
  explicit networked_leader(testing::simulation& world) : model(world.seed()), world_(world) {
    accepting_ = world.network()
                     .host("zk")
                     .parseAddress("zk:2888")
                     .then([this](kj::Own<kj::NetworkAddress>&& address) {
                       port_ = address->listen();
                       return accept_next();
                     })
                     .eagerlyEvaluate(nullptr);
    tick();
  }
  ~networked_leader() noexcept {}  // NOLINT: KJ's destructors may throw, and must not here

  void disconnect() {
    reading_ = nullptr;
    writing_ = kj::READY_NOW;
    socket_ = nullptr;
  }

  model_leader model;

private:
  kj::Promise<void> accept_next() {
    return port_->accept().then([this](kj::Own<kj::AsyncIoStream>&& socket) {
      disconnect();
      socket_ = kj::mv(socket);
      model.accept();
      reading_ = read_next().eagerlyEvaluate([](kj::Exception&&) {});
      return accept_next();
    });
  }
  kj::Promise<void> read_next() {
    return kj::evalNow([this] { return socket_->tryRead(input_.data(), 1, input_.size()); })
        .then([this](std::size_t size) -> kj::Promise<void> {
          if (size == 0) return kj::READY_NOW;
          model.receive({input_.data(), size});
          flush();
          return read_next();
        });
  }
  void flush() {
    auto bytes = kj::heap<std::string>(std::exchange(model.output, {}));
    if (socket_.get() == nullptr || bytes->empty()) return;
    const std::string_view view = *bytes;
    writing_ = writing_.then([this, view] { return socket_->write(view.data(), view.size()); })
                   .attach(kj::mv(bytes))
                   .eagerlyEvaluate([](kj::Exception&&) {});
  }
  void tick() {
    if (model.is_busy) model.write_randomly();
    model.ping();
    flush();
    // A timer must not be destroyed in its own callback.
    timers_.at(++ticks_ % 2) = world_.timers().after(20ms, [this] { tick(); });
  }

  testing::simulation& world_;
  std::array<char, 4096> input_{};
  std::array<sdk::timer, 2> timers_;
  unsigned ticks_ = 0;
  kj::Own<kj::ConnectionReceiver> port_;
  kj::Own<kj::AsyncIoStream> socket_;
  kj::Promise<void> accepting_ = nullptr, reading_ = nullptr, writing_ = kj::READY_NOW;
};

struct trial_world {
  explicit trial_world(std::uint64_t seed) : world(seed) {}

  std::string file_with(const std::string& broadcast) const {
    return "troupe: 1\n"
           "node: { id: 127, data_dir: data }\n"
           "components:\n"
           "  log: { type: storage.wal, first_segment_bytes: 64KiB, segment_bytes: 256KiB }\n"
           "  tree: { type: tree.znode }\n"
           "  broadcast: { " +
           broadcast +
           " }\n"
           "  sessions: { type: session.replicated }\n"
           "  local: { type: gateway.local }\n"
           "  client: { type: testing.client, wires: { coordinator: local } }\n";
  }
  bool run(const std::function<bool()>& done) { return world.run_until(done, 60s); }
  bool serves() {
    return run([this] { return client.connected() || !server.running(); }) && server.running();
  }
  /// Returns why the server does not start with `file`.
  std::string refusal_of(const testing::sim_deployment& file) {
    server.stop();
    run([this] { return !server.running(); });
    server.start(file.plan());
    run([this] { return !server.running(); });
    return server.failure();
  }

  // The processes of the world use the files until it ends.
  std::optional<testing::sim_deployment> following, alone;
  testing::simulation world;
  testing::sim_server& server = world.add_server("trial");
  networked_leader zookeeper{world};
  testing::sim_client client{[this](const std::function<bool()>& done) { return run(done); }};

  void write_files(const std::string& backoff = "20ms") {
    const auto add = [this](sdk::catalog& types) { types.add(client.type()); };
    following.emplace(file_with("type: broadcast.zookeeper, members: [\"zk:2888\"], sync_limit: "
                                "1s, init_limit: 2s, max_buffer_bytes: 8KiB, snapshot_backoff: " +
                                backoff),
                      add);
    alone.emplace(file_with("type: broadcast.local, leave_ensemble: true"), add);
  }
};

/// Returns a violation, or an empty text.
std::string disturb_trial(trial_world& trial) {
  auto& random = trial.world.random();
  auto& server = trial.server;
  switch (random.below(7)) {
  case 0:
    trial.zookeeper.disconnect();
    trial.zookeeper.model.elect_again();
    trial.zookeeper.model.has_log = random.chance(2, 3);
    break;
  case 1:
    trial.world.network().part("trial", "zk");
    trial.world.run_for(1200ms);
    if (trial.client.connected()) return "it serves without a link";
    trial.world.network().heal("trial", "zk");
    break;
  case 2:
    server.pause();
    trial.world.run_for(milliseconds{random.below(2000)});
    server.resume();
    break;
  case 3:
    server.crash();
    server.start(trial.following->plan());
    break;
  case 4:
    trial.zookeeper.model.corrupts_next = true;
    break;
  default:
    random.chance(1, 2) ? server.slow_workers(3s)
                        : server.disk().set_capacity(server.disk().used_bytes());
    if (!trial.client.open()) return "no session without a disk";
    for (int round = 0; round < 30; ++round) {
      trial.world.run_for(100ms);
      if (!trial.client.connected()) return "a slow or full disk stops the service";
    }
    server.slow_workers(0s);
    server.disk().set_capacity(std::uint64_t{1} << 40U);
  }
  return {};
}

std::vector<std::string> run_trial(std::uint64_t seed) {
  trial_world trial{seed};
  trial.write_files();
  auto& client = trial.client;
  auto& model = trial.zookeeper.model;
  trial.server.start(trial.following->plan());
  for (int round = 0; round < 8; ++round) {
    if (!trial.serves()) return {"it does not serve: " + trial.server.failure()};
    const auto path = "/" + std::to_string(round);
    if (!client.open() || client.create(path, "mine") != error_code::ok)
      return {"a write fails: " + trial.server.failure()};
    if (client.get(path) != "mine" || model.nodes().find(path) == nullptr)
      return {"an acknowledged write is missing"};
    if (client.create(path) != error_code::node_exists) return {"a refusal is lost"};
    if (auto violation = disturb_trial(trial); !violation.empty()) return {violation};
    trial.world.run_for(3s);
  }
  model.is_busy = false;
  trial.world.run_for(3s);
  if (!trial.serves()) return {"it does not serve in the end: " + trial.server.failure()};
  zk_data::node_walk walk{model.nodes()};
  while (const auto* const node = walk.next()) {
    const auto read = client.read(get_data_op{std::string{walk.path()}});
    if (!read || read->data.view() != model.nodes().data(*node) ||
        read->stat.mzxid != node->mzxid || read->stat.ctime_ms != node->ctime_ms ||
        read->stat.num_children != model.nodes().num_children(*node))
      return {"the trees differ at " + std::string{walk.path()}};
  }
  if (trial.server.disk().exists("replaced/identity")) return {"an old copy is kept unmarked"};
  if (trial.refusal_of(*trial.alone).find("`troupe follow` has made") == std::string::npos)
    return {"the copy starts as a history of its own: " + trial.server.failure()};
  return {};
}

TEST_CASE("simulation: a server follows ZooKeeper through faults", "[learner]") {
  if (!only_seed()) sdk::log::set_level(sdk::log::level::none);
  for_each_seed(20, run_trial);
  sdk::log::set_level(sdk::log::level::info);
}

TEST_CASE("simulation: the snapshots of a crashing trial back off", "[learner]") {
  trial_world trial{1};
  trial.write_files("5s");
  for (int start = 0; start < 20; ++start) {
    trial.server.start(trial.following->plan());
    trial.world.run_for(1s);
    trial.server.crash();
  }
  CHECK(trial.zookeeper.model.snapshots == 3);  // After about 0, 5 and 15 s.
}

TEST_CASE("simulation: a trial does not replace a server's own history", "[learner]") {
  trial_world trial{1};
  trial.write_files();
  trial.server.start(trial.alone->plan());
  REQUIRE(trial.serves());
  CHECK_THAT(trial.refusal_of(*trial.following), Catch::Contains("holds another history"));
}

}  // namespace
}  // namespace troupe::test
