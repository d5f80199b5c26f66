// How the log fits its volume, and how its segments get their space.
#include <catch2/catch.hpp>

#include <algorithm>
#include <array>
#include <cstdint>
#include <string>
#include <utility>

#include "actors/storage/core/journal.hpp"
#include "actors/storage/core/volume_fit.hpp"
#include "actors/storage/files/housekeeper.hpp"
#include "test/unit/storage/house.hpp"

namespace troupe::storage::test {
namespace {

constexpr std::uint64_t volume_mib = 1 << 20;
constexpr log_sizes default_log_sizes{64 * volume_mib, 128 * volume_mib};

}  // namespace

TEST_CASE("only a small volume lowers the sizes of the log", "[storage][volume]") {
  const auto fit = [](std::uint64_t room, std::uint64_t snapshot) {
    return fit_volume(default_log_sizes, {room * volume_mib, snapshot * volume_mib, 3});
  };
  CHECK(fit(2048, 0).sizes == default_log_sizes);
  CHECK(fit(256, 0).sizes == log_sizes{8 * volume_mib, 16 * volume_mib});
  CHECK(fit(2048, 448).sizes == fit(256, 0).sizes);
  CHECK(fit(256, 0).max_snapshot_gap == 54 * volume_mib);
  CHECK(fit(5, 0).min_room == 13 * volume_mib);
  CHECK(fit(5, 10).min_room == 53 * volume_mib);
  CHECK(fit(5, 0).sizes == log_sizes{volume_mib, 2 * volume_mib});
}

TEST_CASE("a large tree does not defer a snapshot beyond the volume", "[storage][volume]") {
  journal_start start;
  start.snapshot_bytes = 1000 * volume_mib;
  start.bytes_since_snapshot = 60 * volume_mib;
  journal log{{}, start, 1};
  log.resize(fit_volume(default_log_sizes, {4096 * volume_mib, 0, 3}));
  CHECK_FALSE(log.take_snapshot_wanted());
  log.resize(fit_volume(default_log_sizes, {256 * volume_mib, 0, 3}));
  CHECK(log.take_snapshot_wanted());
}

TEST_CASE("with the default options, the log never fills a small volume", "[storage][volume]") {
  testing::sim_disk disk{1};
  disk.set_capacity(32 * volume_mib);
  house home{disk, wal_type(), sdk::option_values::defaults_of(wal_type().options)};
  home.open();
  const blob body{std::string_view{std::string(volume_mib / 2, 'x')}};
  for (std::uint32_t counter = 1; counter <= 160; ++counter) {
    const auto at = zxid::of(1, counter);
    auto message = one(counter, counter);
    message.txns.front().body = body;
    const auto received = home.after(std::move(message));
    REQUIRE(std::ranges::count(received, "persisted " + to_text(at)) == 1);
    if (std::ranges::count(received, std::string{"snapshot wanted"}) == 0) continue;
    home.after(role_of::snapshot_begin{at, 7});
    REQUIRE(home.after(role_of::snapshot_end{}) == lines{"snapshot finished"});
  }
}

TEST_CASE("a new segment leaves few zeros for a commit's sync to flush", "[storage][volume]") {
  testing::sim_disk disk{1};
  REQUIRE_FALSE(disk.make_directory(log_directory));
  housekeeper keeper{disk, 7, 1};
  std::uint64_t written = 0, synced = 0, syncs = 0;
  const auto segment = keeper.prepare({1, 8 * volume_mib, {}}, [&] {
    if (std::exchange(syncs, disk.syncs()) != disk.syncs()) synced = written;
    written = disk.used_bytes();
    if (written > 6 * volume_mib) return housekeeper::haste::quick;
    CHECK(written - synced <= (synced == 0 ? volume_mib : volume_mib / 4));
    return housekeeper::haste::gentle;
  });
  REQUIRE(segment);
  CHECK(synced == 6 * volume_mib);
  CHECK(disk.syncs() == syncs + 1);
  disk.crash();
  CHECK(disk.content(segment_path(1)).size() == 8 * volume_mib);
}

TEST_CASE("an urgent segment gets no more zeros, but all its space", "[storage][volume]") {
  testing::sim_disk disk{1};
  REQUIRE_FALSE(disk.make_directory(log_directory));
  housekeeper keeper{disk, 7, 1};
  std::uint64_t zeros = 0;
  const auto segment = keeper.prepare({1, 8 * volume_mib, {}}, [&] {
    zeros = disk.used_bytes();
    return zeros >= 2 * volume_mib ? housekeeper::haste::urgent : housekeeper::haste::gentle;
  });
  REQUIRE(segment);
  CHECK(zeros == 2 * volume_mib);
  CHECK(segment->capacity == 8 * volume_mib);
  disk.crash();
  CHECK(disk.content(segment_path(1)).size() == 8 * volume_mib);
}

TEST_CASE("a reused segment gets zeros to its end, however urgent it is", "[storage][volume]") {
  testing::sim_disk disk{1};
  REQUIRE_FALSE(disk.make_directory(log_directory));
  housekeeper keeper{disk, 7, 1};
  auto segment = keeper.prepare({1, 4 * volume_mib, {}}).value();
  const std::array failed_write{std::byte{42}};
  REQUIRE_FALSE(segment.file->write_at(3 * volume_mib, failed_write));
  segment.capacity = 0;
  // A real file system would only reserve the rest, which the simulated disk does not imitate.
  bool has_asked = false;
  REQUIRE(keeper.prepare({1, 4 * volume_mib, segment}, [&] {
    has_asked = true;
    return housekeeper::haste::urgent;
  }));
  CHECK_FALSE(has_asked);
  CHECK(disk.content(segment_path(1)).find_first_not_of('\0') == std::string::npos);
}

}  // namespace troupe::storage::test
