/// Queues that ZooKeeper clients use in other ways than the mount's format provides for.
#include <catch2/catch.hpp>

#include <troupe/base/prng.hpp>

#include "core/curator_frame.hpp"
#include "core/message_names.hpp"
#include "message_name_bounds.hpp"
#include "queue_world.hpp"

namespace queue_tests {
namespace {

/// Returns the name that Curator's delay queue gives a message.
std::string delayed_name(std::int64_t due_ms) {
  auto name = queues::behind_curator_delays(due_ms);
  name.back() = '|';
  return name + "0000000001";
}

/// Creates the znodes `PREFIX100000`, `PREFIX100001` and so on.
void create_many(world& test, const std::string& prefix, int count) {
  const troupe::acl open{{troupe::permission_all, {"world", "anyone"}}};
  for (int first = 0; first < count; first += 500) {
    troupe::multi_op batch;
    for (int number = first; number < first + 500; ++number) {
      batch.items.emplace_back(
          troupe::create_op{prefix + std::to_string(100'000 + number), {}, open});
    }
    const auto results = test.zookeeper_client().write(std::move(batch));
    REQUIRE(results.value().front().error == error_code::ok);
  }
}

/// A queue whose first messages, of priority 50, are all held by kazoo's consumers.
struct claimed_world : world {
  claimed_world() {
    put("makes the queue");
    drain();
    create_many(*this, "/queues/q/taken/entry-050-0000", 20'000);
    create_many(*this, "/queues/q/entries/entry-050-0000", 20'000);
  }
};

}  // namespace

TEST_CASE("take and peek find a message behind any number of claimed ones", "[simulation]") {
  claimed_world test;
  test.put("last");
  const auto peeked = test.on_queue(&methods::peekRequest);
  REQUIRE(peeked->getMessages().size() == 1);
  CHECK(troupe::sdk::view_of(peeked->getMessages()[0].getData()) == "last");
  CHECK(test.drain() == texts{"last"});
}

TEST_CASE("a waiting take gets a message that arrives among those it has skipped", "[simulation]") {
  claimed_world test;
  for (const auto pause : {0ms, 1ms, 2ms, 5ms, 10ms}) {
    const auto waiting = test.begin_take({.wait_ms = 10'000});
    test.run_for(pause);
    test.put("first", {.priority = 1});
    const auto taken = test.finish(waiting);
    REQUIRE(taken->getMessages().size() == 1);
    test.ack(taken->getMessages()[0].getReceipt());
  }
}

TEST_CASE("a take passes all pending messages of Curator's delay queue", "[simulation]") {
  world test{", format: curator"};
  test.put("now");
  const auto now = test.on_queue(&methods::peekRequest)->getMessages()[0].getPutAtMs();
  create_many(test, "/queues/q/" + delayed_name(now + 3'600'000), 3'000);
  const std::string_view item = "with an id";
  REQUIRE(test.zookeeper_client().create("/queues/q/queue-|order-7|0000000001",
                                         queues::write_frame({&item, 1})) == error_code::ok);
  CHECK(test.drain() == texts{"now", "with an id"});
}

TEST_CASE("only the names of Curator's delay queue have a due time") {
  constexpr std::int64_t now = 0x18BCFE56800;
  CHECK(queues::pending_curator_delay("queue-|18BCFE56801|0000000007", now) == now + 1);
  for (const auto* name : {"queue-|18BCFE56800|0000000007", "queue-0000000007", "queue-|order-7|01",
                           "queue-|FFFFFFFFFFF|01", "queue-|18BCFE56801", "queue-|", ""})
    CHECK_FALSE(queues::pending_curator_delay(name, now));
  troupe::prng random{1};
  for (int i = 0; i < 1000; ++i) {
    const auto due = now - 5000 + static_cast<std::int64_t>(random.below(10'000));
    const auto name = delayed_name(due);
    CHECK(queues::pending_curator_delay(name, now).value_or(now) == std::max(due, now));
    CHECK((name > queues::behind_curator_delays(now)) == (due > now));
  }
}

TEST_CASE("the bounds of a changed or cut name keep their order") {
  constexpr std::string_view alphabet = "09AFaf|-.}\xff";
  troupe::prng random{1};
  for (int i = 0; i < 2000; ++i) {
    std::string name = i % 2 == 0 ? "queue-|18BCFE56801|0000000007" : "entry-100-0000000007";
    name[random.below(name.size())] = alphabet[random.below(alphabet.size())];
    name.resize(std::min<std::size_t>(name.size(), random.below(40)));
    INFO(name);
    REQUIRE(has_ordered_bounds(name));
  }
}

TEST_CASE("a message of Curator's delay queue wakes a take when it is due", "[simulation]") {
  world test{", format: curator"};
  test.put("now");
  const auto now = test.on_queue(&methods::peekRequest)->getMessages()[0].getPutAtMs();
  const std::string_view item = "tomorrow";
  REQUIRE(test.zookeeper_client().create("/queues/q/" + delayed_name(now + 20'000),
                                         queues::write_frame({&item, 1})) == error_code::ok);
  CHECK(test.drain() == texts{"now"});
  const auto waiting = test.begin_take({.wait_ms = -1});
  test.run_for(10s);
  CHECK_FALSE(test.is_answered(waiting));
  CHECK(troupe::sdk::view_of(test.finish(waiting)->getMessages()[0].getData()) == item);
}

TEST_CASE("kazoo's plain Queue is refused, and keeps its messages", "[simulation]") {
  world test{GENERATE(false, true) ? ", format: curator" : ""};
  test.put("makes the mount");
  auto& kazoo = test.zookeeper_client();
  REQUIRE(kazoo.create("/queues/plain") == error_code::ok);
  REQUIRE(kazoo.create("/queues/plain/entry-100-0000000000", "a") == error_code::ok);
  const auto deleted =
      test.call(&methods::deleteRequest, {}, [](auto params) { params.setQueue("plain"); });
  CHECK_THAT(deleted.why, Catch::Contains("plain Queue"));
  CHECK(kazoo.children("/queues/plain") == texts{"entry-100-0000000000"});
}

TEST_CASE("a recursive deletion removes nothing while a message is in flight", "[simulation]") {
  world test;
  test.put("taken");
  const std::string ready = test.put("ready")->getIds()[0];
  const std::string claimed = test.put("claimed")->getIds()[0];
  const auto receipt = test.take();
  auto& kazoo = test.zookeeper_client();
  CHECK(kazoo.remove("/queues/q/entries/" + ready) == error_code::no_auth);
  CHECK(kazoo.remove("/queues/q/taken") == error_code::no_auth);

  // A kazoo consumer is not hindered.
  REQUIRE(kazoo.create("/queues/q/taken/" + claimed) == error_code::ok);
  CHECK(kazoo.remove("/queues/q/entries/" + claimed) == error_code::ok);
  CHECK(kazoo.remove("/queues/q/taken/" + claimed) == error_code::ok);

  test.ack(receipt);
  for (const auto& path : texts{"/entries/" + ready, "/entries", "/taken", ""})
    CHECK(kazoo.remove("/queues/q" + path) == error_code::ok);
}

}  // namespace queue_tests
