/// The behaviour of a queue, in virtual time.
#include <catch2/catch.hpp>

#include "core/curator_frame.hpp"
#include "queue_world.hpp"

namespace queue_tests {

TEST_CASE("messages come by priority, then in order, and not before their delay", "[simulation]") {
  world test;
  test.put("late", {.priority = 0, .delay_ms = 5000});
  test.put("a");
  test.put("b");
  test.put("urgent", {.priority = 5});
  CHECK(test.drain() == texts{"urgent", "a", "b"});
  test.run_for(5s);
  CHECK(test.drain() == texts{"late"});
}

TEST_CASE("a receipt is stale after its visibility timeout, unless that is extended",
          "[simulation]") {
  world test;
  test.put("a");
  const auto first = test.take({}, 1000);
  const auto second = test.take({.wait_ms = 5000}, 1000);
  CHECK(test.ack(first) == error_code::fenced);
  CHECK(test.finish(test.begin_with_receipt(&methods::extendRequest, second)).error ==
        error_code::ok);
  test.run_for(5s);
  CHECK(test.take().empty());
  CHECK(test.ack(second) == error_code::ok);
  CHECK(test.ack(second) == error_code::fenced);
  CHECK(test.ack("nonsense") == error_code::bad_arguments);
}

TEST_CASE("a failing message becomes a dead letter, unblocks its group, and can return",
          "[simulation]") {
  world test{", max_deliveries: 2"};
  test.put("poison", {.group = "g"});
  test.put("next", {.priority = 0, .group = "g"});
  CHECK_FALSE(test.nack(test.take())->getDead());
  CHECK(test.nack(test.take())->getDead());
  CHECK(test.drain() == texts{"next"});
  CHECK(test.on_queue(&methods::deleteRequest).error == error_code::not_empty);
  CHECK(test.on_queue(&methods::redriveRequest)->getMoved() == 1);
  CHECK(test.drain() == texts{"poison"});
  CHECK(test.on_queue(&methods::deleteRequest).error == error_code::ok);
  CHECK(test.on_queue(&methods::statsRequest).error == error_code::no_node);
}

TEST_CASE("a take acknowledges first, reports stale receipts, and then does not wait",
          "[simulation]") {
  world test;
  test.put("first", {.group = "g"});
  test.put("second", {.group = "g"});
  const auto first = test.take();
  CHECK(test.finish(test.begin_take({}, 0, 1, {first, "nonsense"})).error ==
        error_code::bad_arguments);
  const auto next = test.finish(test.begin_take({}, 0, 10, {"gone:1", first, first}));
  CHECK(texts_of(next->getStale()) == texts{"gone:1", first});
  REQUIRE(next->getMessages().size() == 1);
  CHECK(troupe::sdk::view_of(next->getMessages()[0].getData()) == "second");
  const texts acks{next->getMessages()[0].getReceipt().cStr()};
  for (int attempt = 0; attempt < 2; ++attempt) {
    const auto last = test.finish(test.begin_take({.wait_ms = -1, .request_id = 7}, 0, 1, acks));
    CHECK(last->getMessages().size() + last->getStale().size() == 0);
  }
  CHECK(test.on_queue(&methods::deleteRequest).error == error_code::ok);
}

TEST_CASE("a message that crashes its consumers takes no neighbour to the dead letters",
          "[simulation]") {
  world test{", max_deliveries: 4"};
  for (const auto* data : {"a", "poison", "b"})
    test.put(data);
  const bool by_timeout = GENERATE(false, true);
  const auto crash = [&] {
    if (!by_timeout) REQUIRE(test.ensemble().client(1).close());
    test.run_for(2s);
  };
  const auto take = [&] { return test.take_many(10, {test.session(1)}, by_timeout ? 1000 : 0); };
  for (int losses = 0; losses < 2; ++losses) {
    REQUIRE(take().size() == 3);
    crash();
  }
  test.put("c");
  for (const bool is_poison : {false, true, true, false, false}) {
    const auto receipts = take();
    REQUIRE(receipts.size() == 1);
    if (is_poison)
      crash();
    else
      CHECK(test.ack(receipts[0]) == error_code::ok);
  }
  CHECK(test.on_queue(&methods::redriveRequest)->getMoved() == 1);
  CHECK(test.drain() == texts{"poison"});
}

TEST_CASE("a last retry after ordinary failures shares its batch", "[simulation]") {
  world test{", max_deliveries: 2"};
  test.put("unlucky");
  REQUIRE_FALSE(test.nack(test.take())->getDead());
  test.put("before", {.priority = 0});
  test.put("behind");
  const auto taken = test.finish(test.begin_take({}, 0, 10));
  REQUIRE(taken->getMessages().size() == 3);
  CHECK_FALSE(taken->getMessages()[1].getAlone());
  CHECK(test.nack(taken->getMessages()[1].getReceipt().cStr())->getDead());
}

TEST_CASE("a last retry after a lost delivery shares no batch", "[simulation]") {
  world test{", max_deliveries: 3"};
  test.put("unlucky");
  const int lost_delivery = GENERATE(1, 2);
  for (int delivery = 1; delivery <= 2; ++delivery) {
    const auto receipt = test.take({}, 1000);
    if (delivery == lost_delivery)
      test.run_for(2s);
    else
      REQUIRE_FALSE(test.nack(receipt)->getDead());
  }
  test.put("poison before", {.priority = 0});
  test.put("poison behind");
  CHECK(test.take_many(10, {}, 1000).size() == 1);
  const auto last = test.finish(test.begin_take({}, 0, 10));
  REQUIRE(last->getMessages().size() == 1);
  CHECK(troupe::sdk::view_of(last->getMessages()[0].getData()) == "unlucky");
  CHECK(last->getMessages()[0].getAlone());
  CHECK(test.nack(last->getMessages()[0].getReceipt().cStr())->getDead());
}

TEST_CASE("a queue without retries still delivers batches", "[simulation]") {
  world test{", max_deliveries: 1"};
  test.fill(3);
  CHECK(test.take_many(10).size() == 3);
}

TEST_CASE("a release costs no delivery, and keeps the order of a group", "[simulation]") {
  world test{", max_deliveries: 1"};
  test.put("first", {.group = "g"});
  test.put("second", {.group = "g"});
  for (int i = 0; i < 2; ++i)
    test.finish(test.begin_with_receipts(&methods::releaseRequest, test.take_many(10)));
  CHECK(test.on_queue(&methods::peekRequest)->getMessages()[0].getDeliveries() == 0);
  CHECK(test.drain() == texts{"first", "second"});
}

TEST_CASE("batches of receipts may cover more data than one transaction holds", "[simulation]") {
  world test;
  for (int i = 0; i < 20; ++i)
    test.put(std::string(250'000, 'x'));
  texts receipts{"gone:1"};
  while (receipts.size() <= 20) {
    const auto batch = test.take_many(500, {}, 10'000);
    REQUIRE(batch.size() == 4);
    receipts.insert(receipts.end(), batch.begin(), batch.end());
  }
  CHECK(test.extend_many(receipts, 60'000) == texts{"gone:1"});
  test.run_for(11s);
  CHECK(test.on_queue(&methods::statsRequest)->getStats().getInFlight() == 20);
  test.finish(test.begin_with_receipts(&methods::releaseRequest, receipts));
  CHECK(test.on_queue(&methods::statsRequest)->getStats().getReady() == 20);
}

TEST_CASE("the messages of one take time out one by one after extensions", "[simulation]") {
  world test;
  for (const auto* data : {"unchanged", "longer", "shorter", "acked"})
    test.put(data);
  const auto receipts = test.take_many(4, {}, 10'000);
  test.extend_many({receipts.at(1)}, 20'000);
  test.extend_many({receipts.at(2), receipts.at(3)}, 2000);
  test.ack(receipts.at(3));
  for (const auto* due : {"shorter", "unchanged", "longer"}) {
    test.run_for(7s);
    CHECK(test.drain() == texts{due});
  }
}

TEST_CASE("a deduplication id holds for its window", "[simulation]") {
  world test{", dedup_window: 10s"};
  const std::string id = test.put("a", {.dedup_id = "k"})->getIds()[0];
  CHECK(test.drain() == texts{"a"});
  CHECK(test.put("b", {.dedup_id = "k"})->getIds()[0].cStr() == id);
  test.run_for(11s);
  test.put("c", {.dedup_id = "k"});
  CHECK(test.drain() == texts{"c"});
  test.on_queue(&methods::deleteRequest);
  test.put("d", {.dedup_id = "k"});
  CHECK(test.drain() == texts{"d"});
}

TEST_CASE("a take gets past more expired messages than one transaction can delete",
          "[simulation]") {
  world test;
  test.fill(500, 100);
  test.fill(500, 100);
  test.put("alive");
  test.run_for(100ms);
  CHECK(test.drain() == texts{"alive"});
  test.fill(500, 100);
  test.run_for(3s);
  CHECK(test.on_queue(&methods::statsRequest)->getStats().getReady() == 0);
}

TEST_CASE("one message ends the oldest of the waiting calls", "[simulation]") {
  world test;
  const auto first = test.begin_take({.wait_ms = -1}), second = test.begin_take({.wait_ms = -1});
  test.run_for(100ms);
  test.put("a");
  CHECK(test.finish(first)->getMessages().size() == 1);
  test.run_for(1s);
  CHECK_FALSE(test.is_answered(second));
  test.put("b");
  CHECK(test.finish(second)->getMessages().size() == 1);
}

TEST_CASE("the end of a session returns its messages and no others", "[simulation]") {
  world test;
  test.put("mine");
  test.put("other");
  const auto receipt = test.take({test.session(1)});
  test.take({test.session(2)});
  REQUIRE(test.ensemble().client(1).close());
  test.run_for(1s);
  CHECK(test.ack(receipt) == error_code::fenced);
  CHECK(test.drain() == texts{"mine"});
}

TEST_CASE("a new leader expires and releases the messages of its predecessor", "[simulation]") {
  world test;
  const auto leader = test.ensemble().leader().value(), follower = leader % 3 + 1;
  const auto session = test.session(follower);
  test.fill(100);
  test.finish(test.begin_take({}, 600'000, 100));
  test.put("before");
  test.put("after");
  test.take({session}, 600'000);
  test.fill(250, 20'000);
  test.fill(250, 10'000);
  test.ensemble().crash(leader);
  const auto receipt = test.take({session}, 600'000);
  REQUIRE(test.finish(test.begin_with_receipt(&methods::extendRequest, receipt)).error ==
          error_code::ok);
  test.run_for(12s);
  CHECK(test.on_queue(&methods::statsRequest)->getStats().getReady() == 250);
  REQUIRE(test.ensemble().client(follower).close());
  test.run_for(10s);
  CHECK(test.on_queue(&methods::statsRequest)->getStats().getReady() == 2);
  CHECK(test.drain() == texts{"before", "after"});
}

TEST_CASE("a group goes on after a ZooKeeper client has deleted its message", "[simulation]") {
  const bool curator = GENERATE(false, true);
  world test{curator ? ", format: curator" : ""};
  const std::string id = test.put("first", {.group = "g"})->getIds()[0];
  test.put("second", {.group = "g"});
  test.run_for(3s);
  test.zookeeper_client().remove((curator ? "/queues/q/" : "/queues/q/entries/") + id);
  test.run_for(2s);
  CHECK(test.drain() == texts{"second"});
}

TEST_CASE("an extension moves a message to the caller's session", "[simulation]") {
  world test;
  test.put("a");
  const auto receipt = test.take({.session = test.session(1)});
  REQUIRE(test.call(&methods::extendRequest, {.session = test.session(2)},
                    [&](auto params) {
                      params.setQueue("q");
                      params.setReceipt(receipt);
                    })
              .error == error_code::ok);
  test.ensemble().client(1).close();
  test.run_for(1s);
  CHECK(test.drain().empty());
  test.ensemble().client(2).close();
  test.run_for(1s);
  CHECK(test.drain() == texts{"a"});
}

TEST_CASE("a redrive keeps the order of a group with mixed priorities", "[simulation]") {
  world test{", max_deliveries: 1"};
  test.put("first", {.priority = 200, .group = "g"});
  test.put("second", {.priority = 5, .group = "g"});
  test.put("third", {.priority = 200, .group = "g"});
  test.put("fourth", {.priority = 100, .group = "g"});
  for (int i = 0; i < 4; ++i)
    REQUIRE(test.nack(test.take())->getDead());
  const auto page_size = GENERATE(1U, 500U);
  for (unsigned moved = 0; moved < 4; moved += page_size) {
    test.call(&methods::redriveRequest, {}, [&](auto params) {
      params.setQueue("q");
      params.setMax(page_size);
    });
  }
  CHECK(test.drain() == texts{"first", "second", "third", "fourth"});
}

TEST_CASE("a purge keeps later messages and those in flight", "[simulation]") {
  world test;
  test.put("taken");
  const auto receipt = test.take();
  test.put("first", {.group = "g"});
  test.put("second", {.group = "g"});
  test.put("delayed", {.delay_ms = 500});
  test.fill(500);
  const auto purge =
      test.begin(&methods::purgeRequest, {}, [](auto params) { params.setQueue("q"); });
  test.put("later", {.group = "g"});
  CHECK(test.finish(purge)->getMessages() == 503);
  test.run_for(1s);
  CHECK(test.drain() == texts{"later"});
  CHECK(test.ack(receipt) == error_code::ok);
}

TEST_CASE("limits and ACLs of a queue refuse a call, and change nothing", "[simulation]") {
  world test{", max_messages: 2, max_message_bytes: 4B, max_queues: 1"};
  const auto large = test.put("large");
  CHECK((large.error == error_code::limit_exceeded && large.about.limit == 4));
  test.put("a");
  test.put("b");
  CHECK_THAT(test.put("c").why, Catch::Contains("max_messages"));
  CHECK_THAT(test.call(&methods::putRequest, {},
                       [](auto params) {
                         params.setQueue("another");
                         params.initMessage().initData(1);
                       })
                 .why,
             Catch::Contains("max_queues"));
  const auto allow = [&](std::int32_t permissions) {
    test.zookeeper_client().write(
        troupe::set_acl_op{"/queues/q", {{permissions, {"world", "anyone"}}}, -1});
  };
  allow(troupe::permission_create | troupe::permission_admin);
  CHECK(test.finish(test.begin_take()).error == error_code::no_auth);
  CHECK(test.on_queue(&methods::peekRequest).error == error_code::no_auth);
  allow(troupe::permission_all);
  CHECK(test.drain() == texts{"a", "b"});
}

TEST_CASE("the znode with a queue's ACL stays while the queue has messages", "[simulation]") {
  world test{", format: curator"};  // In this format, the znode has no other children.
  test.put("secret", {.delay_ms = 1000});
  CHECK(test.zookeeper_client().remove("/queues/q") == error_code::no_auth);
  test.on_queue(&methods::purgeRequest);
  CHECK(test.zookeeper_client().remove("/queues/q") == error_code::ok);
}

TEST_CASE("a queue in another format than its mount is refused", "[simulation]") {
  const bool curator = GENERATE(false, true);
  world test{curator ? ", format: curator" : ""};
  test.put("a");
  test.zookeeper_client().create(curator ? "/queues/q/entries" : "/queues/q/queue-0000000001");
  CHECK_THAT(test.on_queue(&methods::statsRequest).why,
             Catch::Contains("does not have the format of its mount"));
}

TEST_CASE("a message that kazoo has claimed is skipped until the claim ends", "[simulation]") {
  world test;
  const std::string id = test.put("first", {.group = "g"})->getIds()[0];
  test.put("second", {.group = "g"});
  auto& kazoo = test.zookeeper_client();
  REQUIRE(kazoo.create("/queues/q/taken/" + id) == error_code::ok);
  const auto waiting = test.begin_take({.wait_ms = -1});
  test.run_for(2s);
  CHECK_FALSE(test.is_answered(waiting));
  const bool consumed = GENERATE(false, true);
  if (consumed) kazoo.remove("/queues/q/entries/" + id);
  kazoo.remove("/queues/q/taken/" + id);
  CHECK(troupe::sdk::view_of(test.finish(waiting)->getMessages()[0].getData()) ==
        (consumed ? "second" : "first"));
}

TEST_CASE("each item of a Curator znode is a message, and a malformed znode a dead letter",
          "[simulation]") {
  world test{", format: curator"};
  test.put("native");
  const std::vector<std::string_view> items{"a", "b"};
  test.zookeeper_client().create("/queues/q/queue-0000000001", "garbage");
  test.zookeeper_client().create("/queues/q/queue-0000000002", queues::write_frame(items));
  CHECK(test.drain() == texts{"native", "a", "b"});
  CHECK(test.on_queue(&methods::statsRequest)->getStats().getDead() == 1);
}

TEST_CASE("visibility, delays and TTLs count elapsed time", "[simulation][clock]") {
  const auto step = GENERATE(as<troupe::milliseconds>{}, -45s, 8760h);
  world test;
  test.step_calendar(-step);
  test.put("taken");
  REQUIRE_FALSE(test.take({}, 100'000).empty());
  test.put("delayed", {.delay_ms = 100'000});
  test.put("expiring", {.ttl_ms = 100'000});
  test.step_calendar(2 * step);
  const auto ready = test.on_queue(&methods::peekRequest);
  REQUIRE(ready->getMessages().size() == 1);
  CHECK(troupe::sdk::view_of(ready->getMessages()[0].getData()) == "expiring");
  CHECK(test.on_queue(&methods::statsRequest)->getStats().getNextAgeMs() / 10'000 == 7);
  const auto in_flight = test.on_queue(&methods::inFlightRequest);
  REQUIRE(in_flight->getDeliveries().size() == 1);
  const auto held = in_flight->getDeliveries()[0];
  const auto shown = troupe::milliseconds{held.getDeadlineMs() - held.getTakenAtMs()};
  CHECK(std::chrono::abs(shown - 100s - 2 * step) < 2s);
  test.run_for(32s);
  CHECK(test.drain() == texts{"taken", "delayed"});
}

}  // namespace queue_tests
