/// Whole servers whose wall clocks are wrong: durations stay right, and dates follow a quorum.
#include <catch2/catch.hpp>

#include <chrono>
#include <cstdint>
#include <string>

#include <troupe/base/prng.hpp>
#include <troupe/testing/sim_ensemble.hpp>

namespace troupe::test::wall_clocks {
namespace {

using namespace std::chrono_literals;

constexpr milliseconds one_year = 24h * 365;

class clocked_ensemble {
public:
  clocked_ensemble(std::uint64_t seed, std::uint32_t members, const std::string& components = {})
      : all(seed, {.members = members,
                   .components = components,
                   .tree_options = "extended_types: true, reap_interval: 1s"}) {
    REQUIRE(all.start());
    REQUIRE(writer().create("/date") == error_code::ok);
  }

  [[nodiscard]] monotonic_time uptime() { return all.server(1).clock().now(); }
  sdk::clock& clock_of(std::uint32_t member) { return all.server(member).clock(); }
  void step(std::uint32_t member, milliseconds by) { all.server(member).clock().jump_wall(by); }
  void run_until(monotonic_time end) { all.run_for(end - uptime()); }

  void create_with_ttl(milliseconds ttl) {
    const acl open{{permission_all, {"world", "anyone"}}};
    const auto answer =
        writer().write(create_op{"/ttl", blob{""}, open, node_kind::ttl, false, ttl.count()});
    REQUIRE(answer.value().front().error == error_code::ok);
  }
  bool has_ttl_znode() { return writer().get("/ttl").has_value(); }

  /// Whether a write gets the time of this member's wall clock.
  bool has_date_of(std::uint32_t member) {
    const auto answer = writer().write(set_data_op{"/date", blob{""}, any_version});
    const wall_time written{answer.value().front().stat.mtime_ms};
    return std::chrono::abs(written - clock_of(member).wall()) < 1s;
  }

  void restart(std::uint32_t member) {
    all.crash(member);
    REQUIRE(all.start());
  }

  testing::sim_ensemble all;

private:
  testing::sim_client& writer() {
    auto& client = all.client(all.leader().value());
    REQUIRE(client.open());
    return client;
  }
};

}  // namespace

TEST_CASE("wall clocks: a wrong leader moves neither dates nor deadlines", "[clock]") {
  const auto size = GENERATE(as<milliseconds>{}, 60s, -one_year);
  clocked_ensemble ensemble{1, 3};
  const auto wrong = ensemble.all.leader().value();
  const auto right = wrong % 3 + 1;
  const auto created = ensemble.uptime();
  ensemble.create_with_ttl(80s);
  ensemble.step(wrong, size);
  ensemble.run_until(created + 65s);
  CHECK(ensemble.has_date_of(right));
  // Each member has restarted, so the time has passed through all of them.
  for (std::uint32_t member = 1; member <= 3; ++member)
    ensemble.restart(member);
  CHECK(ensemble.has_date_of(right));
  REQUIRE(ensemble.uptime() < created + 79s);
  ensemble.run_until(created + 79s);
  CHECK(ensemble.has_ttl_znode());
  ensemble.run_until(created + 83s);
  CHECK_FALSE(ensemble.has_ttl_znode());
}

TEST_CASE("wall clocks: dates follow a quorum after a minute, and deadlines stay", "[clock]") {
  const auto size = GENERATE(as<milliseconds>{}, one_year, -60s);
  clocked_ensemble ensemble{2, 3};
  const auto unchanged = ensemble.all.leader().value();
  const auto stepped = unchanged % 3 + 1;
  const auto created = ensemble.uptime();
  ensemble.create_with_ttl(75s);
  ensemble.step(stepped, size);
  ensemble.step(stepped % 3 + 1, size);
  ensemble.run_until(created + 58s);
  CHECK(ensemble.has_date_of(unchanged));
  ensemble.run_until(created + 64s);
  CHECK(ensemble.has_date_of(stepped));
  ensemble.restart(unchanged);
  CHECK(ensemble.has_date_of(stepped));
  ensemble.run_until(created + 74s);
  CHECK(ensemble.has_ttl_znode());
  ensemble.run_until(created + 78s);
  CHECK_FALSE(ensemble.has_ttl_znode());
}

TEST_CASE("wall clocks: after a restart of all servers, a wrong date is a step", "[clock]") {
  const auto size = GENERATE(as<milliseconds>{}, one_year, -1h);
  clocked_ensemble ensemble{3, 3};
  const auto created = ensemble.uptime();
  ensemble.create_with_ttl(15s);
  for (std::uint32_t member = 1; member <= 3; ++member) {
    ensemble.all.crash(member);
    ensemble.step(member, size);
  }
  REQUIRE(ensemble.all.start());
  const auto restarted = ensemble.uptime();
  CHECK(ensemble.has_date_of(1));
  ensemble.run_until(created + 14s);
  CHECK(ensemble.has_ttl_znode());
  ensemble.run_until(restarted + 18s);
  CHECK_FALSE(ensemble.has_ttl_znode());
}

TEST_CASE("wall clocks: after a restart of all servers, a fast leader ends no TTL", "[clock]") {
  const std::uint32_t fast = GENERATE(1, 2, 3);
  clocked_ensemble ensemble{4, 3};
  ensemble.create_with_ttl(1h);
  ensemble.all.run_for(1s);
  for (std::uint32_t member = 1; member <= 3; ++member)
    ensemble.all.crash(member);
  ensemble.step(fast, 2h);
  REQUIRE(ensemble.all.start());
  ensemble.all.run_for(3s);
  CHECK(ensemble.has_ttl_znode());
  CHECK(ensemble.has_date_of(fast % 3 + 1));
}

TEST_CASE("wall clocks: a leader whose link has lagged keeps dates and deadlines", "[clock]") {
  clocked_ensemble ensemble{5, 3, "  broadcast: { type: broadcast.zab, sync_limit: 4s }\n"};
  auto& all = ensemble.all;
  const auto first = all.leader().value();
  // Of two followers with the same history, the one with the higher id is elected.
  const std::uint32_t lagging = first == 3 ? 2 : 3;
  auto& network = all.world().network();
  network.congest(all.server(first).host(), all.server(lagging).host(), {1, 3s});
  all.run_for(20s);
  network.break_between(all.server(first).host(), all.server(lagging).host());
  all.crash(first);
  network.decongest(all.server(first).host(), all.server(lagging).host());
  REQUIRE(all.run_until([&] { return all.leader() == lagging; }));
  CHECK(ensemble.has_date_of(lagging));
  const auto created = ensemble.uptime();
  ensemble.create_with_ttl(8s);
  all.crash(lagging);
  all.restart(first);
  ensemble.run_until(created + 7900ms);
  CHECK(ensemble.has_ttl_znode());
  ensemble.run_until(created + 10s);
  CHECK_FALSE(ensemble.has_ttl_znode());
}

TEST_CASE("wall clocks: slow leaders in turn do not turn the ensemble's time back", "[clock]") {
  clocked_ensemble ensemble{6, 3, "  broadcast: { type: broadcast.zab, sync_limit: 4s }\n"};
  auto& all = ensemble.all;
  const auto delay_links_of = [&all](std::uint32_t member, nanoseconds one_way) {
    for (const auto other : {member % 3 + 1, (member + 1) % 3 + 1})
      all.world().network().delay(all.server(member).host(), all.server(other).host(), one_way);
  };
  for (int round = 0; round < 3; ++round) {
    const auto slow = all.leader().value();
    // This round trip is too short for an election.
    delay_links_of(slow, 900ms);
    all.run_for(10s);
    all.crash(slow);
    delay_links_of(slow, 0ms);
    REQUIRE(all.run_until([&] { return all.leader().value_or(slow) != slow; }));
    REQUIRE(all.start());
  }
  CHECK(ensemble.has_date_of(1));
}

TEST_CASE("wall clocks: random steps and restarts change no duration", "[clock]") {
  const std::uint64_t seed = GENERATE(11, 12, 13);
  CAPTURE(seed);
  prng random{seed};
  clocked_ensemble ensemble{seed, 3};
  const auto created = ensemble.uptime();
  ensemble.create_with_ttl(150s);
  for (const auto pause : {1s, 2s, 65s, 3s, 1s, 62s}) {
    for (std::uint32_t member = 1; member <= 3; ++member) {
      const auto size = milliseconds{1000} * (std::int64_t{1} << random.below(27));
      ensemble.step(member, random.chance(1, 2) ? size : -size);
    }
    ensemble.all.run_for(pause);
    ensemble.restart(ensemble.all.leader().value());
  }
  REQUIRE(ensemble.uptime() < created + 149s);
  ensemble.run_until(created + 149s);
  CHECK(ensemble.has_ttl_znode());
  ensemble.run_until(created + 153s);
  CHECK_FALSE(ensemble.has_ttl_znode());
}

}  // namespace troupe::test::wall_clocks
