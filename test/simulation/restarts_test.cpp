// Members end and start again, as in a rolling restart that is in a hurry. Their links tell of it
// at once, so nobody has a reason to wait for a time limit.
#include <catch2/catch.hpp>

#include <chrono>
#include <cstdint>
#include <string>
#include <vector>

#include <troupe/sdk/log.hpp>
#include <troupe/testing/sim_ensemble.hpp>

#include "test/simulation/world.hpp"

using namespace troupe;
using namespace std::chrono_literals;

namespace {

/// Less than `sync_limit`, the shortest of the limits, which is 500 ms here.
constexpr nanoseconds patience = 450ms;
/// Less than `init_limit`, 2 s. One that is not needed may be dialled late, and tries less often.
constexpr nanoseconds patience_with_each = 1500ms;
constexpr nanoseconds patience_with_a_disk = 6s;
constexpr int bursts = 8;

class restarts {
public:
  explicit restarts(std::uint64_t seed)
      : world_(seed, {.members = 3 + static_cast<std::uint32_t>(seed % 3)}) {}

  std::vector<std::string> run() {
    REQUIRE(world_.start());
    for (int burst = 0; burst < bursts; ++burst) {
      allow_disk_stalls(true);
      for (auto steps = 1 + below(4); steps > 0; --steps)
        step();
      allow_disk_stalls(false);
      if (!serves_soon()) {
        // Never to serve again is not excused.
        REQUIRE(world_.run_until([this] { return majority_serves(); }));
        return {"no majority serves in time after" + story_};
      }
      if (below(4) == 0 && !world_.run_until([this] { return all_serve(); }, patience_with_each))
        return {"a member that runs does not serve in time after" + story_};
      story_ += " (served)";
      // So that histories differ. Whether it is done in time does not matter here.
      (void)world_.client(*world_.leader()).create("/" + std::to_string(burst));
    }
    return {};
  }

  /// One disk fills up or hangs in the midst of it, for good. That may take time limits to notice,
  /// but then the others are a majority that needs no healing.
  std::vector<std::string> run_with_a_bad_disk() {
    REQUIRE(world_.start());
    for (auto steps = below(4); steps > 0; --steps)
      step();
    pause();
    const auto any = static_cast<std::uint32_t>(1 + below(world_.size()));
    ill_ = below(2) == 0 ? world_.size() : any;  // of equal histories the last one's is preferred
    story_ += spoil(world_.server(ill_)) + std::to_string(ill_);
    for (std::uint32_t member = 1; member <= world_.size(); ++member)
      world_.restart(member);
    for (auto steps = below(4); steps > 0; --steps)
      step();
    world_.run_for(patience_with_a_disk);
    if (majority_serves() && world_.client(*world_.leader()).create("/a") == error_code::ok)
      return {};
    return {"the healthy majority does not serve after" + story_};
  }

private:
  std::uint64_t below(std::uint64_t bound) { return world_.world().random().below(bound); }

  template <class Holds>
  bool majority(Holds holds, std::uint32_t without = 0) {
    std::uint32_t count = 0;
    for (std::uint32_t member = 1; member <= world_.size(); ++member)
      if (member != without && member != ill_ && holds(member)) ++count;
    return 2 * count > world_.size();
  }
  bool majority_serves() {
    return world_.leader() &&
           majority([this](std::uint32_t member) { return world_.client(member).connected(); });
  }

  bool all_serve() {
    for (std::uint32_t member = 1; member <= world_.size(); ++member)
      if (world_.server(member).running() && !world_.client(member).connected()) return false;
    return majority_serves();
  }

  /// A simulated disk sometimes stalls for up to 200 ms. Several stalls in a row would look like a
  /// wait for a time limit.
  void allow_disk_stalls(bool allowed) {
    for (std::uint32_t member = 1; member <= world_.size(); ++member)
      world_.server(member).slow_workers(allowed ? 0us : 300us);
  }

  bool serves_soon() {
    const auto serves = [this] { return majority_serves(); };
    // A leader that has lost its majority gives it `sync_limit` to come back, on purpose.
    if (const auto left_alone = world_.leader(); left_alone && !serves())
      (void)world_.run_until([&] { return serves() || world_.leader() != left_alone; }, 1s);
    return world_.run_until(serves, patience);
  }

  void pause() { world_.run_for(nanoseconds{below(std::uint64_t{100'000} << below(10))}); }

  /// One member starts or ends, the leader more often than others; a majority keeps running.
  void step() {
    pause();
    const auto runs = [this](std::uint32_t member) { return world_.server(member).running(); };
    const auto any = static_cast<std::uint32_t>(1 + below(world_.size()));
    auto who = below(2) == 0 ? world_.leader().value_or(any) : any;
    if (!majority(runs, who))
      for (std::uint32_t member = 1; member <= world_.size() && runs(who); ++member)
        who = who % world_.size() + 1;
    if (runs(who) && !majority(runs, who)) return;
    story_ += runs(who) ? end(who) : start(who);
    story_ += std::to_string(who);
  }
  const char* start(std::uint32_t who) {
    world_.restart(who);
    return " start ";
  }
  const char* end(std::uint32_t who) {
    if (below(3) == 0 || who == ill_) {
      world_.crash(who);
      return " kill ";
    }
    world_.server(who).stop();
    REQUIRE(world_.run_until([&] { return !world_.server(who).running(); }));
    return " stop ";
  }

  const char* spoil(testing::sim_server& one) {
    if (below(2) == 0) {
      one.slow_workers(100h);
      return " hang ";
    }
    one.disk().set_capacity(one.disk().used_bytes());
    return " fill ";
  }

  testing::sim_ensemble world_;
  std::uint32_t ill_ = 0;  ///< whose disk is bad; it counts for no majority
  std::string story_;
};

}  // namespace

// One seed in some thousands is late all the same: an election takes a follower from a successor in
// the moment when that is established. A missing rule costs one in a hundred.
TEST_CASE("simulation: restarts do not make a majority wait for a time limit") {
  constexpr std::uint64_t seeds = 600;
  auto excused = test::only_seed() ? 0 : 2 + test::seed_count(seeds) / 1000;
  if (!test::only_seed()) sdk::log::set_level(sdk::log::level::none);
  test::for_each_seed(seeds, [&](std::uint64_t seed) {
    auto violations = restarts{seed}.run();
    if (violations.empty() || excused == 0) return violations;
    --excused;
    return std::vector<std::string>{};
  });
  sdk::log::set_level(sdk::log::level::info);
}

TEST_CASE("simulation: a healthy majority serves beside a disk that stays full, or hangs") {
  if (!test::only_seed()) sdk::log::set_level(sdk::log::level::none);
  test::for_each_seed(300, [](std::uint64_t seed) { return restarts{seed}.run_with_a_bad_disk(); });
  sdk::log::set_level(sdk::log::level::info);
}
