// What happens to the disks of members.
#include <algorithm>
#include <chrono>

#include "actors/storage/core/file_names.hpp"
#include "runtime/testing/safety/ensemble_faults.hpp"
#include "runtime/testing/safety/foreign_directory.hpp"

namespace troupe::test::inline safety {

using namespace std::chrono_literals;

void ensemble_faults::slow_disk() {
  auto& who = leader_or_somebody();
  who.slow = true;
  who.server->slow_workers(1ms * static_cast<std::int64_t>(20 + world_.random().below(400)));
  for_a_while(2500, [this, &who] { end_slowness(who); });
  watch_.lags_now(who.id);
}

void ensemble_faults::stalled_workers() {
  auto& who = leader_or_somebody();
  who.slow = true;
  who.server->slow_workers(5s);
  for_a_while(1500, [this, &who] { end_slowness(who); });
  watch_.lags_now(who.id);
}

void ensemble_faults::end_slowness(ensemble_member& who) {
  who.server->slow_workers(0ns);
  watch_.lags_now(who.id);
}

void ensemble_faults::disk_error(ensemble_member& who, const char* word) {
  who.excuse = word;
  for_a_while(2500, [this, &who] {
    // What was planned and has not come up is forgotten with the process.
    crash(who);
    start(who);
  });
}

void ensemble_faults::write_error() {
  auto& who = leader_or_somebody();
  if (!who.server->running() || who.excuse) return void(chosen_happened_ = false);
  who.server->disk().fail_write_after(world_.random().below(60));
  disk_error(who, "write");
}

void ensemble_faults::sync_error() {
  auto& who = leader_or_somebody();
  if (!who.server->running() || who.excuse) return void(chosen_happened_ = false);
  who.server->disk().fail_sync_after(world_.random().below(40));
  disk_error(who, "sync");
}

void ensemble_faults::full_disk() {
  if (!all_.full_disks) return void(chosen_happened_ = false);
  auto& who = leader_or_somebody();
  if (!who.server->running() || who.excuse) return void(chosen_happened_ = false);
  auto& disk = who.server->disk();
  const auto room = world_.random().below(60'000);
  if (room % 2 == 0) {
    disk.set_capacity(disk.used_bytes() + room);
  } else {
    disk.limit_writes(room);
  }
  who.excuse = "space";
  who.full = true;
  for_a_while(2500, [&who] {
    who.server->disk().set_capacity(~std::uint64_t{0});
    who.full = false;
    if (who.server->failure().empty()) who.excuse.reset();
  });
}

/// What one member has lost, all others must have.
bool ensemble_faults::all_are_whole() const {
  if (!all_.has_wal) return false;  // The files of another storage do not tell.
  return std::all_of(all_.members.begin(), all_.members.end(), [](const ensemble_member& one) {
    return !one.lost_directory && !one.damaged && !one.foreign && ensemble::is_member(one);
  });
}

void ensemble_faults::lost_directory() {
  auto& who = somebody();
  if (!all_are_whole()) return void(chosen_happened_ = false);
  crash(who);
  who.server->disk().wipe();
  who.lost_directory = true;
  start_later(who, 1500);
}

void ensemble_faults::damage(disk_damage how) {
  auto& who = somebody();
  if (!all_are_whole()) return void(chosen_happened_ = false);
  crash(who);
  who.damaged = damage_history(who.server->disk(), world_.random(), how);
  chosen_happened_ = who.damaged;
  start_later(who, 1500);
}

void ensemble_faults::flipped_bits() { damage(disk_damage::flipped_bits); }
void ensemble_faults::lost_write() { damage(disk_damage::lost_write); }
void ensemble_faults::misdirected_write() { damage(disk_damage::misdirected_write); }

void ensemble_faults::lost_log_end() {
  auto& member = leader_or_somebody();
  if (!all_are_whole()) return void(chosen_happened_ = false);
  crash(member);
  auto& disk = member.server->disk();
  // A member repairs only a history that it knows to be the ensemble's.
  member.damaged = disk.exists(storage::shared_file) && remove_log_end(disk, world_.random());
  chosen_happened_ = member.damaged;
  start_later(member, 1500);
}

/// An operator starts a member with the file of a single server, and corrects that a while later.
void ensemble_faults::started_alone() {
  auto& member = somebody();
  const bool is_shared = member.server->disk().exists(storage::shared_file);
  if (!all_are_whole() || !is_shared || member.excuse) return void(chosen_happened_ = false);
  crash(member);
  // The crash may have undone a claim that was not durable yet.
  if (!all_are_whole() || !member.server->disk().exists(storage::shared_file)) {
    chosen_happened_ = false;
    return start_later(member, 1500);
  }
  member.stop_noted = false;
  member.excuse = "leave_ensemble";
  member.server->start(member.single_plan);
  for_a_while(1500, [this, &member, starts = ++member.starts] {
    if (member.starts != starts) return;
    crash(member);
    start(member);
  });
}

/// An operator mounts the disk of another ensemble's member, and corrects that a while later.
void ensemble_faults::foreign_directory() {
  auto& member = leader_or_somebody();
  const bool protected_by_ids =
      std::all_of(all_.members.begin(), all_.members.end(),
                  [](const ensemble_member& one) { return has_ensemble_id(one.server->disk()); });
  if (!all_are_whole() || !protected_by_ids || member.excuse) return void(chosen_happened_ = false);
  crash(member);
  // The crash may have undone a claim that was not durable yet.
  if (!all_are_whole()) {
    chosen_happened_ = false;
    return start_later(member, 1500);
  }
  auto own = files_of(member.server->disk());
  replace_files(member.server->disk(), foreign_files(member.id));
  member.foreign = true;
  start(member);
  for_a_while(4000, [this, &member, own = std::move(own)] {
    crash(member);
    if (!is_foreign_and_untouched(member.server->disk()))
      facts_.violation(member.server->host() + " has changed the data of another ensemble");
    replace_files(member.server->disk(), own);
    member.foreign = false;
    start(member);
  });
}

}  // namespace troupe::test::inline safety
