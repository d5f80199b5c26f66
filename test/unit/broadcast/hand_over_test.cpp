// A leader stops and names its successor, and not everybody follows that one: some were not told,
// some cannot reach it yet. Neither those who follow nor those who elect are a quorum.
#include <catch2/catch.hpp>

#include <chrono>
#include <cstdint>
#include <vector>

#include <troupe/sdk/log.hpp>
#include <troupe/testing/sim_ensemble.hpp>

using namespace troupe;
using namespace std::chrono_literals;

namespace {

/// `sync_limit` is 500 ms here, and `init_limit` 2 s.
struct split_ensemble : testing::sim_ensemble {
  split_ensemble(std::uint64_t seed, std::uint32_t members)
      : sim_ensemble(seed, {.members = members}) {
    sdk::log::set_level(sdk::log::level::none);
    REQUIRE(start());
    leaving = *leader();
    for (std::uint32_t member = 1; member <= members; ++member)
      if (member != leaving) others.push_back(member);
  }
  ~split_ensemble() { sdk::log::set_level(sdk::log::level::info); }

  /// `member` starts again, and has no link to `other`.
  void restart_without(std::uint32_t member, std::uint32_t other) {
    crash(member);
    world().network().part(server(member).host(), server(other).host());
    restart(member);
    run_for(3s);
  }
  void stop_leader() {
    REQUIRE(leader() == leaving);
    server(leaving).stop();
    REQUIRE(run_until([this] { return leader() != leaving; }, 1s));
  }
  bool has_leader_within(nanoseconds limit) {
    return run_until([this] { return leader().has_value(); }, limit);
  }

  std::uint32_t leaving = 0;
  std::vector<std::uint32_t> others;  ///< the last one is named, if it follows
};

}  // namespace

TEST_CASE("a successor does not wait for a member that never heard of it") {
  split_ensemble it{GENERATE(range<std::uint64_t>(1, 6)), 3};
  it.restart_without(it.others[0], it.leaving);
  it.stop_leader();
  CHECK(it.has_leader_within(300ms));
}

TEST_CASE("a member does not wait for a successor that has begun an election instead") {
  split_ensemble it{GENERATE(range<std::uint64_t>(1, 6)), 5};
  const auto named = it.others[3];
  it.crash(it.others[0]);
  it.restart_without(named, it.others[1]);
  it.stop_leader();
  it.run_for(20ms);
  it.world().network().heal(it.server(named).host(), it.server(it.others[1]).host());
  CHECK(it.has_leader_within(1s));
}
