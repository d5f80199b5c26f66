// Which history stays beyond what recovery needs, and which bytes of it a server sends.
#include <catch2/catch.hpp>

#include <algorithm>
#include <array>
#include <chrono>
#include <cstdint>
#include <functional>
#include <vector>

#include "actors/storage/core/file_names.hpp"
#include "actors/storage/core/retention.hpp"
#include "actors/storage/files/history_selection.hpp"
#include "test/unit/storage/stored_server.hpp"

namespace troupe::storage::test {
namespace {

using namespace std::chrono_literals;

constexpr std::uint64_t unlimited_bytes = 1'000'000'000;

wall_time at_hour(std::int64_t hour) { return {hour * 3'600'000}; }

/// Base N has the zxid N and the hour N. Each has a snapshot of 10 bytes and 100 bytes of log.
std::vector<history_base> hourly_bases(std::uint64_t count) {
  std::vector<history_base> bases;
  for (std::uint64_t n = 1; n <= count; ++n)
    bases.push_back({{n}, at_hour(static_cast<std::int64_t>(n)), 10, 100 * (count + 1 - n)});
  return bases;
}

std::vector<std::uint64_t> kept_numbers(const retention_plan& plan) {
  std::vector<std::uint64_t> numbers(plan.kept.size());
  std::ranges::transform(plan.kept, numbers.begin(), &zxid::value);
  return numbers;
}

/// A stopped server's 1,000 transactions, with a snapshot after every hundredth.
struct retained_directory {
  explicit retained_directory(std::uint64_t seed = 1,
                              const std::function<encoded_txn(zxid)>& make = transaction)
      : disk(seed) {
    stored_server server{disk, small_segments(), 1000};
    REQUIRE(server.open());
    REQUIRE(server.promise(1));
    for (std::uint32_t counter = 1; counter <= 1000; ++counter) {
      const auto at = zxid::of(1, counter);
      server.append({make(at)}, at);
      if (counter % 100 == 0) server.begin_snapshot(at);
      if (counter % 10 == 0) server.run();
    }
    REQUIRE(server.stop());
    instance = server.facts.identity.instance;
    end = server.decisions().durable_end();
  }

  housekeeper keeper() { return {disk, instance, 2, {}, {24h, unlimited_bytes, 0}}; }

  selected_history select(housekeeper& files, std::uint32_t point, std::uint32_t newest = 1000) {
    const history_query query{{zxid::of(1, point)}, zxid::of(1, newest), end, {}, instance, {}, {}};
    auto selected = select_history(disk, files, query);
    REQUIRE(selected);
    return std::move(*selected);
  }

  testing::sim_disk disk;
  std::uint64_t instance = 0;
  position end;
};

wall_time at_minute(std::int64_t minute) { return at_hour(20'000) + std::chrono::minutes{minute}; }

/// Transaction N happens at the elapsed minute N.
retained_directory stepped_directory(const clock_steps& steps) {
  return retained_directory{
      1, [&](zxid at) {
        const auto time = at_minute(static_cast<std::uint32_t>(at.value)) + steps.offset(at);
        // A Cap'n Proto message of three words: a pointer to a struct, its zxid and its time.
        const std::array<std::uint64_t, 4> words{3ULL << 32, 2ULL << 32, at.value,
                                                 static_cast<std::uint64_t>(time.ms)};
        const std::string_view body{reinterpret_cast<const char*>(words.data()), sizeof words};
        return encoded_txn{at, blob{body}};
      }};
}

}  // namespace

TEST_CASE("retention covers its whole age with few snapshots", "[storage][retention]") {
  using numbers = std::vector<std::uint64_t>;
  const auto bases = hourly_bases(40);
  const auto kept = [&](nanoseconds age, std::int64_t hour) {
    return kept_numbers(
        plan_retention(bases, {age, unlimited_bytes, 0}, at_hour(hour), unlimited_bytes));
  };
  CHECK(kept(24h, 40) == numbers{16, 22, 28, 34, 40});
  CHECK(kept(24h, 63) == numbers{39, 40});
  CHECK(kept(24h, 64) == numbers{40});
  CHECK(kept(0s, 40) == numbers{40});
  // A clock that jumps back removes no start of the history.
  CHECK(kept(24h, 0).front() == 1);
}

TEST_CASE("retention fits its size, and half of the free space", "[storage][retention]") {
  const auto bases = hourly_bases(40);
  prng random{GENERATE(range<std::uint64_t>(0, 50))};
  const retention_settings settings{1000h, random.below(6000), random.below(1000)};
  const auto free_bytes = random.below(8000);
  const auto plan = plan_retention(bases, settings, at_hour(40), free_bytes);
  REQUIRE(plan.kept.back() == bases.back().at);
  REQUIRE(std::ranges::is_sorted(plan.kept));
  const auto used = (100 * (40 - plan.kept.front().value)) + (10 * (plan.kept.size() - 1));
  constexpr std::uint64_t used_before = 39UL * 110;
  const auto allowance =
      std::min(settings.max_bytes, (free_bytes + used_before - settings.log_reserve - 20) / 2);
  CHECK(used + plan.spare_bytes <= allowance);
  // One more base would not fit.
  CHECK((plan.kept.front() == bases.front().at || used + 120 > allowance));
}

TEST_CASE("retained files are hidden from learners, and go with age", "[storage][retention]") {
  retained_directory stored;
  auto keeper = stored.keeper();
  REQUIRE_FALSE(keeper.tidy(stored.end.segment, {at_hour(0)}));
  CHECK(stored.disk.exists(segment_path(1)));
  CHECK(keeper.oldest_needed() > 1);
  CHECK(paths_in(stored.disk, snapshot_directory).size() == 2);

  CHECK_FALSE(keeper.review(stored.end.segment, {at_hour(23)}, true).value().has_changed);
  REQUIRE(keeper.review(stored.end.segment, {at_hour(24)}, false));
  CHECK(stored.disk.exists(segment_path(1)));
  CHECK(keeper.review(stored.end.segment, {at_hour(24)}, true).value().has_changed);
  CHECK_FALSE(stored.disk.exists(segment_path(1)));
  const auto refused = stored.select(keeper, 899).manifest;
  CHECK(refused.outcome == history_outcome::too_old);
  CHECK(refused.point == zxid::of(1, 900));
  CHECK(refused.files.empty());
}

TEST_CASE("history ages by elapsed time, and only once the clock is set", "[storage][retention]") {
  clock_steps steps;
  steps.add({zxid::of(1, 501), 24h * GENERATE(365, -365)});
  auto stored = stepped_directory(steps);
  auto keeper = stored.keeper();
  const auto oldest_after = [&](const history_clock& now) {
    REQUIRE_FALSE(keeper.tidy(stored.end.segment, now));
    return keeper.survey(stored.end.segment, now).value().bases.front().at;
  };
  CHECK(oldest_after({at_minute(1'000'000), steps, false}) == zxid{});
  CHECK(paths_in(stored.disk, snapshot_directory).size() == 10);
  const auto now = at_minute(750) + 24h;
  SECTION("with the step") {
    // The time of a base is that of the next segment, which begins within 128 transactions.
    const auto oldest = oldest_after({now, steps});
    CHECK(oldest >= zxid::of(1, 600));
    CHECK(oldest <= zxid::of(1, 700));
  }
  SECTION("before the tree has applied the step") {
    CHECK(oldest_after({now}) <= zxid::of(1, 500));
  }
}

TEST_CASE("a time that the clock has shown twice selects the later transaction",
          "[storage][retention]") {
  clock_steps steps;
  steps.add({zxid::of(1, 501), -300min});
  auto stored = stepped_directory(steps);
  auto keeper = stored.keeper();
  const auto point_at = [&](std::int64_t minute) {
    const history_query query{{at_minute(minute)},
                              zxid::of(1, 1000),
                              stored.end,
                              {at_minute(1000), steps},
                              stored.instance,
                              {},
                              {}};
    return select_history(stored.disk, keeper, query).value().manifest.point;
  };
  CHECK(point_at(200) == zxid::of(1, 200));
  for (std::uint32_t minute = 201; minute <= 700; minute += 20)
    CHECK(point_at(minute) == zxid::of(1, minute + 300));
}

TEST_CASE("a transfer keeps its files until it ends", "[storage][retention]") {
  retained_directory stored;
  auto keeper = stored.keeper();
  const auto selected = stored.select(keeper, 250);
  REQUIRE(selected.manifest.files.front().path == snapshot_path(zxid::of(1, 200)));
  REQUIRE(keeper.review(stored.end.segment, {at_hour(48)}, true));
  REQUIRE(keeper.yield_history());
  for (const auto& file : selected.manifest.files)
    CHECK(stored.disk.content(file.path).size() >= file.size);
  keeper.release(selected.held.value_or(zxid{}), true);
  REQUIRE(keeper.review(stored.end.segment, {at_hour(48)}, true));
  CHECK_FALSE(stored.disk.exists(selected.manifest.files.at(0).path));
  CHECK_FALSE(stored.disk.exists(selected.manifest.files.at(1).path));
}

TEST_CASE("a transfer has no corrupt snapshot and no uncommitted write", "[storage][retention]") {
  retained_directory stored;
  auto keeper = stored.keeper();
  const auto corrupt = snapshot_path(zxid::of(1, 900));
  REQUIRE(stored.disk.flip_bit(corrupt, 20, 1));
  const auto selected = stored.select(keeper, 950, 995);
  CHECK(selected.manifest.files.front().path == snapshot_path(zxid::of(1, 800)));
  std::string sent;
  for (const auto& file : selected.manifest.files)
    sent += stored.disk.content(file.path).substr(0, file.size);
  for (std::uint32_t counter = 801; counter <= 1000; ++counter) {
    const auto body = transaction(zxid::of(1, counter)).body;
    if (body.size() >= 8) CHECK((sent.find(body.view()) != std::string::npos) == (counter <= 995));
  }
  CHECK(stored.select(keeper, 996, 995).manifest.outcome == history_outcome::in_future);
}

TEST_CASE("retained history yields to a segment that has no space", "[storage][retention]") {
  retained_directory stored;
  auto keeper = stored.keeper();
  REQUIRE_FALSE(keeper.tidy(stored.end.segment, {at_hour(0)}));
  REQUIRE(stored.disk.exists(segment_path(1)));
  stored.disk.set_capacity(stored.disk.used_bytes());
  CHECK(keeper.prepare({stored.end.segment + 2, 8192, {}}));
  CHECK_FALSE(stored.disk.exists(segment_path(1)));
}

TEST_CASE("a crash while history is removed loses no write", "[storage][retention]") {
  for (std::uint64_t writes = 0;; writes += 3) {
    CAPTURE(writes);
    retained_directory stored{writes};
    auto keeper = stored.keeper();
    REQUIRE(keeper.survey(stored.end.segment, {at_hour(0)}));
    stored.disk.crash_after_writes(writes);
    const bool has_finished = !keeper.tidy(stored.end.segment, {at_hour(48)});
    stored.disk.crash();
    stored_server server{stored.disk};
    REQUIRE(server.open());
    REQUIRE(server.facts.log.last.zxid == zxid::of(1, 1000));
    // Whatever the remaining files offer, they can also deliver.
    auto next = stored.keeper();
    const auto oldest = next.survey(stored.end.segment, {}).value().bases.front().at;
    const auto point = std::max(static_cast<std::uint32_t>(oldest.value), 1U);
    REQUIRE(stored.select(next, point).manifest.outcome == history_outcome::found);
    if (has_finished) break;
  }
}

}  // namespace troupe::storage::test
