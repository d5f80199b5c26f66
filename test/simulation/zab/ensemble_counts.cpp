#include "test/simulation/zab/ensemble.hpp"

namespace troupe::test::zab {

ensemble_counts& ensemble_counts::operator+=(const ensemble_counts& other) {
  steps += other.steps;
  crashes += other.crashes;
  cuts += other.cuts;
  elections += other.elections;
  established += other.established;
  committed += other.committed;
  truncations += other.truncations;
  wipes += other.wipes;
  ranges += other.ranges;
  snapshots += other.snapshots;
  installed += other.installed;
  refusals += other.refusals;
  handed_over += other.handed_over;
  differences += other.differences;
  flips += other.flips;
  stalls += other.stalls;
  distrusted += other.distrusted;
  leased += other.leased;
  logged_again += other.logged_again;
  reconfigurations += other.reconfigurations;
  resumed_foundings += other.resumed_foundings;
  syncs += other.syncs;
  unpinged_syncs += other.unpinged_syncs;
  observer_syncs += other.observer_syncs;
  joint_syncs += other.joint_syncs;
  deposed_syncs += other.deposed_syncs;
  overtaken_syncs += other.overtaken_syncs;
  proofs += other.proofs;
  lapses += other.lapses;
  overtaken += other.overtaken;
  return *this;
}

}  // namespace troupe::test::zab
