// A link carries no message of any length, however much there is to tell.
#include <catch2/catch.hpp>

#include <vector>

#include "test/unit/broadcast/zab_script.hpp"

namespace troupe::broadcast::zab {
namespace {

/// The counters of the transactions that were sent, by message.
std::vector<std::vector<std::uint32_t>> sent_by(const script& it) {
  std::vector<std::vector<std::uint32_t>> all;
  for (const auto& any : it.last) {
    const auto* send = std::get_if<effect::send>(&any);
    const auto* some = send ? std::get_if<entries>(&send->message.body) : nullptr;
    if (some == nullptr) continue;
    all.emplace_back();
    for (const auto& one : some->txns)
      all.back().push_back(one.zxid.counter());
  }
  return all;
}

using numbers = std::vector<std::vector<std::uint32_t>>;

}  // namespace

TEST_CASE("zab: what is proposed together leaves in messages that a link takes") {
  script it{one, {1, 1, true, true}, {zxid{}, 1 << 20}, 0s, 0, 1000};
  it.leads();
  std::vector<proposal> all;
  std::uint32_t counter = 0;
  for (const std::size_t size : {300, 300, 500, 5000, 10, 10})
    all.emplace_back(encoded_txn{zxid::of(2, ++counter), blob{std::string(size, 'x')}});
  it.core.proposed(2, std::move(all));
  it.does();
  CHECK(sent_by(it) == numbers{{1, 2}, {3}, {4}, {5, 6}});
}

TEST_CASE("zab: who has missed much gets it bit by bit") {
  std::vector<zxid> missed;
  for (std::uint32_t i = 1; i <= 10; ++i)
    missed.push_back(zxid::of(1, i));
  script it{one, {1, 1, true, true}, recovered(missed, 10), 0s, 0, 1};
  begin_epoch(it);
  CHECK(sent_by(it) == numbers{{1}, {2}, {3}, {4}, {5}, {6}, {7}, {8}});
  CHECK(it.hears(two, durable{zxid::of(1, 7)}).empty());
  CHECK(it.hears(two, durable{zxid::of(1, 8)}) == "entries to 2, entries to 2, locate");
}

TEST_CASE("zab: short messages do not limit how much a learner gets from memory") {
  history log{zxid{}, 8 << 20};
  constexpr std::uint32_t missed = 40;
  for (std::uint32_t counter = 1; counter <= missed; ++counter)
    log.recovered({zxid::of(1, counter), blob{std::string(100'000, 'x')}}, true);
  script it{one, {1, 1, true, true}, std::move(log)};
  begin_epoch(it);
  CHECK(sent_by(it).size() == missed);
}

TEST_CASE("zab: what is read for a learner is little at a time, and more on a long way") {
  std::vector<zxid> missed;
  for (std::uint32_t i = 1; i <= 10; ++i)
    missed.push_back(zxid::of(1, i));
  // Only the last one is in memory.
  script it{one, {1, 1, true, true}, recovered(missed, 10, 1)};
  begin_epoch(it);
  REQUIRE(it.wanted<effect::read_range>());
  auto asked = *it.wanted<effect::read_range>();
  const auto little = asked.most_bytes;
  auto now = monotonic_time{1s};
  std::uint32_t counter = 0;
  const auto next_after = [&](nanoseconds way) {
    it.core.range(asked.token, asked.after, {txn(1, ++counter)}, false);
    CHECK(it.does() == "entries to 2");
    now = now + way;
    it.core.at(now);
    it.hears(two, durable{zxid::of(1, counter)});
    REQUIRE(it.wanted<effect::read_range>());
    asked = *it.wanted<effect::read_range>();
    return asked.most_bytes;
  };
  CHECK(next_after(1ms) == little);
  CHECK(next_after(80ms) > little);
  CHECK(next_after(1ms) == little);
}

TEST_CASE("zab: what is read for a learner is more once little does not bring it nearer") {
  // What a quorum has is not in memory any more, but for the last one.
  script it{one, {1, 1, true, true}, {zxid{}, 1}, 0s, 0, 1 << 20, 0s, 1000};
  it.leads();
  std::uint32_t newest = 0, counter = 0;
  const auto others_write = [&](std::uint32_t some) {
    for (; some > 0; --some)
      it.core.proposed(2, {txn(2, ++newest)});
    it.persists(zxid::of(2, newest));
    it.hears(two, durable{zxid::of(2, newest)});
  };
  others_write(20);
  it.core.link_up(three);
  it.hears(three, join{1, 1, {}, true, false, true});
  it.hears(three, epoch_promised{2, false, 1, {}, {}, {}});
  REQUIRE(it.wanted<effect::read_range>());
  auto asked = *it.wanted<effect::read_range>();
  const auto little = asked.most_bytes;
  const auto next_after = [&](std::uint32_t some) {
    others_write(some);
    it.core.range(asked.token, asked.after, {txn(2, ++counter)}, false);
    it.hears(three, durable{zxid::of(2, counter)});
    REQUIRE(it.wanted<effect::read_range>());
    asked = *it.wanted<effect::read_range>();
    return asked.most_bytes;
  };
  CHECK(next_after(0) == little);
  CHECK(next_after(2) > little);
  CHECK(next_after(0) > little);
}

TEST_CASE("zab: who has missed a long transaction gets it, and then what follows") {
  history log{zxid{}, 1 << 20};
  std::uint32_t counter = 0;
  for (const std::size_t size : {10, 5000, 10, 10})
    log.recovered({zxid::of(1, ++counter), blob{std::string(size, 'x')}}, true);
  script it{one, {1, 1, true, true}, std::move(log), 0s, 0, 1000};
  begin_epoch(it);
  CHECK(sent_by(it) == numbers{{1}, {2}});
  CHECK(it.hears(two, durable{zxid::of(1, 2)}) == "entries to 2, locate");
  CHECK(sent_by(it) == numbers{{3, 4}});
}

}  // namespace troupe::broadcast::zab
