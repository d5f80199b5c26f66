#include <catch2/catch.hpp>

#include "actors/broadcast/peer_outbox.hpp"
#include "test/unit/broadcast/zab_script.hpp"

namespace troupe::broadcast::zab {

TEST_CASE("peer outbox: a step's messages leave together, over existing links", "[zab_parts]") {
  peer_outbox outbox{1024};
  outbox.link_up(two, 20);
  outbox.add(two, {1, entries{{txn(1, 1)}}});
  outbox.add(three, {1, ping{1}});
  outbox.add(two, {1, ping{2}});
  std::vector<role::peer::send> sent;
  const auto collect = [&](role::peer::send&& batch) { sent.push_back(std::move(batch)); };
  outbox.flush(collect);
  outbox.link_up(three, 30);
  outbox.flush(collect);

  REQUIRE(sent.size() == 1);
  CHECK(sent[0].to == two);
  CHECK(sent[0].link == 20);
  REQUIRE(sent[0].messages.size() == 2);
  CHECK(name_of(codec::decode(sent[0].messages[0])->body) == "entries");
  CHECK(name_of(codec::decode(sent[0].messages[1])->body) == "ping");
}

TEST_CASE("peer outbox: a program of the previous release gets no complaint", "[zab_parts]") {
  peer_outbox outbox{1024};
  outbox.link_up(two, 20, true, min_level);
  outbox.link_up(three, 30, true, feature_level::v0_9);
  for (const auto peer : {two, three})
    outbox.add(peer, {0, leader_complaint{}}, true);
  std::vector<server_id> receivers;
  outbox.flush([&](role::peer::send&& batch) { receivers.push_back(batch.to); });
  CHECK(receivers == std::vector{three});
}

TEST_CASE("peer outbox: all learners share a large transaction, if the links take tails",
          "[zab_parts]") {
  const bool takes_tails = GENERATE(true, false);
  const encoded_txn large{zxid::of(1, 1), blob{std::string(codec::min_shared_txn_bytes, 'x')}};
  peer_outbox outbox{1024};
  outbox.link_up(two, 20, takes_tails);
  outbox.link_up(three, 30, takes_tails);
  for (const auto learner : {two, three}) {
    outbox.add(learner, {learner.value, ping{1}});
    outbox.add(learner, {learner.value, entries{{large}}});
    outbox.add(learner, {learner.value, ping{2}});
  }
  std::vector<role::peer::send> sent;
  outbox.flush([&](role::peer::send&& batch) { sent.push_back(std::move(batch)); });

  REQUIRE(sent.size() == 2);
  for (const auto& batch : sent) {
    REQUIRE(batch.messages.size() == 3);
    std::string bytes{batch.messages[1].view()};
    REQUIRE(batch.tails.size() == (takes_tails ? 2U : 0U));
    if (takes_tails) {
      CHECK(batch.tails[0].empty());
      REQUIRE(batch.tails[1].size() == 1);
      CHECK(bool{batch.tails[1][0].view().data() == large.body.view().data()});
      bytes += batch.tails[1][0].view();
    }
    CHECK(bool{bytes == codec::encode({batch.to.value, entries{{large}}}).view()});
  }
}

TEST_CASE("peer outbox: the end of an old link leaves the new one open", "[zab_parts]") {
  peer_outbox outbox{1024};
  outbox.link_up(two, 20);
  outbox.link_up(two, 21);
  CHECK_FALSE(outbox.is_current(two, 20));
  CHECK_FALSE(outbox.link_down(two, 20));
  CHECK(outbox.is_current(two, 21));
  CHECK(outbox.link_down(two, 21));
  CHECK(outbox.links().empty());
}

}  // namespace troupe::broadcast::zab
