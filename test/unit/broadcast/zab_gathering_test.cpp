// What a leader keeps while its disk is at work.
#include <catch2/catch.hpp>

#include "test/unit/broadcast/zab_script.hpp"

namespace troupe::broadcast::zab {
namespace {

/// It leads epoch 2, and its disk has not taken the first transaction yet.
struct busy_leader : script {
  explicit busy_leader(std::size_t most_gathered)
      : script(one, {1, 1, true, true}, {zxid{}, 1 << 20}, 0s, most_gathered) {
    leads();
    core.proposed(2, {txn(2, 1)});
    CHECK(does() == "append, entries to 2");
  }
};

/// It has just answered four writes, whose commit took `commit_time`, and waits 2 ms at most until
/// most of their clients are back.
struct patient_leader : script {
  explicit patient_leader(nanoseconds commit_time = 5ms)
      : script(one, {1, 1, true, true}, {zxid{}, 1 << 20}, 0s, 100, 1 << 20, 2ms, 100) {
    leads();
    core.proposed(2, {txn(2, 1), txn(2, 2), txn(2, 3), txn(2, 4)});
    CHECK(does() == "append, entries to 2");
    core.at(monotonic_time{1s} + commit_time);
    CHECK(persists(zxid::of(2, 4)).empty());
    CHECK(hears(two, durable{zxid::of(2, 4)}) == "commit to 2, deliver");
  }
};

}  // namespace

TEST_CASE("zab: what comes while a leader's disk is at work leaves together when it is done") {
  busy_leader it{2};
  it.core.proposed(2, {txn(2, 2)});
  CHECK(it.does().empty());
  // That a learner has the first is not enough without the own disk.
  CHECK(it.hears(two, durable{zxid::of(2, 1)}).empty());
  CHECK(it.persists(zxid::of(2, 1)) == "commit to 2, deliver, append, entries to 2");
  CHECK(it.persists(zxid::of(2, 2)).empty());
  CHECK(it.hears(two, durable{zxid::of(2, 2)}) == "commit to 2, deliver");
}

TEST_CASE("zab: no more is gathered than is worth it") {
  busy_leader it{2};
  it.core.proposed(2, {txn(2, 2)});
  CHECK(it.does().empty());
  it.core.proposed(2, {txn(2, 3)});
  CHECK(it.does().substr(0, 21) == "append, entries to 2,");
}

TEST_CASE("zab: who joins gets what was gathered, too: it may have asked for that") {
  busy_leader it{2};
  it.core.proposed(2, {txn(2, 2)});
  it.core.link_up(three);
  CHECK(it.hears(three, join{1, 1, {}, true, false, true}).substr(0, 20) == "append, entries to 2");
}

TEST_CASE("zab: with a commit delay those who were answered together are proposed together") {
  patient_leader it;
  it.core.proposed(2, {txn(2, 5)});
  it.core.proposed(2, {txn(2, 6)});
  CHECK(it.does().empty());
  it.core.proposed(2, {txn(2, 7)});
  CHECK(it.does() == "append, entries to 2");
  // Who comes too late for that does not leave alone, although the disk has nothing to do.
  it.core.proposed(2, {txn(2, 8)});
  CHECK(it.persists(zxid::of(2, 7)).empty());
  CHECK(it.hears(two, durable{zxid::of(2, 7)}) == "commit to 2, deliver");
  it.core.proposed(2, {txn(2, 9), txn(2, 10)});
  CHECK(it.does() == "append, entries to 2");
}

TEST_CASE("zab: nobody waits longer than the commit delay for those who do not come back") {
  patient_leader it;
  CHECK_FALSE(it.core.proposes_by());
  it.core.proposed(2, {txn(2, 5)});
  CHECK(it.does().empty());
  REQUIRE(it.core.proposes_by());
  CHECK(*it.core.proposes_by() == monotonic_time{1s + 7ms});
  it.core.at(monotonic_time{1s + 7ms});
  it.core.tick();
  CHECK(it.does() == "append, entries to 2");
  CHECK_FALSE(it.core.proposes_by());
}

TEST_CASE("zab: a leader whose commits are fast waits only twice as long as they take") {
  patient_leader it{100us};
  it.core.proposed(2, {txn(2, 5)});
  CHECK(it.does().empty());
  REQUIRE(it.core.proposes_by());
  CHECK(*it.core.proposes_by() == monotonic_time{1s + 300us});
}

TEST_CASE("zab: a leader that hands over does not wait for clients any more") {
  patient_leader it;
  it.core.proposed(2, {txn(2, 5)});
  CHECK(it.does().empty());
  it.core.hand_over("it stops");
  CHECK(it.does() == "append, entries to 2");
  it.persists(zxid::of(2, 5));
  it.hears(two, durable{zxid::of(2, 5)});
  REQUIRE(it.said<leave>(two));
  CHECK(it.said<leave>(two)->successor == two);
}

TEST_CASE("zab: who writes alone waits for nobody, whatever the commit delay") {
  script it{one, {1, 1, true, true}, {zxid{}, 1 << 20}, 0s, 100, 1 << 20, 2ms};
  it.leads();
  for (std::uint32_t counter = 1; counter <= 2; ++counter) {
    it.core.proposed(2, {txn(2, counter)});
    CHECK(it.does() == "append, entries to 2");
    it.persists(zxid::of(2, counter));
    CHECK(it.hears(two, durable{zxid::of(2, counter)}) == "commit to 2, deliver");
  }
}

}  // namespace troupe::broadcast::zab
