#include "test/simulation/accidents/scenarios.hpp"

#include <algorithm>
#include <array>
#include <chrono>
#include <map>

#include <troupe/testing/sim_network.hpp>

#include "actors/storage/core/file_names.hpp"
#include "runtime/testing/safety/foreign_directory.hpp"
#include "test/simulation/accidents/operator.hpp"
#include "test/simulation/accidents/zookeeper_files.hpp"

namespace troupe::test::accidents {

using namespace std::chrono_literals;

namespace {

machines first_of(const machines& group, std::size_t count) {
  return {group.begin(), group.begin() + static_cast<std::ptrdiff_t>(count)};
}

machines after_first(const machines& group, std::size_t count) {
  return {group.begin() + static_cast<std::ptrdiff_t>(count), group.end()};
}

std::size_t quorum_size(const site& place) { return place.members().size() / 2 + 1; }

void start_ensemble(site& place) {
  start_each(place, place.shuffled_members());
  place.settle(place.members());
}

void empty_each(const machines& group) {
  for (auto* host : group)
    host->empty();
}

// ---------------------------------------------------------------- restores

/// One member of a running ensemble is restored, and healthy members are emptied beside it.
void restore_one_member(site& place) {
  start_ensemble(place);
  const auto saved = place.save_backup();
  const auto order = place.shuffled_members();
  auto& witness = *order.back();  // Keeps running, and has every write.
  const auto spoilt = first_of(order, 1 + place.random().below(order.size() - 1));
  empty_each(spoilt);
  auto& restored = *spoilt[place.random().below(spoilt.size())];
  restore(place, restored, saved);
  start_each(place, spoilt);
  restart_some(place, spoilt);
  expect_alarm(place, restored, "was restored");
  expect_alarm(place, witness, "was restored");
  follow_advice(place);
  if (order.size() - spoilt.size() >= quorum_size(place)) return;
  stop_cleanly(place, witness);
  empty_each(first_of(order, order.size() - 1));
  run_alone_once(place, witness, "leave_ensemble: true");
  start_each(place, place.shuffled_members());
}

/// The ensemble goes back to a backup: on one member as the manual says, or on several, some of
/// which get an older backup.
void restore_ensemble(site& place) {
  start_ensemble(place);
  const auto older = place.save_backup(), newer = place.save_backup();
  const auto order = place.shuffled_members();
  empty_each(order);
  place.reset_ledger(newer.writes);
  restore(place, *order.front(), newer);
  const auto others = after_first(order, 1);
  for (auto* host : others) {
    if (place.random().chance(1, 2))
      restore(place, *host, place.random().chance(1, 2) ? older : newer);
  }
  start_and_wait(place, *order.front());
  start_each(place, others);
  follow_advice(place);
}

/// The backup lands one directory above or below the data directory.
void restore_beside_data_dir(site& place) {
  start_ensemble(place);
  const auto saved = place.save_backup();
  const auto order = place.shuffled_members();
  empty_each(order);
  place.reset_ledger(saved.writes);
  auto& host = *order.front();
  testing::sim_disk elsewhere{place.random()()};
  if (const auto error = host.restore(elsewhere, saved.file); !error.empty())
    throw violation{error};
  const auto files = files_of(elsewhere);
  const std::string prefix = place.random().chance(1, 2) ? "../" : "restored/";
  for (const auto& [path, content] : files)
    host.server().disk().put(prefix + path, content);
  start_each(place, after_first(order, 1));
  expect_refusal(place, host, "would start empty beside it");
  host.cut_power();
  replace_files(host.server().disk(), files);
  host.start();
}

// ---------------------------------------------------------------- recovery

/// One survivor founds a new ensemble with new machines, and then the lost majority boots.
void lost_majority_returns(site& place) {
  start_ensemble(place);
  const auto order = place.shuffled_members();
  auto& survivor = *order.front();
  const auto lost = after_first(order, 1);
  const auto old_id = survivor.status("ensemble_id");
  for (auto* host : lost)
    host->cut_power();
  stop_cleanly(place, survivor);
  const bool supersedes = place.random().chance(2, 3);
  run_alone_once(place, survivor,
                 supersedes ? "supersede: '" + old_id + "'" : "leave_ensemble: true");
  place.replace_machines(lost);
  start_ensemble(place);
  start_each(place, lost);
  if (supersedes && place.has_secret()) {
    for (auto* host : lost) {
      place.run_until([&] { return !host->server().running(); }, host->host() + " to stop");
      host->cut_power();
      expect_refusal(place, *host, "another one has superseded");
    }
    return;
  }
  for (auto* host : order)
    expect_alarm(place, *host, "was recovered");
}

// ---------------------------------------------------------------- migrations

using zookeeper_history = std::vector<zookeeper_write>;

/// ZooKeeper's ensemble runs for another epoch, and clients expect exactly its writes from now on.
void run_zookeeper(site& place, zookeeper_history& writes) {
  const std::uint64_t epoch = writes.empty() ? 1 : writes.back().at.epoch() + 1;
  const auto count = 2 + place.random().below(5);
  for (std::uint64_t counter = 1; counter <= count; ++counter)
    writes.push_back({zxid{epoch << 32U | counter}, "z" + std::to_string(writes.size())});
  write_set names;
  for (const auto& write : writes)
    names.insert(write.name);
  place.reset_ledger(names);
}

void give_zookeeper_files(site& place, machine& host, const zookeeper_history& writes) {
  write_zookeeper_files(place.scratch() / host.host(), host.id(), writes);
  host.migrate_from(place.scratch() / host.host());
}

void remove_zookeeper_files(site& place, machine& host) {
  std::filesystem::remove_all(place.scratch() / host.host() / "version-2");
}

/// The first start of each machine in `group`, which a power cut may interrupt.
void migrate(site& place, const machines& group) {
  for (auto* host : group) {
    create_directory(place, *host, [host] {
      host->start();
      return host->refusal();
    });
  }
  start_each(place, group);
}

/// A migration, in which a minority lags; later the disks of Troupe's directories are missing.
void lose_disks_after_migration(site& place) {
  zookeeper_history writes;
  run_zookeeper(place, writes);
  const auto order = place.shuffled_members();
  const auto lagging = place.random().below(quorum_size(place));
  for (std::size_t i = 0; i < order.size(); ++i)
    give_zookeeper_files(place, *order[i], {writes.begin(), writes.end() - (i < lagging ? 1 : 0)});
  migrate(place, place.shuffled_members());
  place.settle(order);
  std::map<machine*, disk_files> disks;
  for (auto* host : order) {
    host->cut_power();
    disks[host] = files_of(host->server().disk());
    host->empty();
  }
  for (auto* host : order) {
    expect_refusal(place, *host, "was imported before");
    remove_zookeeper_files(place, *host);
  }
  start_each(place, order);
  restart_some(place, order);
  for (auto* host : order)
    expect_alarm(place, *host, "would serve an empty tree");
  for (auto* host : first_of(place.shuffled_members(), quorum_size(place))) {
    host->cut_power();
    replace_files(host->server().disk(), disks[host]);
    start_each(place, {host});
  }
}

/// A migration is abandoned, and ZooKeeper runs again without one member. That member still has
/// its directory from the first migration when the second begins.
void migrate_twice(site& place) {
  zookeeper_history writes;
  run_zookeeper(place, writes);
  const auto order = place.shuffled_members();
  auto &leftover = *order[0], &witness = *order[1];
  for (auto* host : order)
    give_zookeeper_files(place, *host, writes);
  const auto migrated = place.random().chance(1, 2) ? order : first_of(order, quorum_size(place));
  migrate(place, migrated);
  for (int round = 0; round < 2; ++round) {  // The leftover gets a higher epoch than ZooKeeper's.
    start_each(place, migrated);
    place.settle(migrated);
    for (auto* host : migrated)
      host->cut_power();
  }
  run_zookeeper(place, writes);
  const auto others = after_first(order, 1);
  for (auto* host : others)
    give_zookeeper_files(place, *host, writes);
  expect_refusal(place, witness, "ZooKeeper has probably run since");
  empty_each(others);
  start_and_wait(place, witness);
  start_each(place, place.shuffled_members());
  expect_alarm(place, leftover, "is left over");
  follow_advice(place, [&](machine& host) { remove_zookeeper_files(place, host); });
}

// ---------------------------------------------------------------- foundings

/// Loses the answer of each follower that claims the founder's epoch. Returns whether all did.
bool lose_claims(site& place, const machine& founder, const machines& followers) {
  auto& world = place.world();
  auto unclaimed = followers;
  const auto has_claimed = [](machine* host) {
    return host->server().disk().exists(storage::shared_file);
  };
  while (!unclaimed.empty()) {
    if (!world.run_until([&] { return std::ranges::any_of(unclaimed, has_claimed); }, 5s))
      return false;
    for (auto* host : unclaimed)
      if (has_claimed(host)) world.network().cut(host->host(), founder.host());
    std::erase_if(unclaimed, has_claimed);
  }
  world.run_for(100ms);  // The claims become durable.
  return true;
}

/// Returns whether the members that run acknowledge a write within a few seconds.
bool acknowledges_write(site& place) {
  const auto before = place.acknowledged();
  for (const auto end = place.world().now() + 5s; place.world().now() < end; place.run_for(1ms))
    if (place.acknowledged() > before) return true;
  return false;
}

}  // namespace

void cut_off_founder(site& place) {
  const auto order = place.shuffled_members();
  auto& founder = *order.front();
  const auto others = after_first(order, 1);
  auto& network = place.world().network();
  run_alone_once(place, founder, "leave_ensemble: true");
  for (auto* host : others)
    start_and_wait(place, *host);
  founder.start();
  if (lose_claims(place, founder, others)) {
    // After a restart they elect at once, while the founder's attempt still lasts.
    for (auto* host : others) {
      network.part(host->host(), founder.host());
      host->cut_power();
      host->start();
    }
    if (acknowledges_write(place)) {
      for (auto* host : others)
        host->cut_power();
      for (auto* host : first_of(others, quorum_size(place) - 1)) {
        host->empty();
        network.heal(host->host(), founder.host());
        host->start();
      }
      place.run_for(5s);
    }
  }
  for (auto* host : others)
    network.heal(host->host(), founder.host());
  start_each(place, others);
}

std::span<const scenario> scenarios() {
  static constexpr auto all = std::to_array<scenario>({
      {"restore_one_member", restore_one_member},
      {"restore_ensemble", restore_ensemble},
      {"restore_beside_data_dir", restore_beside_data_dir},
      {"lost_majority_returns", lost_majority_returns},
      {"lose_disks_after_migration", lose_disks_after_migration},
      {"migrate_twice", migrate_twice},
  });
  return all;
}

}  // namespace troupe::test::accidents
