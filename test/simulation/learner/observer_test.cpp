/// The observer of a ZooKeeper ensemble, against recorded real leaders and against a model.
#include <catch2/catch.hpp>

#include <fstream>
#include <iterator>

#include <troupe/base/membership.hpp>

#include "test/simulation/learner/model_leader.hpp"
#include "test/simulation/world.hpp"
#include "test/support/observer_rig.hpp"

namespace troupe::test {
namespace {

using namespace std::chrono_literals;
using observed = observer_rig::state;

constexpr session_id client_session{0x7f00'0001'0000'0001};

create_op open_znode(std::string path, blob data = blob{""}, node_kind kind = {}) {
  return {std::move(path),
          std::move(data),
          {{permission_all, {"world", "anyone"}}},
          kind,
          false,
          kind == node_kind::ttl ? 600'000 : -1};
}

std::string recording(const std::string& name) {
  std::ifstream file{"test/frozen/quorum/" + name, std::ios::binary};
  REQUIRE(file);
  return {std::istreambuf_iterator<char>{file}, {}};
}

void submit_recorded_requests(observer_rig& rig) {
  const auto ann = std::make_shared<const std::vector<identity>>(
      std::vector<identity>{{"digest", "ann:hash"}, {"user", "ann"}});
  auto sequential = open_znode("/a/e-", {}, node_kind::ephemeral);
  sequential.sequential = true;
  const auto session = client_session;
  rig.submit(session, create_session_op{8000ms});
  rig.submit(session, open_znode("/a", blob{"1"}));
  rig.submit(session, sequential);
  rig.submit(session, open_znode("/c", blob{""}, node_kind::container));
  rig.submit(session, open_znode("/t", blob{""}, node_kind::ttl));
  rig.submit(session, set_data_op{"/a", blob{"2"}, 0});
  rig.submit(session, set_acl_op{"/a", {{permission_all, {"auth", ""}}}, 0}, ann);
  rig.submit(session, set_data_op{"/a", blob{"3"}, 0}, ann);
  rig.submit(session,
             multi_op{{open_znode("/t2", blob{""}, node_kind::ttl), check_op{"/a", 1},
                       set_data_op{"/a", blob{"4"}, 1}, delete_op{"/t"}}},
             ann);
  rig.submit(session, multi_op{{delete_op{"/c"}, check_op{"/old", 7}, delete_op{"/t2"}}});
  rig.submit(session, sync_op{"/a"});
  rig.submit(session, close_session_op{});
  rig.submit(session, close_session_op{});
  rig.core.claim({1, {0x1234}, 4000ms});
  rig.settle();
}

std::vector<int> error_numbers(const observer_rig& rig) {
  std::vector<int> numbers;
  for (const auto& outcome : rig.outcomes)
    for (const auto& answer : outcome.results)
      numbers.push_back(static_cast<int>(answer.error));
  return numbers;
}

TEST_CASE("observer: the conversation with a real leader", "[learner]") {
  const std::string version = GENERATE("3.8.0", "3.9.4");
  observer_rig rig{zk_learner::digest_login{"learner", "secret", "0a1b"}};
  rig.wait(0s);
  for (const char byte : recording(version + ".from_leader")) {
    rig.receive({&byte, 1});
    if (rig.core.current() == observed::serving && rig.submitted == 0)
      submit_recorded_requests(rig);
  }
  CHECK(rig.core.waiting_for().empty());
  CHECK(rig.sent == recording(version + ".to_leader"));
  CHECK(rig.core.counters().verified == 14);
  REQUIRE(error_numbers(rig) ==
          std::vector{0, 0, 0, 0, 0, 0, -103, 0, 0, 0, 0, 0, -103, -2, 0, 0, 0});
  CHECK(rig.outcomes[1].results[0].path == "/a/e-0000000000");
  const auto& served = rig.served.committed();
  CHECK(served.digest() == rig.copy.troupe_digest());
  CHECK(served.nodes().data(*served.find("/a")) == "4");
  CHECK(served.find("/a/e-0000000000") == nullptr);
  CHECK(served.find("/t2")->ttl_ms() == 600'000);
  CHECK(served.nodes().data(*served.find(config_path)).find("server.9=") != std::string::npos);
  CHECK_FALSE(rig.answers.at(0).alive);
  // ZooKeeper lists the members 1, 9 and 2 in this order.
  CHECK(rig.core.search().members().at(1).address == "127.0.0.1:2889");
}

TEST_CASE("observer: a leader must prove the SASL password", "[learner]") {
  observer_rig rig{zk_learner::digest_login{"learner", "other", "0a1b"}};
  rig.wait(0s);
  rig.receive(recording("3.8.0.from_leader"));
  CHECK_THAT(rig.core.waiting_for(), Catch::Contains("has not proven"));
}

/// An observer and a model leader on one connection.
struct observed_model {
  explicit observed_model(std::uint64_t seed = 1) : leader(seed) {}

  /// Moves up to `bytes` in each direction.
  void exchange(std::size_t bytes = std::string::npos) {
    if (std::exchange(dials, rig.dialed.size()) != rig.dialed.size()) leader.accept();
    const auto take = [bytes](std::string& from) {
      auto front = from.substr(0, bytes);
      from.erase(0, front.size());
      return front;
    };
    leader.receive(take(rig.sent));
    if (const auto chunk = take(leader.output); !chunk.empty()) rig.receive(chunk);
  }
  observed run_for(nanoseconds time) {
    for (; time > 0s; time -= 100ms) {
      rig.wait(100ms);
      for (int round = 0; round < 6; ++round)
        exchange();
    }
    return rig.core.current();
  }
  void cut() {
    rig.core.link_lost("cut");
    rig.settle();
    rig.sent.clear();
  }

  model_leader leader;
  observer_rig rig;
  std::size_t dials = 0;
};

std::vector<std::string> follow_under_faults(std::uint64_t seed) {
  observed_model pair{seed};
  auto& rig = pair.rig;
  auto& leader = pair.leader;
  prng random{~seed};
  const auto& served = rig.served.committed();
  leader.open_session(client_session);
  for (int step = 0; step < 600; ++step) {
    for (auto writes = random.below(3); writes > 0; --writes)
      leader.write_randomly();
    if (random.chance(1, 8)) leader.ping();
    if (random.chance(1, 8)) rig.submit(client_session, open_znode("/" + std::to_string(step / 9)));
    if (random.chance(1, 8)) rig.submit(client_session, script_op{});
    if (random.chance(1, 8)) rig.core.claim({1, client_session, 4000ms});
    if (random.chance(1, 40)) {
      pair.cut();
      if (random.chance(1, 2)) leader.elect_again();
      leader.has_log = !random.chance(1, 6);
      leader.truncates = random.chance(1, 10);
    }
    if (random.chance(1, 10)) rig.holds_thaw = !rig.holds_thaw;
    rig.wait(100ms);
    pair.exchange(random.chance(1, 2) ? random.below(300) : std::string::npos);
    if (rig.core.current() == observed::serving &&
        zk_data::zookeeper_digest(served.nodes(), zk_data::path_encoding::utf8) !=
            leader.digests.at(served.applied()))
      return {"the served tree is not ZooKeeper's at " + to_string(served.applied())};
  }
  rig.holds_thaw = leader.truncates = false;
  for (int second = 0; second < 400 && pair.run_for(1s) != observed::serving;)
    ++second;
  if (pair.run_for(1s) != observed::serving) return {"it waits for " + rig.core.waiting_for()};
  if (rig.core.counters().mismatches > 0) return {rig.core.counters().last_mismatch};
  if (!std::ranges::is_sorted(rig.outcomes, {}, &troupe::tree::effect::write_outcome::sequence))
    return {"the outcomes are not in the order of the requests"};
  if (served.applied() != leader.last() || served.digest() != rig.copy.troupe_digest() ||
      rig.copy.sessions() != leader.data().sessions())
    return {"the tree or its sessions end differently"};
  zk_data::node_walk walk{leader.nodes()};
  while (const auto* const node = walk.next()) {
    if (*served.acl_of(*served.find(walk.path())).list != leader.data().acls()[node->acl])
      return {"another ACL of " + std::string{walk.path()}};
  }
  return {};
}

TEST_CASE("observer: it serves only states that ZooKeeper has had", "[learner]") {
  for_each_seed(40, follow_under_faults);
}

TEST_CASE("observer: a wrong transaction never reaches the tree, and snapshots back off",
          "[learner]") {
  observed_model pair;
  REQUIRE(pair.run_for(1s) == observed::serving);
  for (const auto pause : {5s, 10s, 20s}) {
    const auto path = "/wrong" + std::to_string(pause.count());
    const auto snapshots = pair.leader.snapshots;
    pair.leader.corrupts_next = true;
    pair.leader.create({0x0100'0000'0000'0001}, 1, path, "");
    CHECK(pair.run_for(pause - 1s) == observed::backing_off);
    CHECK(pair.rig.served.committed().find(path) == nullptr);
    CHECK_THAT(pair.rig.core.waiting_for(), Catch::EndsWith(to_string(pair.leader.last())));
    CHECK_THAT(pair.rig.core.counters().last_mismatch,
               Catch::Contains(to_string(pair.leader.last()) + " (path " + path + ")"));
    CHECK(pair.run_for(2s) == observed::serving);
    CHECK(pair.leader.snapshots == snapshots + 1);
  }
  CHECK(pair.rig.core.counters().mismatches == 3);
}

TEST_CASE("observer: a tree that differs from the copy is replaced", "[learner]") {
  observed_model pair;
  pair.run_for(1s);
  pair.cut();
  pair.leader.elect_again();
  pair.leader.write_randomly();
  REQUIRE(pair.run_for(1s) == observed::serving);
  const bool differs = GENERATE(false, true);
  pair.rig.core.tree_digested(zxid::of(2, 1),
                              pair.rig.served.committed().digest() + (differs ? 1 : 0));
  CHECK(pair.rig.core.is_verified() != differs);
}

TEST_CASE("observer: it refuses ensembles and ids by name", "[learner]") {
  observed_model pair;
  pair.leader.is_busy = GENERATE(false, true);
  std::string reason;
  SECTION("no digests") {
    pair.leader.has_digests = false;
    reason = "sends no digests";
  }
  SECTION("3.4") {
    pair.leader.configuration.clear();
    reason = "older than 3.5";
  }
  SECTION("a configured id") {
    pair.leader.configuration = "server.383=[::1]:2888:3888|b:2888:3888:observer\nversion=0";
    reason = "that of server.383";
  }
  SECTION("another follower") {
    pair.leader.open_session({0x7f12'3456'0000'0001});
    reason = "the live session 0x7f12345600000001";
  }
  SECTION("an older ensemble") {
    pair.rig.core.start(1, zxid::of(9, 1));
    reason = "holds a copy up to zxid 0x900000001";
  }
  CHECK(pair.run_for(1s) == observed::refused);
  CHECK_THAT(pair.rig.core.obstacle(), Catch::Contains(reason));
  CHECK(pair.rig.served.committed().applied() == zxid{});
}

TEST_CASE("observer: only an established leader's transactions are delivered", "[learner]") {
  observed_model pair;
  pair.run_for(1s);
  pair.cut();
  const auto before = pair.leader.last();
  pair.leader.is_established = false;
  // The larger number exceeds max_buffer_bytes.
  for (int writes = GENERATE(3, 300); writes > 0; --writes)
    pair.leader.write_randomly();
  CHECK(pair.run_for(1s) == observed::catching_up);
  CHECK(pair.rig.served.committed().applied() == before);
  pair.leader.is_established = true;
  CHECK(pair.run_for(25s) == observed::serving);
  CHECK(pair.rig.served.committed().applied() == pair.leader.last());
  CHECK(pair.leader.snapshots == 1);
}

TEST_CASE("observer: sessions, and writes across a pause", "[learner]") {
  observed_model pair;
  auto& rig = pair.rig;
  pair.leader.open_session(client_session);
  REQUIRE(pair.run_for(1s) == observed::serving);
  rig.core.claim({1, client_session, session_claim::only_asks});
  pair.run_for(1s);
  CHECK(rig.answers.at(0).alive);
  CHECK(pair.leader.heartbeats.empty());
  rig.core.touch({client_session, {77}});
  pair.run_for(1s);
  CHECK(pair.leader.heartbeats == std::map<session_id, std::int32_t>{{client_session, 6000}});

  rig.submit(client_session, open_znode("/lost"));
  rig.wait(11s);
  CHECK(rig.core.current() != observed::serving);
  REQUIRE(pair.run_for(1s) == observed::serving);
  rig.submit(client_session, open_znode("/behind"));
  rig.core.claim({2, client_session, 30'000ms});
  pair.run_for(1s);
  CHECK(rig.answers.at(1) == claim_answer{2, true, 6000ms});
  rig.submit(client_session, open_znode("/resumed"));
  rig.submit(client_session, open_znode("/large", blob{std::string(5000, 'x')}));
  rig.submit(client_session, close_session_op{close_cause::administrator});
  rig.submit({}, open_znode("/sessionless"));
  rig.submit({}, to_operation({member_request::kind::update}));
  rig.submit({}, to_operation({member_request::kind::list}));
  pair.run_for(1s);
  REQUIRE(error_numbers(rig) == std::vector{-118, 0, -8, -6, -6, -6, 0});
  CHECK(rig.outcomes.back().results[0].path.ends_with("\n1 leader synced 0 zk:2888 0.0.0.0:2181"));
  CHECK(pair.leader.nodes().find("/behind") == nullptr);
}

TEST_CASE("observer: a silent link ends before the clients' sessions do", "[learner]") {
  observed_model pair;
  pair.leader.open_session(client_session);  // Its timeout is 6 s.
  REQUIRE(pair.run_for(1s) == observed::serving);
  const bool has_client = GENERATE(false, true);
  if (has_client) pair.rig.core.touch({client_session});
  REQUIRE(pair.run_for(5s) == observed::serving);
  pair.rig.wait(2100ms);
  CHECK((pair.rig.core.current() == observed::serving) != has_client);
}

TEST_CASE("observer: a short stall disconnects only the clients with short sessions", "[learner]") {
  observed_model pair;
  auto& rig = pair.rig;
  REQUIRE(pair.run_for(1s) == observed::serving);
  rig.submit(client_session, create_session_op{6000ms});
  rig.submit({client_session.value + 1}, create_session_op{30'000ms});
  pair.run_for(1s);
  rig.core.touch({client_session});
  rig.wait(1s);
  CHECK(rig.disconnects.empty());
  rig.wait(2s);
  CHECK(pair.run_for(1s) == observed::serving);
  CHECK(rig.disconnects == std::vector{client_session});
  CHECK(rig.dialed.size() == 1);

  // After a pause of this process, the gateways must not answer a session that may have expired.
  rig.core.touch({client_session});
  CHECK(rig.core.serves_until() == rig.now + 2s);
}

TEST_CASE("observer: it keeps trying the other members while the leader hangs", "[learner]") {
  observed_model pair;
  auto& rig = pair.rig;
  pair.leader.configuration = "server.1=zk:2888:3888\nserver.2=other:2:3\nversion=0";
  REQUIRE(pair.run_for(1s) == observed::serving);
  for (int step = 0; step < 105; ++step)
    rig.wait(100ms);
  for (int round = 0; round < 10; ++round) {
    REQUIRE(rig.dialed.back() == "other:2");
    rig.core.link_lost("refused", false);
    for (int step = 0; step < 25; ++step)
      rig.wait(100ms);
  }
  CHECK(pair.run_for(1s) == observed::serving);
}

TEST_CASE("observer: it looks for the leader among the members that it has learned", "[learner]") {
  observed_model pair;
  pair.leader.configuration = "server.1=0.0.0.0:2888:3888:participant\nserver.2=[::1]:2:3\n"
                              "server.3=c:2:3:observer;2181\nversion=0";
  pair.run_for(1s);
  for (int attempt = 0; attempt < 3; ++attempt) {
    pair.rig.core.link_lost("refused", false);
    pair.rig.wait(1s);
  }
  CHECK(pair.rig.dialed == std::vector<std::string>{"zk:2888", "zk:2888", "[::1]:2", "zk:2888"});
}

}  // namespace
}  // namespace troupe::test
