// The phases of ZAB to be read: what three members say to each other in discovery, synchronisation
// by DIFF, TRUNC and SNAP, broadcast, and when their leader is lost.
#include <catch2/catch.hpp>

#include "test/unit/broadcast/zab_conversation.hpp"

namespace troupe::broadcast::zab {
namespace {

constexpr epochs claims(std::uint32_t epoch) { return {epoch, epoch, true, true}; }

const std::vector<zxid> first_two{zxid::of(1, 1), zxid::of(1, 2)};

/// Server 1 leads epoch 2 with two others that have as much.
conversation& leading(conversation& all) {
  for (const auto who : {one, two, three})
    all.add(who, claims(1), first_two);
  all.elect(one);
  all.take();
  return all;
}

}  // namespace

TEST_CASE("zab transcript: discovery finds an epoch above every promise", "[transcript]") {
  conversation all;
  all.add(one, claims(1), first_two);
  all.add(two, {4, 1, true, true}, first_two);
  all.elect(one);
  CHECK(all.take() == said(R"(
    2 to 1: joins, has promised 4
    1 to 2: new epoch 5
    2 to 1: promises 5, has 1.2
    1 to 2: begins epoch 5
    2 to 1: accepts epoch 5
    1 applies 1.1 1.2
    1 leads
    1 to 2: committed 1.2
    2 applies 1.1 1.2
    2 follows
  )"));
}

TEST_CASE("zab transcript: DIFF, what a member has missed", "[transcript]") {
  conversation all;
  leading(all);
  all.kill(three);
  all.propose(one, {txn(2, 1)});
  all.take();
  all.add(three, claims(2), first_two);
  all.elect(one);
  CHECK(all.take() == said(R"(
    3 to 1: joins, has promised 2
    1 to 3: new epoch 2
    3 to 1: promises 2, has 1.2
    1 to 3: entries 2.1
    1 to 3: begins epoch 2
    3 to 1: has 2.1
    3 to 1: accepts epoch 2
    1 to 3: committed 2.1
    3 applies 1.1 1.2 2.1
    3 follows
  )"));
}

TEST_CASE("zab transcript: TRUNC, what no quorum had goes", "[transcript]") {
  conversation all;
  all.add(one, claims(2), {zxid::of(1, 1), zxid::of(2, 1)});
  all.add(two, claims(2), {zxid::of(1, 1), zxid::of(2, 1)});
  all.elect(one);
  all.take();
  // It led epoch 1, and nobody else has its last transaction.
  all.add(three, claims(1), first_two);
  all.elect(one);
  CHECK(all.take() == said(R"(
    3 to 1: joins, has promised 1
    1 to 3: new epoch 3
    3 to 1: promises 3, has 1.2
    1 to 3: cut after 1.1
    1 to 3: entries 2.1
    1 to 3: begins epoch 3
    3 to 1: has 2.1
    3 to 1: accepts epoch 3
    1 to 3: committed 2.1
    3 applies 1.1 2.1
    3 follows
  )"));
}

TEST_CASE("zab transcript: SNAP, the log does not reach back so far", "[transcript]") {
  conversation all;
  for (const auto who : {one, two})
    all.add(who, claims(1), {zxid::of(1, 6)}, zxid::of(1, 5));
  all.elect(one);
  all.take();
  all.add(three, claims(1), first_two);
  all.elect(one);
  CHECK(all.take() == said(R"(
    3 to 1: joins, has promised 1
    1 to 3: new epoch 2
    3 to 1: promises 2, has 1.2
    1 to 3: snapshot of 1.6
    1 to 3: a piece of it
    1 to 3: its end
    3 to 1: taken
    3 to 1: taken
    3 to 1: has 1.6
    1 to 3: begins epoch 2
    3 to 1: accepts epoch 2
    1 to 3: committed 1.6
    3 follows
  )"));
}

TEST_CASE("zab transcript: broadcast, a quorum's disks decide", "[transcript]") {
  conversation all;
  leading(all).propose(one, {txn(2, 1)});
  CHECK(all.take() == said(R"(
    1 to 2: entries 2.1
    1 to 3: entries 2.1
    2 to 1: has 2.1
    1 applies 2.1
    3 to 1: has 2.1
    1 to 2: committed 2.1
    2 applies 2.1
    1 to 3: committed 2.1
    3 applies 2.1
  )"));
}

TEST_CASE("zab transcript: the next leader commits what it has of the last", "[transcript]") {
  conversation all;
  // Server 1 had proposed the second transaction, and only server 2 has heard of it.
  all.add(two, claims(1), first_two);
  all.add(three, claims(1), {zxid::of(1, 1)});
  all.elect(two);
  CHECK(all.take() == said(R"(
    3 to 2: joins, has promised 1
    2 to 3: new epoch 2
    3 to 2: promises 2, has 1.1
    2 to 3: entries 1.2
    2 to 3: begins epoch 2
    3 to 2: has 1.2
    3 to 2: accepts epoch 2
    2 applies 1.1 1.2
    2 leads
    2 to 3: committed 1.2
    3 applies 1.1 1.2
    3 follows
  )"));
}

}  // namespace troupe::broadcast::zab
