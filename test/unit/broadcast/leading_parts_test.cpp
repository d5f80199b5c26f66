// Each part of ZAB's leader by itself.
#include <catch2/catch.hpp>

#include "test/unit/broadcast/leading_fixture.hpp"

namespace troupe::broadcast::zab {

using namespace std::chrono_literals;

TEST_CASE("learner_table: conversations, quorums and removals", "[leading]") {
  leading_fixture it;
  auto& voter = it.add(2);

  SECTION("a new conversation replaces the old one and releases its snapshot") {
    voter.transfer.snapshot_token = 5;
    CHECK(it.learners.admit({2}, 8, join{})->stage == learner_stage::joined);
    CHECK(it.learners.sender_of({2}, 7) == nullptr);
    CHECK(it.learners.sender_of({2}, 8) != nullptr);
    CHECK(it.removed == std::vector{server_id{2}});
    CHECK(it.all<effect::release_snapshot>().at(0).token == 5);
  }
  SECTION("an observer counts in no quorum") {
    it.add(4);
    CHECK(it.learners.is_quorum(true, [](const learner& each) { return each.id.value == 2; }));
    CHECK(!it.learners.is_quorum(true, [](const learner& each) { return each.id.value == 4; }));
    CHECK(!it.learners.is_quorum(false, [](const learner&) { return true; }));
  }
  SECTION("only a silent learner is dropped") {
    it.add(3);
    it.now = it.now + it.fixed.sync_limit + 1ms;
    REQUIRE(it.learners.sender_of({3}, 7) != nullptr);
    it.learners.drop_silent();
    CHECK(it.removed == std::vector{server_id{2}});
    CHECK(it.sent<leave>(2).size() == 1);
  }
  SECTION("an excluded release is refused with advice") {
    it.required_level = feature_level::v0_9;
    join older;
    older.offer.program = feature_level::v0_8;
    CHECK(it.learners.admit({3}, 1, older) == nullptr);
    CHECK_THAT(it.sent<leave>(3).at(0).reason, Catch::Contains("Upgrade this member"));
  }
}

TEST_CASE("ping_rounds: rounds and the lease", "[leading]") {
  leading_fixture it;
  it.fixed.lease = 1s;
  auto& voter = it.add(2);
  REQUIRE(it.pings.request_confirmation() == 1);

  SECTION("requests during a round share the next one") {
    CHECK(it.pings.request_round() == 2);
    CHECK(it.pings.request_round() == 2);
    it.pings.confirm_if_answered(1);
    CHECK(it.confirmed.empty());
    CHECK(it.sent<ping>(2).size() == 1);
    REQUIRE(it.pings.answered(voter, pong{1}));
    it.pings.confirm_if_answered(1);
    CHECK(it.confirmed == std::vector<std::uint64_t>{1});
    it.pings.ping_if_requested();
    it.pings.ping_if_requested();
    CHECK(it.sent<ping>(2).size() == 2);
  }
  SECTION("a lease lasts nine tenths of the grant, counted from the ping") {
    it.now = it.now + 899ms;
    REQUIRE(it.pings.answered(voter, pong{1, 1s}));
    CHECK(it.pings.request_confirmation() == 0);
    it.now = it.now + 1ms;
    CHECK(!it.pings.holds_lease());
  }
  SECTION("an answer to an unsent ping drops the learner") {
    CHECK(!it.pings.answered(voter, pong{2}));
    CHECK(it.learners.find({2}) == nullptr);
  }
}

TEST_CASE("epoch_discovery: from the first join to establishment", "[leading]") {
  leading_fixture it;
  it.before_discovery();
  epoch_discovery discovery{it.shared, it.term, it.learners, it.pings};
  const auto store = [&] {
    it.stored = it.all<effect::write_epochs>().back().epochs;
    return discovery.epochs_written();
  };
  REQUIRE(!discovery.begin());
  CHECK(it.out.empty());
  auto& voter = it.add(2, learner_stage::joined);
  voter.joined.accepted_epoch = 4;
  REQUIRE(!discovery.joined(voter));
  CHECK(it.sent<new_epoch>(2).empty());
  REQUIRE(!store());
  CHECK(it.sent<new_epoch>(2).at(0).epoch == 5);

  SECTION("a learner counts when its earlier lease has ended") {
    REQUIRE(!discovery.promised(voter, {5, false, 1, {}, {}, {}}));
    REQUIRE(!store());
    CHECK(it.stored == epochs{5, 5, true, true});
    voter.stage = learner_stage::accepted;
    voter.free_from = it.now + 1s;
    CHECK(!discovery.establish_if_accepted());
    it.now = voter.free_from;
    CHECK(discovery.establish_if_accepted());
  }
  SECTION("a repeated promise needs a later epoch") {
    CHECK(discovery.promised(voter, {5, true, 1, {}, {}, {}}) ==
          "a voter had already promised epoch 5");
  }
  SECTION("the leader yields to a longer history") {
    CHECK(discovery.promised(voter, {5, false, 1, zxid::of(1, 1), {}, {}}) ==
          "server 2 has a newer history");
    CHECK(discovery.outdone_by() == server_id{2});
  }
}

TEST_CASE("synchronizer: truncations, snapshots and vouching", "[leading]") {
  leading_fixture it;
  it.log.recovered(leading_fixture::txn_at(1, 1), true);
  it.log.recovered(leading_fixture::txn_at(2, 1), true);
  synchronizer transfers{it.shared, it.term, it.learners, it.pings};
  auto& late = it.add(2, learner_stage::promised);
  it.pings.joined(late);

  SECTION("a learner loses its uncommitted end and receives the rest") {
    late.promise.report = {2, false, 1, zxid::of(1, 3), zxid::of(1, 1), {zxid::of(1, 3)}};
    transfers.start(late);
    CHECK(it.sent<cut>(2).at(0).after == zxid::of(1, 1));
    CHECK(it.sent<entries>(2).at(0).txns.at(0).zxid == zxid::of(2, 1));
    transfers.hash_read(it.last_token, zxid::of(2, 1), 99);
    CHECK(it.sent<new_leader>(2).at(0).history_hash == 99);
    CHECK(transfers.accepted(late, {2}));
  }
  SECTION("a committed transaction is never truncated") {
    late.promise.report = {2, false, 1, zxid::of(1, 3), zxid::of(1, 2), {zxid::of(1, 3)}};
    transfers.start(late);
    CHECK(it.sent<cut>(2).empty());
    CHECK(it.all<effect::alarm>().at(0).event == "histories_contradict");
  }
  SECTION("each snapshot chunk is acknowledged once") {
    late.joined.wants_snapshot = true;
    transfers.start(late);
    transfers.snapshot_read(it.last_token, snapshot_begin{zxid::of(2, 1)});
    transfers.chunk_stored(late);
    transfers.chunk_stored(late);
    CHECK(it.all<effect::next_snapshot_chunk>().size() == 1);
    CHECK(it.learners.find({2}) == nullptr);
  }
  SECTION("an empty learner waits for a quorum without it") {
    late.joined.member = false;
    auto& witness = it.add(3);
    transfers.start(late);
    transfers.resume_vouched();
    CHECK(it.all<effect::locate>().empty());
    REQUIRE(it.pings.answered(witness, pong{1}));
    it.pings.confirm_if_answered(1);
    transfers.resume_vouched();
    CHECK(it.all<effect::locate>().size() == 1);
  }
}

TEST_CASE("commit_pipeline: batches, commits and verdicts", "[leading]") {
  leading_fixture it;
  it.fixed.most_gathered = 2;
  auto& voter = it.add(2);
  auto& observer = it.add(4);
  commit_pipeline commits{it.shared, it.term, it.learners, it.pings};
  commits.start();

  SECTION("a commit needs a quorum of voters, and the next batch grows meanwhile") {
    commits.add({leading_fixture::txn_at(2, 1)});
    CHECK(!commits.keeps_batching(false));
    REQUIRE(!commits.propose());
    commits.add({leading_fixture::txn_at(2, 2)});
    CHECK(commits.keeps_batching(false));
    commits.add({leading_fixture::txn_at(2, 3)});
    CHECK(!commits.keeps_batching(false));
    it.log.persisted(observer.durable = zxid::of(2, 1));
    commits.advance();
    CHECK(it.all<effect::deliver>().empty());
    voter.durable = zxid::of(2, 1);
    commits.advance();
    CHECK(it.sent<commit>(4).at(0).through == zxid::of(2, 1));
    CHECK(!commits.is_drained());
  }
  SECTION("a verdict waits for a ping, and goes only to its origin") {
    verdict rejected;
    rejected.origin.server = {2};
    commits.add({rejected});
    commits.deliver();
    CHECK(it.sent<commit>(2).empty());
    commits.confirmed(it.sent<ping>(2).at(0).number);
    commits.deliver();
    CHECK(it.sent<commit>(2).at(0).verdicts.size() == 1);
    CHECK(it.sent<commit>(4).empty());
    CHECK(commits.is_drained());
  }
}

TEST_CASE("session_relay: only the end of a session waits for a quorum", "[leading]") {
  leading_fixture it;
  auto& voter = it.add(2);
  session_relay sessions{it.shared, it.learners, it.pings};
  sessions.answer({2}, {{10, false}, {11, true}});
  REQUIRE(it.sent<session_answers>(2).size() == 1);
  CHECK(it.sent<session_answers>(2)[0].answers == std::vector{claim_answer{11, true}});
  REQUIRE(it.pings.answered(voter, pong{1}));
  it.pings.confirm_if_answered(1);

  SECTION("the confirmation releases the answer") {
    sessions.confirmed(1);
    CHECK(it.sent<session_answers>(2).at(1).answers == std::vector{claim_answer{10, false}});
  }
  SECTION("a later conversation does not receive it") {
    sessions.forget({2});
    sessions.confirmed(1);
    CHECK(it.sent<session_answers>(2).size() == 1);
  }
}

TEST_CASE("digest_checker: a quorum decides which tree is right", "[leading]") {
  leading_fixture it;
  it.add(2);
  it.add(3);
  digest_checker digests{it.shared, it.term, it.learners};
  const auto at = zxid::of(2, 512);
  REQUIRE(!digests.record({1}, {at, 100}));
  REQUIRE(!digests.record({2}, {at, 200}));
  CHECK(it.out.empty());

  SECTION("against a learner") {
    CHECK(!digests.record({3}, {at, 100}));
    CHECK(it.sent<tree_differs>(2).size() == 1);
    CHECK(it.removed == std::vector{server_id{2}});
  }
  SECTION("against the leader") {
    CHECK(digests.record({3}, {at, 200}));
    CHECK(digests.distrusts_tree());
  }
  SECTION("without a learner that has left") {
    digests.forget({2});
    CHECK(!digests.record({3}, {at, 200}));
  }
}

TEST_CASE("handover: the successor has the whole history", "[leading]") {
  leading_fixture it;
  it.log.recovered(leading_fixture::txn_at(2, 1), true);
  it.add(2).durable = it.log.last();
  it.add(3);
  it.add(4).durable = it.log.last();
  handover request{it.shared, it.term, it.learners};

  SECTION("it is a voter, and is named when all is committed") {
    request.start("test", {});
    CHECK(!request.successor(false));
    CHECK(request.successor(true) == server_id{2});
  }
  SECTION("a lagging heir gets half of sync_limit") {
    request.start("test", {3});
    it.now = it.now + it.fixed.sync_limit / 2;
    CHECK(!request.successor(true));
    it.now = it.now + 1ms;
    CHECK(request.successor(true) == server_id{});
  }
}

}  // namespace troupe::broadcast::zab
