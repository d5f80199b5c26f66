#include <catch2/catch.hpp>

#include "actors/broadcast/log_feed.hpp"
#include "test/unit/broadcast/zab_script.hpp"

namespace troupe::broadcast::zab {
namespace {

using feed_event = log_feed::continuation::event;

std::optional<role::storage::append> feed_txn(log_feed& feed, std::uint32_t counter,
                                              monotonic_time now = {}) {
  effect::append append{{txn(1, counter)}, zxid::of(1, 1)};
  return feed.append(append, now);
}

std::vector<zxid> zxids_in(const log_feed::change& change) {
  return zxids(std::get<role::storage::append>(change).txns);
}

/// Transaction 1 is durable; 2 and 3 are not.
history partly_durable() {
  auto log = recovered({zxid::of(1, 1)}, 1);
  REQUIRE(log.append(std::vector{txn(1, 2), txn(1, 3)}));
  return log;
}

}  // namespace

TEST_CASE("log feed: changes wait for a truncation, and keep their order", "[zab_parts]") {
  log_feed feed{1024};
  CHECK(feed.truncate(zxid::of(1, 1)).after == zxid::of(1, 1));
  CHECK_FALSE(feed_txn(feed, 2));
  CHECK_FALSE(feed.begin_install({{zxid::of(1, 9), 7, 8}, true}));
  const bool abandoned = GENERATE(false, true);
  if (abandoned) static_cast<void>(feed.abandon_install());

  const auto next = feed.truncated(zxid::of(1, 1), partly_durable(), {});
  CHECK(next.for_core == feed_event::truncated);
  REQUIRE(next.changes.size() == (abandoned ? 1U : 2U));
  CHECK(zxids_in(next.changes[0]) == std::vector{zxid::of(1, 2)});
  if (!abandoned) CHECK(std::get<role::storage::install_begin>(next.changes[1]).differs);
  CHECK(feed_txn(feed, 3));
}

TEST_CASE("log feed: a log that had no space gets each missing transaction once", "[zab_parts]") {
  log_feed feed{1024};
  const auto log = partly_durable();
  CHECK_FALSE(feed.begin_refill(log.last()));
  feed.space_changed({false, "/data"});
  CHECK_FALSE(feed.begin_refill(log.last()));
  feed.space_changed({true, ""});
  CHECK(feed.discards());
  CHECK(feed.begin_refill(log.last()).value().after == log.last());
  CHECK_FALSE(feed_txn(feed, 3));
  const bool full_again = GENERATE(false, true);
  if (full_again) feed.space_changed({false, "/data"});

  const auto next = feed.truncated(zxid::of(1, 1), log, {});
  REQUIRE(next.changes.size() == 1);
  CHECK(zxids_in(next.changes[0]) == std::vector{zxid::of(1, 2), zxid::of(1, 3)});
  CHECK(next.for_core == (full_again ? feed_event::none : feed_event::space_available));
}

TEST_CASE("log feed: a refill waits for the core's truncation", "[zab_parts]") {
  log_feed feed{1024};
  static_cast<void>(feed.truncate({}));
  feed.space_changed({false, "/data"});
  feed.space_changed({true, ""});
  CHECK_FALSE(feed.begin_refill({}));
  CHECK(feed.truncated({}, partly_durable(), {}).for_core == feed_event::truncated);
  CHECK(feed.begin_refill({}));
}

TEST_CASE("log feed: appends carry the level and the hint about the thread", "[zab_parts]") {
  log_feed feed{1024};
  CHECK(feed.require_level(min_level));
  CHECK_FALSE(feed.require_level(min_level));
  CHECK(feed.marker().required_level == min_level);
  CHECK(feed_txn(feed, 2).value().required_level == min_level);
  feed.keep_thread_free_until(monotonic_time{2s});
  CHECK_FALSE(feed_txn(feed, 3, monotonic_time{1s}).value().disk_bound);
  CHECK(feed_txn(feed, 4, monotonic_time{2s}).value().disk_bound);
}

TEST_CASE("log feed: only a history that waits for the disk overflows", "[zab_parts]") {
  auto log = partly_durable();
  CHECK_FALSE(log_feed{3}.overflow(log));
  log_feed feed{2};
  CHECK_THAT(feed.overflow(log).value(), Catch::Contains("the disk is too slow"));
  feed.space_changed({false, "/data"});
  CHECK_THAT(feed.overflow(log).value(), Catch::Contains("the log cannot be written in /data"));
  log.persisted(log.last());
  CHECK_FALSE(feed.overflow(log));
}

}  // namespace troupe::broadcast::zab
