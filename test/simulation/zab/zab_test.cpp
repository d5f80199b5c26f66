// ZAB's core against crashes, cut links, lost directories and bad elections.
#include <catch2/catch.hpp>

#include <array>
#include <iostream>

#include "test/simulation/world.hpp"
#include "test/simulation/zab/ensemble.hpp"

namespace troupe::test::zab {
namespace {

std::vector<std::string> one_course(std::uint64_t seed, ensemble_options options,
                                    ensemble_counts& counts, std::size_t steps = 3000) {
  ensemble all{seed, options};
  all.run(steps);
  all.heal();
  counts += all.counts();
  auto found = all.violations();
  if (!found.empty() && only_seed()) std::cout << all.trace();
  return found;
}

void report(const ensemble_counts& c) {
  std::cout << "steps " << c.steps << ", elections " << c.elections << ", established "
            << c.established << ", committed " << c.committed << ", crashes " << c.crashes
            << ", links stalled " << c.stalls << ", links cut " << c.cuts << ", truncations "
            << c.truncations << ", ranges " << c.ranges << ", directories lost " << c.wipes
            << ", snapshots " << c.snapshots << ", installed " << c.installed << ", refusals "
            << c.refusals << ", handed over " << c.handed_over << ", transactions changed "
            << c.flips << ", differences noticed " << c.differences << ", distrusted "
            << c.distrusted << ", answered by lease " << c.leased << ", logged again "
            << c.logged_again << ", reconfigurations " << c.reconfigurations << '\n';
}

}  // namespace

TEST_CASE("zab: three voters agree, whatever happens to them") {
  ensemble_counts counts;
  for_each_seed(150, [&](std::uint64_t seed) {
    ensemble_options options{3, 0, bug::none, seed % 2 == 0};
    return one_course(seed, options, counts);
  });
  report(counts);
  CHECK(counts.established > 0);
  CHECK(counts.committed > 0);
  CHECK(counts.truncations > 0);
  CHECK(counts.ranges > 0);
  CHECK(counts.installed > 0);
  CHECK(counts.handed_over > 0);
  CHECK(counts.distrusted > 0);
  CHECK(counts.refusals > 0);
}

TEST_CASE("zab: a single server grows into an ensemble, and nothing of its history is lost") {
  ensemble_counts counts;
  for_each_seed(60, [&](std::uint64_t seed) {
    ensemble_options options;
    options.grows = true;
    options.wipes_disks = seed % 2 == 0;
    return one_course(seed, options, counts);
  });
  report(counts);
  CHECK(counts.established > 0);
}

TEST_CASE("zab: two of three voters finish a founding that a crash has interrupted") {
  ensemble_counts counts;
  for_each_seed(60, [&](std::uint64_t seed) {
    ensemble all{seed, {.wipes_disks = true, .grows = true}};
    all.found_with_two(seed * 7 % 150);
    all.run(500);
    all.heal();
    counts += all.counts();
    return all.violations();
  });
  CHECK(counts.resumed_foundings > 0);
}

TEST_CASE("zab: a single server founds five voters, also if the founding is interrupted") {
  ensemble_counts counts;
  for_each_seed(60, [&](std::uint64_t seed) {
    ensemble_options options;
    options.grows = true;
    options.voters = 5;
    options.chosen = seed % 2 == 0 ? 0 : 1 + seed / 2 % 5;
    options.wipes_disks = options.chosen == 0;
    return one_course(seed, options, counts, 50 + seed * 37 % 1000);
  });
  report(counts);
  CHECK(counts.established > 0);
}

TEST_CASE("zab: a history that changes unnoticed is noticed, and repaired by the others") {
  ensemble_counts counts;
  for_each_seed(60, [&](std::uint64_t seed) {
    ensemble_options options;
    options.flips = true;
    return one_course(seed, options, counts);
  });
  report(counts);
  CHECK(counts.flips > 0);
  CHECK(counts.differences > 0);
}

TEST_CASE("zab: what a leader answers by its lease is not older than what anybody has committed") {
  ensemble_counts counts;
  for_each_seed(150, [&](std::uint64_t seed) {
    ensemble_options options;
    options.leases = true;
    options.voters = seed % 4 == 0 ? 5 : 3;
    options.observers = seed % 3 == 0 ? 1 : 0;
    options.wipes_disks = seed % 2 == 0;
    return one_course(seed, options, counts);
  });
  report(counts);
  CHECK(counts.leased * 10 > counts.refusals);
  CHECK(counts.handed_over > 0);
}

TEST_CASE("zab: five voters and an observer agree, and a lost directory loses nothing") {
  ensemble_counts counts;
  for_each_seed(60, [&](std::uint64_t seed) {
    return one_course(seed, {5, 1, bug::none, true}, counts);
  });
  report(counts);
  CHECK(counts.wipes > 0);
}

TEST_CASE("zab: votes that count twice, and quorums of groups, lose nothing either") {
  bool has_wiped = false;  // Few seeds lose a directory beside weighted votes.
  for (const auto kind : {quorum_kind::weighted, quorum_kind::hierarchical}) {
    CAPTURE(kind);
    ensemble_counts counts;
    for_each_seed(60, [&](std::uint64_t seed) {
      ensemble_options options;
      options.quorums = kind;
      options.voters = kind == quorum_kind::weighted ? 4 : 5;
      options.observers = seed % 3 == 0 ? 1 : 0;
      options.wipes_disks = seed % 2 == 0;
      return one_course(seed, options, counts);
    });
    report(counts);
    CHECK(counts.committed > 0);
    CHECK(counts.handed_over > 0);
    has_wiped = has_wiped || counts.wipes > 0;
  }
  CHECK(has_wiped);
}

TEST_CASE("zab: who has no space for its log counts again when it has logged what it missed") {
  ensemble_counts counts;
  for_each_seed(60, [&](std::uint64_t seed) {
    ensemble_options options;
    options.fills_disks = true;
    options.observers = seed % 3 == 0 ? 1 : 0;
    options.wipes_disks = seed % 2 == 0;
    return one_course(seed, options, counts);
  });
  report(counts);
  CHECK(counts.committed > 0);
  CHECK(counts.logged_again > 0);
}

TEST_CASE("zab: the only one that is ever elected gets what it lacks, and leads again") {
  ensemble_counts counts;
  for_each_seed(60, [&](std::uint64_t seed) {
    ensemble_options options;
    options.chosen = 2;
    options.voters = seed % 4 == 0 ? 5 : 3;
    options.wipes_disks = seed % 2 == 0;
    return one_course(seed, options, counts);
  });
  report(counts);
  CHECK(counts.committed > 0);
  CHECK(counts.wipes > 0);
}

TEST_CASE("zab: the members change under all faults, and nothing is lost") {
  ensemble_counts counts;
  for_each_seed(150, [&](std::uint64_t seed) {
    ensemble_options options{3, 3, bug::none, seed % 2 == 0};
    options.reconfigures = true;
    options.leases = seed % 3 == 0;
    options.fills_disks = seed % 5 == 0;
    return one_course(seed, options, counts, 6000);
  });
  report(counts);
  CHECK(counts.reconfigurations * 2 > counts.established);
  CHECK(counts.truncations > 0);
}

TEST_CASE("zab: a sync sees every earlier commit, also at a deposed leader") {
  static constexpr std::array<ensemble_options, 8> shapes{{
      {.voters = 3},
      {.voters = 3, .observers = 2},
      {.voters = 5},
      {.voters = 4, .observers = 1, .quorums = quorum_kind::weighted},
      {.voters = 3, .quorums = quorum_kind::dominant},
      {.voters = 5, .quorums = quorum_kind::hierarchical},
      {.voters = 3, .observers = 2, .reconfigures = true},
      {.voters = 3, .observers = 3, .reconfigures = true},
  }};
  ensemble_counts counts;
  for_each_seed(160, [&](std::uint64_t seed) {
    auto options = shapes.at(seed % shapes.size());
    options.syncs = true;
    options.leases = seed % 5 == 0;
    options.wipes_disks = seed % 3 == 0 && options.quorums != quorum_kind::dominant;
    return one_course(seed, options, counts);
  });
  std::cout << "syncs " << counts.syncs << ", without a ping " << counts.unpinged_syncs
            << ", of observers " << counts.observer_syncs << ", under a joint quorum "
            << counts.joint_syncs << ", at a deposed leader " << counts.deposed_syncs
            << ", answered after a later leader's commit " << counts.overtaken_syncs << '\n';
  if (only_seed()) return;
  CHECK(counts.unpinged_syncs > 0);
  CHECK(counts.observer_syncs > 0);
  CHECK(counts.joint_syncs > 0);
  CHECK(counts.deposed_syncs > 0);
  CHECK(counts.overtaken_syncs > 0);
}

TEST_CASE("zab: every bug planted in the confirmation of syncs is found") {
  auto options = GENERATE(
      ensemble_options{.observers = 2, .planted = bug::sync_counts_observer},
      ensemble_options{.planted = bug::sync_ignores_weights, .quorums = quorum_kind::dominant},
      ensemble_options{.voters = 5, .planted = bug::sync_needs_two_voters},
      ensemble_options{
          .observers = 2, .planted = bug::sync_uses_first_voters, .reconfigures = true},
      ensemble_options{
          .observers = 2, .planted = bug::sync_needs_only_old_quorum, .reconfigures = true},
      ensemble_options{.planted = bug::sync_answers_ping},
      ensemble_options{.planted = bug::sync_confirms_earlier});
  options.syncs = true;
  // A sync waits for the commit of a pending reconfiguration, so this bug makes no answer stale.
  // All others must.
  options.checks_confirmations = options.planted == bug::sync_needs_only_old_quorum;
  const auto* const finding =
      options.checks_confirmations ? "no quorum has confirmed" : "committed before the question";
  // Earlier seeds miss these two bugs.
  const std::uint64_t first_seed = options.planted == bug::sync_uses_first_voters ? 390
                                   : options.planted == bug::sync_ignores_weights ? 115
                                                                                  : 1;
  ensemble_counts counts;
  for (auto seed = first_seed; seed <= 3000; ++seed) {
    const auto found = one_course(seed, options, counts);
    if (found.empty()) continue;
    std::cout << to_text(options.planted) << ": seed " << seed << ", " << found.front() << '\n';
    CHECK_THAT(found.front(), Catch::Contains(finding));
    return;
  }
  FAIL(to_text(options.planted) << " was not found in 3000 courses");
}

TEST_CASE("zab: every planted bug is found") {
  const auto planted = GENERATE(
      bug::acknowledges_before_sync, bug::forgets_current_epoch, bug::forgets_accepted_epoch,
      bug::half_is_a_quorum, bug::empty_member_votes, bug::cut_is_not_done,
      bug::applies_uncommitted, bug::acknowledges_cut_before_sync, bug::late_messages_pass,
      bug::commit_ignores_epoch, bug::observer_counts, bug::link_swallows, bug::gap_acknowledged,
      bug::skipped_for_ever, bug::lease_from_receipt, bug::restarted_votes_at_once,
      bug::bound_member_helps, bug::clocks_run_away, bug::nobody_vouches,
      bug::change_needs_only_old_quorum, bug::change_needs_only_new_quorum,
      bug::members_lost_at_start);
  // Of three, the new leader itself is bound, too.
  const auto voters = planted == bug::half_is_a_quorum     ? 4u
                      : planted == bug::bound_member_helps ? 5u
                                                           : 3u;
  ensemble_options options{voters, planted == bug::observer_counts ? 2u : 0u, planted,
                           planted == bug::empty_member_votes || planted == bug::nobody_vouches};
  options.reconfigures = planted >= bug::change_needs_only_old_quorum;
  if (options.reconfigures) options.observers = 3;
  options.leases = planted >= bug::lease_from_receipt && !options.reconfigures;
  options.fills_disks = planted == bug::gap_acknowledged || planted == bug::skipped_for_ever;
  ensemble_counts counts;
  for (std::uint64_t seed = 1; seed <= 3000; ++seed) {
    const auto found = one_course(seed, options, counts);
    if (found.empty()) continue;
    std::cout << to_text(planted) << ": seed " << seed << ", " << found.front() << '\n';
    SUCCEED();
    return;
  }
  FAIL(to_text(planted) << " was not found in 3000 courses");
}

}  // namespace troupe::test::zab
