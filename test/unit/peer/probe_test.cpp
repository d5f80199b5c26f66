// Handshakes that only compare histories.
#include <catch2/catch.hpp>

#include "test/unit/peer/connection_pair.hpp"

namespace troupe::test {
namespace {

/// Server 1 probes server 3. Their ensembles differ.
struct probe_pair {
  probe_pair() {
    prober.own.affiliation = {.ensemble = 0xa};
    target.own.affiliation = {.ensemble = 0xb, .origin = {.supersedes = 0xa}};
    prober.own.knows_history = target.own.knows_history = true;
    prober.own.secret = target.own.secret = "secret";
  }

  void run() {
    auto first = prober.hello('d');
    first.to = target.own.self;
    first.probe = true;
    first.fault = fault;
    prober.made = std::make_unique<peer::connection>(7, prober.own, prober.rules, prober.limits,
                                                     peer::side::dialed, first, prober.now);
    target.accept();
    if (certified) target->restrict_to(*certified);
    talk(prober, target);
    REQUIRE((prober.has_ended() && target.has_ended()));
    CHECK_FALSE((prober->was_up() || target->was_up()));
  }

  link_end prober{1}, target{3};
  std::string fault;
  std::optional<std::set<server_id>> certified;
};

}  // namespace

TEST_CASE("peer probes: both ends learn the other's proven history", "[peer_probe]") {
  probe_pair pair;
  pair.target.own.members = {server_id{3}};
  pair.run();
  CHECK(pair.prober->finding() == evidence::member{server_id{3}, evidence::contact::answered,
                                                   pair.target.own.affiliation.history(), true});
  CHECK(pair.target->finding() == evidence::member{server_id{1}, evidence::contact::answered,
                                                   pair.prober.own.affiliation.history(), true});
}

TEST_CASE("peer probes: the history of a program that gets no link still counts", "[peer_probe]") {
  probe_pair pair;
  pair.target.level = feature_level::v0_7;
  pair.run();
  CHECK(pair.prober->finding().history == pair.target.own.affiliation.history());
}

TEST_CASE("peer probes: another secret proves nothing", "[peer_probe]") {
  probe_pair pair;
  pair.target.own.secret = "other";
  pair.run();
  const auto& found = pair.prober->finding();
  CHECK_FALSE(found.authenticated);
  REQUIRE(found.history);
  CHECK(found.history->ensemble == 0xb);
  CHECK(found.history->origin == history_origin{});
  CHECK_FALSE(pair.target->finding().history);
}

TEST_CASE("peer probes: a server that reads its history says so", "[peer_probe]") {
  probe_pair pair;
  pair.target.own.knows_history = false;
  pair.run();
  CHECK(pair.prober->finding().contact == evidence::contact::loading);
}

TEST_CASE("peer probes: only a member that could have a link passes a fault", "[peer_probe]") {
  probe_pair pair;
  pair.target.own.affiliation = pair.prober.own.affiliation;
  pair.fault = std::string(7000, 'f');
  bool passes = false;
  SECTION("a member") { passes = true; }
  SECTION("with its certificate") {
    pair.certified = {server_id{1}};
    passes = true;
  }
  SECTION("another member's certificate") { pair.certified = {server_id{2}}; }
  SECTION("another secret") { pair.prober.own.secret = "other"; }
  SECTION("no secret") { pair.prober.own.secret.clear(); }
  SECTION("a former member") { pair.target.own.members = {server_id{3}}; }
  SECTION("another ensemble") { pair.target.own.affiliation = {.ensemble = 0xb}; }
  pair.run();
  CHECK(pair.target->has_passed_fault() == passes);
  CHECK(pair.prober->has_passed_fault() == passes);
  CHECK(pair.target->other().fault == pair.fault);
}

}  // namespace troupe::test
