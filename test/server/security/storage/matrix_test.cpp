// Acknowledged writes survive crashes, corruption and partitions with every security option.
#include <catch2/catch.hpp>

#include <algorithm>
#include <chrono>
#include <functional>
#include <memory>
#include <string>
#include <utility>
#include <vector>

#include <troupe/sdk/log.hpp>
#include <troupe/testing/recipe_fixture.hpp>
#include <troupe/testing/sim_client.hpp>
#include <troupe/testing/sim_deployment.hpp>
#include <troupe/testing/simulation.hpp>

#include "actors/storage/core/file_names.hpp"
#include "actors/storage/files/clean_mark.hpp"
#include "test/server/security/storage/disk_files.hpp"
#include "test/server/security/tls/authority.hpp"

namespace troupe::storage::test {
namespace {

using namespace std::chrono_literals;

constexpr std::string_view znode_marker = "a secret in a znode";
constexpr std::size_t member_count = 3;

/// One value of a dimension of the matrix, or a combination of such values.
struct setup {
  std::string name;
  std::string log_options = {};   ///< For storage.wal; each option follows a comma.
  std::string peer_options = {};  ///< For peer.tcp; likewise.
  /// The files that the options name, by member.
  std::map<std::size_t, disk_files> files = {};

  [[nodiscard]] setup with(const setup& other) const {
    setup both{name + " " + other.name, log_options + other.log_options,
               peer_options + other.peer_options, files};
    for (const auto& [member, more] : other.files)
      both.files[member].insert(more.begin(), more.end());
    return both;
  }
};

/// Each member has a key of its own.
setup encrypted_setup() {
  setup encrypted{"encrypted", ", encryption_key_file: key"};
  for (std::size_t member = 0; member < member_count; ++member)
    encrypted.files[member]["key"] = std::string(64, static_cast<char>('a' + member));
  return encrypted;
}

/// Mutual TLS on all links between the members.
setup tls_setup() {
  setup secured{"tls", "",
                ", tls: required, tls_certificate: own.pem, tls_key: own.key, tls_ca: ca.pem"};
  tls_test::authority ca{"ca"};
  for (std::size_t member = 0; member < member_count; ++member) {
    const auto host = "member" + std::to_string(member + 1);
    const auto own = ca.issue(host, "DNS:" + host);
    secured.files[member] = {
        {"own.pem", own.certificate}, {"own.key", own.key}, {"ca.pem", ca.pem()}};
  }
  return secured;
}

std::vector<setup> all_setups() {
  const std::vector<std::vector<setup>> dimensions = {
      {{"plain"}, tls_setup()},
      {{"uncompressed"}, {"compressed", ", compression: zstd"}},
      {{"unencrypted"}, encrypted_setup()},
  };
  std::vector<setup> combinations(1);
  for (const auto& dimension : dimensions) {
    for (const auto& combination : std::exchange(combinations, {})) {
      for (const auto& value : dimension)
        combinations.push_back(combination.with(value));
    }
  }
  return combinations;
}

/// The log is so short that segments are recycled, and a member that lags needs a snapshot.
std::string matrix_deployment(std::size_t member, const setup& options) {
  return "troupe: 1\nnode: { id: " + std::to_string(member + 1) + ", data_dir: data }\n" +
         "components:\n"
         "  peers: { type: peer.tcp, members: { 1: 'member1:2888', 2: 'member2:2888', "
         "3: 'member3:2888' }" +
         options.peer_options +
         " }\n"
         "  log: { type: storage.wal, first_segment_bytes: 4KiB, segment_bytes: 4KiB, "
         "snapshot_transactions: 60, snapshots_kept: 1, retain_bytes: 8KiB, damage: replace" +
         options.log_options +
         " }\n"
         "  tree: { type: tree.znode }\n"
         "  election: { type: election.fast }\n"
         "  broadcast: { type: broadcast.zab, init_limit: 2s, sync_limit: 500ms, "
         "ping_interval: 100ms, keep_bytes: 1KiB }\n"
         "  sessions: { type: session.replicated }\n"
         "  local: { type: gateway.local }\n"
         "  client: { type: testing.client, wires: { coordinator: local } }\n";
}

/// Three members, numbered from 0, and the writes that they have acknowledged.
class matrix_ensemble {
public:
  matrix_ensemble(std::uint64_t seed, const setup& options) : world_(seed) {
    for (std::size_t i = 0; i < member_count; ++i) {
      auto client = std::make_unique<testing::sim_client>(
          [this](const std::function<bool()>& done) { return world_.run_until(done, 1min); });
      auto deployment = std::make_unique<testing::sim_deployment>(
          matrix_deployment(i, options), [&](sdk::catalog& types) { types.add(client->type()); });
      auto& machine = world_.add_server("member" + std::to_string(i + 1));
      members_.push_back({std::move(client), std::move(deployment), &machine});
    }
    for (const auto& [number, files] : options.files) {
      for (const auto& [path, content] : files)
        server(number).disk().put(path, content);
    }
  }
  ~matrix_ensemble() { crash_all(); }

  testing::simulation& world() { return world_; }
  testing::sim_server& server(std::size_t number) { return *members_.at(number).server; }

  void crash_all() {
    for (auto& member : members_) {
      if (member.server->running()) member.server->crash();
    }
  }

  /// Starts the members that are down, waits until all serve, and returns the leader.
  std::size_t recover() {
    for (auto& member : members_) {
      if (!member.server->running()) member.server->start(member.deployment->plan());
    }
    const auto serves = [](const member_parts& member) { return member.client->connected(); };
    const auto leads = [](const member_parts& member) { return member.client->leads(); };
    const bool recovered = world_.run_until(
        [&] {
          return std::ranges::all_of(members_, serves) &&
                 std::ranges::count_if(members_, leads) == 1;
        },
        1min);
    INFO(server(0).failure() << server(1).failure() << server(2).failure());
    REQUIRE(recovered);
    return static_cast<std::size_t>(std::ranges::find_if(members_, leads) - members_.begin());
  }

  /// Submits pipelined writes, so that batches hold several transactions.
  void begin_writes(std::size_t number, std::size_t count) {
    for (std::size_t i = 0; i < count; ++i) {
      create_op create;
      create.path = "/" + std::to_string(++submitted_);
      create.data = blob{data_of(create.path)};
      create.acl = {{permission_all, {"world", "anyone"}}};
      members_.at(number).client->begin_write(create, [this, path = create.path](const auto& got) {
        if (got && got->front().error == error_code::ok) acknowledged_.push_back(path);
      });
    }
  }

  /// Waits until the member serves, and until it has acknowledged so many writes.
  void write(std::size_t number, std::size_t count) {
    REQUIRE(world_.run_until([&] { return members_.at(number).client->connected(); }, 1min));
    begin_writes(number, count);
    // Writes from before a fault may be acknowledged meanwhile, so a count would prove nothing.
    const auto last = "/" + std::to_string(submitted_);
    REQUIRE(world_.run_until([&] { return std::ranges::count(acknowledged_, last) == 1; }, 1min));
  }

  /// Waits until a member other than `old` leads, and returns it.
  std::size_t successor_of(std::size_t old) {
    const auto next = (old + 1) % member_count;
    const auto other = (old + 2) % member_count;
    const auto leads = [this](std::size_t number) { return members_.at(number).client->leads(); };
    REQUIRE(world_.run_until([&] { return leads(next) || leads(other); }, 1min));
    return leads(next) ? next : other;
  }

  void require_acknowledged_writes() {
    for (std::size_t i = 0; i < member_count; ++i) {
      const auto earlier = acknowledged_;
      write(i, 1);  // The member has then applied all earlier writes.
      for (const auto& path : earlier)
        REQUIRE(members_[i].client->get(path) == data_of(path));
    }
  }

private:
  struct member_parts {
    std::unique_ptr<testing::sim_client> client;
    std::unique_ptr<testing::sim_deployment> deployment;
    testing::sim_server* server;
  };
  static std::string data_of(const std::string& path) { return std::string{znode_marker} + path; }

  testing::simulation world_;
  std::vector<member_parts> members_;
  std::vector<std::string> acknowledged_;
  std::size_t submitted_ = 0;
};

/// Cuts the power of the leader, or of all members, while writes are in flight.
void inject_crash(matrix_ensemble& ensemble, std::size_t leader) {
  auto& random = ensemble.world().random();
  ensemble.begin_writes(leader, 12);
  ensemble.world().run_for(nanoseconds{random.below(2'000'000)});
  if (random.chance(1, 2)) return ensemble.crash_all();
  ensemble.server(leader).crash();
  ensemble.write(ensemble.successor_of(leader), 10);
}

/// Flips a bit in the newest used segment of a stopped member, which must notice it.
void inject_corruption(matrix_ensemble& ensemble, std::size_t /*leader*/) {
  auto& random = ensemble.world().random();
  const auto victim = static_cast<std::size_t>(random.below(member_count));
  ensemble.write(victim, 1);
  auto& server = ensemble.server(victim);
  server.stop();
  REQUIRE(ensemble.world().run_until([&] { return !server.running(); }, 1min));
  auto& disk = server.disk();
  const auto end = read_clean_mark(disk).value().value_or(clean_mark{}).end;
  REQUIRE(disk.flip_bit(segment_path(end.segment), random.below(end.offset), 3));
  const auto quarantines = [&] {
    return std::ranges::count_if(disk.list("").value(),
                                 [](const auto& name) { return name.starts_with("damaged-"); });
  };
  const auto before = quarantines();
  ensemble.recover();
  REQUIRE(quarantines() == before + 1);
}

/// Isolates the leader with writes that only it logs, and that it must later remove.
void inject_partition(matrix_ensemble& ensemble, std::size_t leader) {
  auto& network = ensemble.world().network();
  const auto host = [&](std::size_t step) {
    return ensemble.server((leader + step) % member_count).host();
  };
  ensemble.begin_writes(leader, 12);
  ensemble.world().run_for(nanoseconds{ensemble.world().random().below(1'000'000)});
  network.part(host(0), host(1));
  network.part(host(0), host(2));
  ensemble.begin_writes(leader, 5);
  ensemble.write(ensemble.successor_of(leader), 10);
  network.heal(host(0), host(1));
  network.heal(host(0), host(2));
}

void run_matrix(void (*inject)(matrix_ensemble&, std::size_t)) {
  const auto seeds = testing::seed_count(100);
  sdk::log::set_level(sdk::log::level::none);
  for (const auto& options : all_setups()) {
    for (std::uint64_t seed = 1; seed <= seeds; ++seed) {
      INFO("setup" << options.name << ", seed " << seed);
      matrix_ensemble ensemble{seed, options};
      for (int round = 0; round < 3; ++round) {
        const auto leader = ensemble.recover();
        ensemble.write(leader, 25);
        inject(ensemble, leader);
      }
      ensemble.recover();
      ensemble.require_acknowledged_writes();
      const auto has = [&](const char* name) {
        return options.name.find(name) != std::string::npos;
      };
      for (std::size_t i = 0; i < member_count; ++i) {
        const bool readable = any_contains(files_of(ensemble.server(i).disk()), znode_marker);
        if (has(" encrypted")) REQUIRE_FALSE(readable);
        if (has(" unencrypted") && has(" uncompressed")) REQUIRE(readable);
      }
    }
  }
}

}  // namespace

TEST_CASE("acknowledged writes survive crashes in every setup") { run_matrix(inject_crash); }

TEST_CASE("acknowledged writes survive corruption in every setup") {
  run_matrix(inject_corruption);
}

TEST_CASE("acknowledged writes survive partitions in every setup") { run_matrix(inject_partition); }

}  // namespace troupe::storage::test
