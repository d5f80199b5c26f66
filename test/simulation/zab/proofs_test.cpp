// The proof of a quorum in ZAB's core, over links whose delay grows.
#include <catch2/catch.hpp>

#include <array>
#include <iostream>
#include <tuple>

#include "test/simulation/world.hpp"
#include "test/simulation/zab/ensemble.hpp"

namespace troupe::test::zab {
namespace {

std::vector<std::string> run_with_proofs(std::uint64_t seed, ensemble_options options,
                                         ensemble_counts& counts) {
  options.proofs = true;
  ensemble all{seed, options};
  all.run(2000);
  all.heal();
  counts += all.counts();
  if (!all.violations().empty() && only_seed()) std::cout << all.trace();
  return all.violations();
}

}  // namespace

TEST_CASE("zab: every proof of a quorum ends within the sessions' extra time") {
  static constexpr std::array<ensemble_options, 7> shapes{{
      {.voters = 3},
      {.voters = 3, .observers = 1},
      {.voters = 5},
      {.voters = 5, .observers = 1, .quorums = quorum_kind::hierarchical},
      {.voters = 3, .quorums = quorum_kind::dominant},
      {.voters = 3, .observers = 2, .reconfigures = true},
      {.voters = 3, .syncs = true},
  }};
  ensemble_counts counts;
  for_each_seed(150, [&](std::uint64_t seed) {
    auto options = shapes.at(seed % shapes.size());
    options.leases = seed % 3 == 0;
    options.wipes_disks = seed % 2 == 0 && options.quorums != quorum_kind::dominant;
    return run_with_proofs(seed, options, counts);
  });
  std::cout << "leaders " << counts.established << ", proofs " << counts.proofs
            << ", ticks without a proof " << counts.lapses << ", overtaken messages "
            << counts.overtaken << '\n';
  if (only_seed()) return;
  CHECK(counts.proofs > 10 * counts.established);
  CHECK(counts.lapses > 0);
  CHECK(counts.overtaken > 0);
}

TEST_CASE("zab: every bug planted in the proof of a quorum is found") {
  constexpr auto later_leader = "outlasts the extra time of the leader of epoch";
  constexpr auto own_leader = "outlasts the extra time at its own leader";
  const auto [planted, finding] = GENERATE_COPY(table<bug, std::string>({
      {bug::proof_from_pong_arrival, later_leader},
      {bug::share_from_ping_arrival, own_leader},
      {bug::share_of_whole_proof, later_leader},
      {bug::proof_ignores_drift, later_leader},
      {bug::heartbeats_known_at_arrival, "lacks a heartbeat"},
      {bug::pong_overtakes_heartbeats, "lacks a heartbeat"},
      {bug::extra_time_from_ping, own_leader},
      {bug::restart_unannounced, "has forgotten heartbeats"},
  }));
  ensemble_counts counts;
  for (std::uint64_t seed = 1; seed <= 3000; ++seed) {
    const ensemble_options options{.observers = seed % 2, .planted = planted};
    for (const auto& violation : run_with_proofs(seed, options, counts)) {
      if (violation.find(finding) == std::string::npos) continue;
      std::cout << to_text(planted) << ": seed " << seed << ", " << violation << '\n';
      SUCCEED();
      return;
    }
  }
  FAIL(to_text(planted) << " was not found in 3000 courses");
}

}  // namespace troupe::test::zab
