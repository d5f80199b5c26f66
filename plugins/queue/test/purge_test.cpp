/// Calls that arrive while the clean-up of a purge is still running.
#include <catch2/catch.hpp>

#include <troupe/testing/memory_tree.hpp>

#include "purge_marks.hpp"
#include "queue_world.hpp"

namespace queue_tests {
namespace {

struct purge_world : world {
  using world::world;

  void put_old(unsigned count, const put_options& how = {}) {
    for (; count > 0; count -= std::min(count, 500U)) {
      call(&methods::putRequest, {}, [&](auto params) {
        params.setQueue("q");
        for (auto message : params.initMessages(std::min(count, 500U))) {
          message.setData(troupe::sdk::data_of(std::string_view{"old"}));
          message.setGroup(how.group);
          message.setDelayMs(how.delay_ms);
        }
      })->getIds();
    }
  }
  /// Needs `max_deliveries: 1`.
  void bury_ready() {
    while (!take_many(500, {}, 1).empty())
      run_for(100ms);
  }

  /// Slows the links down, so that a step of the clean-up takes as long as a call.
  std::uint32_t purge(bool dead = false, std::uint64_t request_id = 0) {
    auto& members = ensemble();
    for (std::uint32_t member = 1; member <= 3; ++member) {
      members.world().network().delay(members.server(member).host(),
                                      members.server(member % 3 + 1).host(), 20ms);
    }
    const auto reply = call(&methods::purgeRequest, {.request_id = request_id}, [&](auto params) {
      params.setQueue("q");
      params.setDead(dead);
    });
    return reply->getMessages();
  }
  auto begin_await(std::int64_t wait_ms) {
    return begin(&methods::awaitPurgeRequest, {.wait_ms = wait_ms},
                 [](auto params) { params.setQueue("q"); });
  }
  bool is_cleaning() { return !finish(begin_await(0))->getDone(); }
  void await_clean_up() { REQUIRE(finish(begin_await(-1))->getDone()); }

  /// Ready, in flight, delayed, blocked and dead.
  std::vector<std::uint32_t> counts() {
    const auto reply = on_queue(&methods::statsRequest);
    const auto stats = reply->getStats();
    return {stats.getReady(), stats.getInFlight(), stats.getDelayed(), stats.getBlocked(),
            stats.getDead()};
  }
  texts peek(bool dead = false) {
    const auto reply = call(&methods::peekRequest, {}, [&](auto params) {
      params.setQueue("q");
      params.setDead(dead);
    });
    texts all;
    for (const auto message : reply->getMessages())
      all.emplace_back(troupe::sdk::view_of(message.getData()));
    return all;
  }
};

using counts = std::vector<std::uint32_t>;

}  // namespace

TEST_CASE("no take or lookup finds a purged message during the clean-up", "[simulation]") {
  purge_world test{GENERATE(", max_messages: 8000", ", max_messages: 8000, format: curator")};
  test.put_old(8000);
  REQUIRE(test.purge() == 8000);
  CHECK(test.counts() == counts{0, 0, 0, 0, 0});
  REQUIRE(test.put("later").error == error_code::ok);
  CHECK(test.counts() == counts{1, 0, 0, 0, 0});
  REQUIRE(test.is_cleaning());
  SECTION("peek") { CHECK(test.peek() == texts{"later"}); }
  SECTION("take") { CHECK(test.drain() == texts{"later"}); }
  SECTION("a second purge") {
    CHECK(test.purge() == 1);
    CHECK(test.drain().empty());
  }
  SECTION("max_messages") {
    test.put_old(7999);
    CHECK(test.put("too many").error == error_code::limit_exceeded);
  }
}

TEST_CASE("purged messages do not come due or get unblocked", "[simulation]") {
  purge_world test;
  test.put("held", {.group = "g"});
  test.put("returned");
  const auto receipts = test.take_many(2);
  test.put_old(8000, {.group = "g"});
  test.put_old(10, {.delay_ms = 3'600'000});
  // The timer is due right after the purge, and the clean-up begins with the blocked messages.
  const auto delayed = test.begin_put("old", {.delay_ms = 20});
  REQUIRE(test.purge() == 8011);
  REQUIRE(test.is_answered(delayed));
  test.put("next", {.group = "g"});
  CHECK(test.counts() == counts{0, 2, 0, 1, 0});
  REQUIRE(test.ack(receipts.at(0)) == error_code::ok);
  REQUIRE(test.nack(receipts.at(1)).error == error_code::ok);
  REQUIRE(test.is_cleaning());
  CHECK(test.drain() == texts{"returned", "next"});
  test.await_clean_up();
  test.put("last", {.group = "g"});
  CHECK(test.drain() == texts{"last"});
  CHECK(test.counts() == counts{0, 0, 0, 0, 0});
}

TEST_CASE("purged dead letters are neither shown nor redriven", "[simulation]") {
  purge_world test{", max_deliveries: 1"};
  test.put_old(6000);
  test.bury_ready();
  test.put("later");
  const auto receipt = test.take();
  REQUIRE(test.purge(true) == 6000);
  REQUIRE(test.nack(receipt)->getDead());
  CHECK(test.counts() == counts{0, 0, 0, 0, 1});
  REQUIRE(test.is_cleaning());
  SECTION("peek") { CHECK(test.peek(true) == texts{"later"}); }
  SECTION("redrive") {
    const auto moved = test.on_queue(&methods::redriveRequest);
    CHECK((moved->getMoved() == 1 && moved->getRemaining() == 0));
    CHECK(test.drain() == texts{"later"});
  }
}

TEST_CASE("a queue can be deleted right after its purge", "[simulation]") {
  purge_world test;
  test.put_old(2000, {.group = "g"});
  test.put_old(3000);
  test.purge();
  REQUIRE(test.is_cleaning());
  CHECK(test.on_queue(&methods::deleteRequest).error == error_code::ok);
  test.put("later");
  test.run_for(1s);
  CHECK(test.drain() == texts{"later"});
}

TEST_CASE("a purge outlasts its leader, and its retry keeps later messages", "[simulation]") {
  purge_world test;
  test.put_old(8000);
  REQUIRE(test.purge(false, 77) == 8000);
  test.put("later");
  REQUIRE(test.is_cleaning());
  const auto waiting = test.begin_await(-1);
  test.ensemble().crash(test.ensemble().leader().value());
  CHECK(test.purge(false, 77) == 8000);
  REQUIRE(test.is_cleaning());
  SECTION("a take") { CHECK(test.drain() == texts{"later"}); }
  SECTION("the clean-up alone") {
    CHECK(test.finish(waiting)->getDone());
    CHECK(test.zookeeper_client().children("/queues/q/entries").size() == 1);
  }
}

TEST_CASE("the stored cut-offs keep their format, and garbage purges nothing") {
  using queues::state;
  constexpr std::string_view frozen_marks = "1 59800\n1 7\n0 0\n2 300\n";  // It never changes.
  const troupe::sdk::znode node{"/queues/.sdk/data/queues/q/purge"};
  troupe::testing::memory_tree tree;
  const auto read = [&](std::string_view stored) {
    tree.run([&](auto& view) { troupe::sdk::txn{view, "/queues"}.put(node, stored); });
    return tree.run([&](auto& view) {
      troupe::sdk::txn in{view, "/queues"};
      return queues::purge_marks{in, node};
    });
  };
  for (const auto* garbage : {"", "x", "1 1\n", "1 1\n1 1\n1 1\n1 1", "99 1\n0 0\n0 0\n0 0\n"})
    CHECK_FALSE(read(garbage).is_active());
  auto marks = read(frozen_marks);
  CHECK((marks.cutoff(state::ready) == 1 && marks.remaining(state::ready) == 59800));
  CHECK((marks.cutoff(state::blocked) == 0 && marks.remaining(state::delayed) == 7));
  CHECK((marks.cutoff(state::dead) == 2 && marks.remaining() == 60107));
  marks.end(state::dead, 1);  // An earlier purge ends.
  marks.begin(state::delayed, 1, 7);
  tree.run([&](auto& view) {
    troupe::sdk::txn in{view, "/queues"};
    in.remove(node);
    marks.save(in);
    CHECK(in.find(node).value().data.view() == frozen_marks);
  });
}

}  // namespace queue_tests
