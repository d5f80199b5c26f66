// A founding of five voters that was interrupted after one follower had accepted epoch 2.
#include <catch2/catch.hpp>

#include "test/unit/broadcast/zab_script.hpp"

namespace troupe::broadcast::zab {
namespace {

constexpr server_id four{4}, five{5};
constexpr auto history_end = zxid::of(1, 2);
constexpr join empty_server{};

join member_at(std::uint32_t epoch, zxid end) { return {epoch, epoch, end, true, false, true}; }

/// Server 1, with links to all others.
struct one_of_five : script {
  one_of_five(epochs on_disk, zxid end)
      : script{one, on_disk, {end, 1 << 20}, 0s, 0, 1 << 20, 0s, 3, 5} {
    core.start();
    for (const auto peer : {two, three, four, five})
      core.link_up(peer);
    does();
  }

  void time_out() {
    core.at({2s + settings{}.sync_limit});
    core.tick();
    does();
  }

  [[nodiscard]] zxid candidacy() const {
    REQUIRE(wanted<effect::look>());
    return wanted<effect::look>()->last;
  }
};

struct founder : one_of_five {
  founder() : one_of_five{{2, 2, true, false}, history_end} {}
};

}  // namespace

TEST_CASE("zab: an interrupted founding continues when all voters are present") {
  founder it;
  it.core.elected(one);
  it.does();
  SECTION("also if the follower has lost the end of its history") {
    it.hears(two, member_at(2, GENERATE(as<zxid>{}, history_end, zxid{})));
    CHECK(it.hears(three, empty_server).empty());
    CHECK(it.hears(four, empty_server).empty());
    CHECK(it.hears(five, empty_server) == "write 3/2");
  }
  SECTION("an attempt that began without the follower ends, and the next one waits") {
    it.hears(three, empty_server);
    REQUIRE(it.hears(four, empty_server) == "write 3/2");
    it.writes({3, 2, true, false});
    it.hears(two, member_at(2, history_end));
    REQUIRE(it.said<leave>(three));
    CHECK_THAT(it.said<leave>(three)->reason, Catch::Contains("start the missing members"));

    it.core.elected(one);
    it.does();
    for (const auto peer : {three, four, five})
      CHECK(it.hears(peer, empty_server).empty());
    CHECK(it.hears(two, member_at(2, history_end)) == "write 4/2");
  }
}

TEST_CASE("zab: a founder that restarts after its claim needs all voters to count empty ones") {
  epochs claim;
  {
    one_of_five first{{1, 1, true, false}, history_end};
    first.core.elected(one);
    first.does();
    first.hears(two, empty_server);
    REQUIRE(first.hears(three, empty_server) == "write 2/1");
    first.writes({2, 1, true, false});
    for (const auto peer : {two, three})
      first.hears(peer, epoch_promised{2, false, 0, {}, {}, {}});
    for (const auto peer : {two, three})
      first.hears(peer, pong{1});
    REQUIRE(first.wanted<effect::write_epochs>());
    claim = first.wanted<effect::write_epochs>()->epochs;
    REQUIRE(claim.current == 2);
  }
  // Servers 3, 4 and 5 may have continued without the founder, and 3 has lost its directory since.
  one_of_five it{claim, history_end};
  it.core.elected(one);
  it.does();
  for (const auto peer : {two, three, four})
    CHECK(it.hears(peer, empty_server).empty());
  REQUIRE(it.hears(five, empty_server) == "write 3/2");
  CHECK(it.wanted<effect::write_epochs>()->epochs.offered);
}

TEST_CASE("zab: an empty server that joins after the founder's claim does not count") {
  script it{one, {1, 1, true, false}};
  it.core.start();
  it.core.elected(one);
  it.does();
  REQUIRE(it.hears(two, empty_server) == "write 2/1");
  it.hears(three, empty_server);
  it.writes({2, 1, true, false});
  REQUIRE(it.hears(two, epoch_promised{2, false, 0, {}, {}, {}}) == "write 2/2");
  REQUIRE(it.writes({2, 2, true, false, true}) == "locate");
  REQUIRE(it.locates({}, std::nullopt) == "begins to 2");
  REQUIRE(it.hears(three, epoch_promised{2, false, 0, {}, {}, {}}) == "locate");
  REQUIRE(it.locates({}, std::nullopt) == "begins to 3");

  // Both claim the epoch and continue without the founder. Then server 3 loses its directory.
  if (GENERATE(true, false)) it.core.link_down(two);
  ++it.conversation;
  it.hears(three, empty_server);
  REQUIRE(it.said<new_epoch>(three));
  CHECK(it.hears(three, epoch_promised{2, false, 0, {}, {}, {}}).empty());
  it.hears(three, leader_accepted{2});
  CHECK_FALSE(it.wanted<effect::write_epochs>());
}

TEST_CASE("zab: an interrupted founding needs an answer from a voter that seems connected") {
  script it{one, {2, 2, true, false, true}};
  it.core.start();
  it.core.elected(one);
  it.does();
  // Server 2 may have left unnoticed, and committed with server 3 before that lost its directory.
  const bool empty_joins_first = GENERATE(true, false);
  if (empty_joins_first) it.hears(three, empty_server);
  it.hears(two, member_at(2, {}));
  if (!empty_joins_first) it.hears(three, empty_server);
  it.writes({3, 2, true, false, true});
  CHECK(it.hears(three, epoch_promised{3, false, 0, {}, {}, {}}).empty());
  CHECK(it.hears(two, epoch_promised{3, false, 2, {}, {}, {}}) == "write 3/3");
}

TEST_CASE("zab: a founder outranks its followers, but not a member of an ensemble") {
  founder it;
  CHECK(it.candidacy() > history_end);
  CHECK(it.candidacy() < zxid::of(2, 1));

  it.core.elected(one);
  it.does();
  it.hears(two, GENERATE(member_at(3, history_end), member_at(2, history_end.next()),
                         member_at(1, history_end)));
  for (const auto peer : {three, four, five})
    CHECK(it.hears(peer, empty_server).empty());
  it.time_out();
  CHECK(it.candidacy() == history_end);
}

TEST_CASE("zab: a fixed leader lets the founder finish an interrupted founding") {
  const bool is_empty = GENERATE(true, false);
  const bool has_ensemble = GENERATE(true, false);
  const std::uint32_t epoch = has_ensemble ? 3 : 2;
  one_of_five it{is_empty ? epochs{} : epochs{epoch, epoch, true, true},
                 is_empty ? zxid{} : history_end};
  it.core.elected(one, true);
  it.does();
  it.core.at({1s + settings{}.sync_limit});  // Earlier joins would be dropped as silent.
  it.hears(two, join{2, 2, history_end, true, false, false});
  it.hears(three, is_empty ? member_at(epoch, history_end) : empty_server);
  it.time_out();
  CHECK((it.said<join>(two) == nullptr) == has_ensemble);
}

}  // namespace troupe::broadcast::zab
