#include "runtime/testing/safety/disk_damage.hpp"

#include <algorithm>
#include <map>
#include <string>
#include <vector>

#include "actors/storage/core/file_names.hpp"
#include "actors/storage/files/clean_mark.hpp"
#include "actors/storage/files/segment_reader.hpp"
#include "actors/storage/files/server_files.hpp"

namespace troupe::test::inline safety {
namespace {

constexpr std::size_t sector = 512;

/// How much of each segment is known to have been durable.
std::map<std::uint64_t, std::uint64_t> certain_log(testing::sim_disk& disk) {
  std::map<std::uint64_t, std::uint64_t> known;
  const auto note = [&](storage::position until) {
    auto& end = known[until.segment];
    end = std::max(end, until.offset);
  };
  const auto identity = storage::read_identity(disk);
  const auto names = disk.list(storage::log_directory);
  if (!identity || !*identity || !names) return known;
  for (const auto& name : *names) {
    const auto number = storage::number_in(name, ".log");
    if (!number) continue;
    auto reader = storage::segment_reader::open(disk, (*identity)->instance, *number);
    if (!reader) continue;
    if (const auto found = reader->header(); found && found->header)
      note(found->header->previous_end);
    if (const auto synced = reader->synced_through_after(0); synced && *synced) note(**synced);
  }
  if (const auto clean = storage::read_clean_mark(disk); clean && *clean) note((*clean)->end);
  return known;
}

struct victim {
  std::string path;
  std::size_t size = 0;  ///< so much of its beginning may be damaged
};

std::vector<victim> victims(testing::sim_disk& disk) {
  std::vector<victim> all;
  for (const auto& [segment, end] : certain_log(disk)) {
    const auto path = storage::segment_path(segment);
    if (end > 0 && disk.exists(path)) all.push_back({path, end});
  }
  const auto names = disk.list(storage::snapshot_directory);
  if (!names) return all;
  for (const auto& name : *names) {
    if (name.ends_with(".tmp")) continue;
    const auto path = std::string{storage::snapshot_directory} + "/" + name;
    all.push_back({path, disk.content(path).size()});
  }
  return all;
}

}  // namespace

bool damage_history(testing::sim_disk& disk, prng& random, disk_damage how) {
  const auto all = victims(disk);
  if (all.empty()) return false;
  const auto& one = all[random.below(all.size())];
  if (how == disk_damage::flipped_bits || one.size < sector) {
    for (auto left = 1 + random.below(3); left > 0; --left) {
      // Compilers evaluate arguments in different orders, so each draw has its own statement.
      const auto offset = random.below(one.size);
      disk.flip_bit(one.path, offset, static_cast<unsigned>(random.below(8)));
    }
    return true;
  }
  auto bytes = disk.content(one.path);
  const auto some_sector = [&] { return random.below(one.size / sector) * sector; };
  const auto wrong = how == disk_damage::lost_write ? std::string(sector, '\0')
                                                    : bytes.substr(some_sector(), sector);
  bytes.replace(some_sector(), sector, wrong);
  disk.put(one.path, bytes);
  return true;
}

bool remove_log_end(testing::sim_disk& disk, prng& random) {
  const auto names = disk.list(storage::log_directory);
  if (!names) return false;
  std::vector<std::string> begun;
  for (const auto& name : *names) {
    const auto path = std::string{storage::log_directory} + "/" + name;
    const auto header = storage::decode_header(disk.content(path)).header;
    if (header && storage::segment_path(header->number) == path) begun.push_back(path);
  }
  if (begun.empty()) return false;
  if (random.chance(1, 2)) {
    const auto bytes = disk.content(begun.back());
    disk.put(begun.back(), bytes.substr(0, random.below(bytes.find_last_not_of('\0'))));
    return true;
  }
  if (random.chance(1, 2)) begun.erase(begun.begin(), begun.end() - 1);
  for (const auto& path : begun)
    disk.remove(path);
  disk.sync_directory(storage::log_directory);
  return true;
}

}  // namespace troupe::test::inline safety
