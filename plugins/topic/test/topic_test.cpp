/// A topic on three simulated servers.
#include <catch2/catch.hpp>

#include <filesystem>
#include <fstream>
#include <iterator>
#include <string>
#include <vector>

#include <troupe/base/text.hpp>
#include <troupe/testing/memory_tree.hpp>
#include <troupe/testing/recipe_fixture.hpp>

#include "component.hpp"
#include "schemas/topic.capnp.h"
#include "topic_store.hpp"

namespace {

using namespace std::chrono_literals;
using troupe::error_code;
using troupe::testing::call_settings;
using methods = troupe::api::topics::Topics::Client;

struct world : troupe::testing::recipe_fixture {
  explicit world(const std::string& options = {}, std::uint64_t seed = 1)
      : recipe_fixture(seed, topics::register_types, "/topics", "type: recipe.topic" + options) {}

  auto publish(const std::string& data, const std::string& dedup_id = {}) {
    return call(&methods::publishRequest, {}, [&](auto params) {
      params.setTopic("t");
      params.getMessage().setData(troupe::sdk::data_of(data));
      params.getMessage().setDedupId(dedup_id);
    });
  }

  template <class Method, class Fill>
  auto begin_in_group(Method method, const call_settings& how, Fill fill) {
    return begin(method, how, [&](auto params) {
      params.setTopic("t");
      params.setGroup("g");
      fill(params);
    });
  }
  auto begin_join(const call_settings& how, bool takeover = false) {
    return begin_in_group(&methods::joinRequest, how,
                          [&](auto params) { params.setTakeover(takeover); });
  }
  std::uint64_t join(std::uint32_t server, bool takeover = false) {
    return finish(begin_join({session(server)}, takeover))->getToken();
  }
  auto begin_fetch(std::uint64_t token, std::int64_t wait_ms = 0) {
    return begin_in_group(&methods::fetchRequest, {.wait_ms = wait_ms},
                          [&](auto params) { params.setToken(token); });
  }
  auto fetch(std::uint64_t token) { return finish(begin_fetch(token)); }
  error_code commit(std::uint64_t token, std::int64_t offset) {
    return finish(begin_in_group(&methods::commitRequest, {},
                                 [&](auto params) {
                                   params.setToken(token);
                                   params.setOffset(offset);
                                 }))
        .error;
  }
  template <class Method>
  auto on_topic(Method method) {
    return call(method, {}, [](auto params) { params.setTopic("t"); });
  }
};

template <class Reply>
std::string joined_data(const Reply& reply) {
  std::string all;
  for (const auto message : reply->getPage().getMessages())
    all += troupe::sdk::view_of(message.getData());
  return all;
}

}  // namespace

TEST_CASE("a group continues at its cursor, and a duplicate adds nothing", "[simulation]") {
  world test;
  const auto token = test.join(1);
  const auto waiting = test.begin_fetch(token, -1);
  CHECK(test.publish("a", "k")->getOffsets()[0] == 0);
  CHECK(joined_data(test.finish(waiting)) == "a");
  test.publish("b");
  CHECK(test.publish("c", "k")->getOffsets()[0] == 0);
  CHECK(test.commit(token, 3) == error_code::bad_arguments);
  CHECK(test.commit(token, 1) == error_code::ok);
  CHECK(test.commit(token, 0) == error_code::ok);
  CHECK(joined_data(test.fetch(token)) == "b");
  CHECK(test.on_topic(&methods::statsRequest)->getGroups()[0].getLag() == 1);
}

TEST_CASE("a group has one active consumer, and its predecessor is fenced", "[simulation]") {
  world test;
  const auto first = test.join(1);
  CHECK(test.join(1) == first);
  const auto standby = test.begin_join({test.session(2), -1});
  test.run_for(1s);
  CHECK_FALSE(test.is_answered(standby));
  REQUIRE(test.ensemble().client(1).close());
  const auto second = test.finish(standby)->getToken();
  CHECK(second > first);
  CHECK(test.commit(first, 0) == error_code::fenced);
  const auto waiting = test.begin_fetch(second, -1);
  test.run_for(100ms);
  CHECK(test.join(3, true) > second);
  CHECK(test.finish(waiting).error == error_code::fenced);
}

TEST_CASE("a consumer behind the retention is told how much it has missed", "[simulation]") {
  world test{GENERATE(", max_messages: 2", ", max_bytes: 2B", ", max_age: 10s")};
  const auto token = test.join(1);
  test.publish("a");
  test.run_for(12s);
  test.publish("b");
  test.publish("c");
  const auto page = test.fetch(token);
  CHECK(joined_data(page) == "bc");
  CHECK(page->getPage().getMissed() == 1);
  CHECK(test.on_topic(&methods::statsRequest)->getStats().getBytes() == 2);
}

TEST_CASE("old messages go without a further publish", "[simulation]") {
  world test{", max_age: 10s"};
  test.publish("a");
  test.run_for(6s);
  test.publish("b");
  test.run_for(6s);
  CHECK(joined_data(test.on_topic(&methods::readRequest)) == "b");
  test.run_for(6s);
  CHECK(joined_data(test.on_topic(&methods::readRequest)).empty());
}

TEST_CASE("seek finds a time and fences the consumer, and a deleted topic starts again",
          "[simulation]") {
  world test;
  const auto token = test.join(1);
  for (const auto* data : {"a", "b", "c"})
    test.publish(data, data);
  const auto time_ms = test.fetch(token)->getPage().getMessages()[1].getTimeMs();
  CHECK(test.finish(test.begin_in_group(&methods::seekRequest, {},
                                        [&](auto params) { params.setTimeMs(time_ms); }))
            ->getOffset() == 1);
  CHECK(test.fetch(token).error == error_code::fenced);
  CHECK(joined_data(test.fetch(test.join(1))) == "bc");
  CHECK(test.ensemble().client(1).remove("/topics/t") == error_code::no_auth);
  CHECK(test.on_topic(&methods::deleteRequest).error == error_code::ok);
  test.publish("again", "a");
  CHECK(joined_data(test.fetch(test.join(1))) == "again");
}

TEST_CASE("a group handles each message once and in order, whatever fails", "[simulation]") {
  for (std::uint64_t seed = 1; seed <= troupe::testing::seed_count(10); ++seed) {
    INFO("seed " << seed);
    world test{{}, seed};
    std::string published, handled;
    auto token = test.join(1);
    const auto consume = [&] {
      const auto page = test.fetch(token);
      if (page.error == error_code::ok &&
          test.commit(token, page->getPage().getNextOffset()) == error_code::ok)
        handled += joined_data(page);
    };
    test.ensemble().disturb(3s);
    for (int number = 0; number < 30; ++number) {
      const auto data = std::to_string(number) + " ";
      REQUIRE(test.publish(data)->getOffsets()[0] == number);
      published += data;
      if (number % 3 == 0) consume();
      test.run_for(70ms);
    }
    REQUIRE(test.ensemble().heal());
    token = test.join(2, true);
    consume();
    CHECK(handled == published);
  }
}

TEST_CASE("an offset of an earlier generation skips no message", "[simulation]") {
  world test;
  const auto read = [&](std::int64_t offset, std::uint64_t generation) {
    return test.call(&methods::readRequest, {}, [&](auto params) {
      params.setTopic("t");
      params.setOffset(offset);
      params.setGeneration(generation);
    });
  };
  for (const auto* data : {"a", "b", "c"})
    test.publish(data);
  const auto old = read(0, 0)->getGeneration();
  CHECK(test.on_topic(&methods::statsRequest)->getStats().getGeneration() == old);
  CHECK(joined_data(read(2, old)) == "c");
  test.on_topic(&methods::deleteRequest);
  CHECK(read(3, old)->getGeneration() == 0);
  for (const auto* data : {"w", "x", "y", "z"})
    test.publish(data);
  const auto page = read(3, old);
  CHECK(joined_data(page) == "wxyz");
  CHECK(page->getGeneration() > old);
  CHECK(joined_data(read(3, 0)) == "z");
}

TEST_CASE("retention counts elapsed time", "[simulation][clock]") {
  const auto step = GENERATE(as<troupe::milliseconds>{}, -45s, 8760h);
  world test{", max_age: 100s"};
  test.publish("a");
  test.step_calendar(step);
  test.publish("b");
  CHECK(joined_data(test.on_topic(&methods::readRequest)) == "ab");
  test.run_for(32s);
  CHECK(joined_data(test.on_topic(&methods::readRequest)) == "b");
}

TEST_CASE("a reader's generation leads it through several restores", "[simulation]") {
  world test;
  auto& ensemble = test.ensemble();
  std::int64_t offset = 0;
  std::uint64_t generation = 0;
  const auto read_on = [&] {
    const auto page = test.call(&methods::readRequest, {}, [&](auto params) {
      params.setTopic("t");
      params.setOffset(offset);
      params.setGeneration(generation);
    });
    offset = page->getPage().getNextOffset();
    generation = page->getGeneration();
    return std::to_string(page->getLost()) + joined_data(page);
  };
  const auto restore_and_publish = [&](const auto& source, const char* data) {
    ensemble.restore(source);
    REQUIRE(ensemble.start());
    test.publish(data);
  };
  test.publish("a");
  const auto older = ensemble.backup();
  test.publish("b");
  const auto newer = ensemble.backup();
  CHECK(read_on() == "0ab");
  restore_and_publish(older, "c");
  CHECK(read_on() == "1c");
  CHECK(read_on() == "0");
  restore_and_publish(older, "d");
  CHECK(read_on() == "1d");
  restore_and_publish(ensemble.backup(), "e");
  CHECK(read_on() == "0e");
  restore_and_publish(newer, "f");
  CHECK(read_on() == "0abf");
}

TEST_CASE("a frozen topic keeps its offset at a restore", "[simulation]") {
  std::ifstream file{std::filesystem::path{__FILE__}.parent_path() / "frozen/restored-1.bin"};
  const std::string frozen{std::istreambuf_iterator<char>{file}, {}};
  world test;
  test.publish("a");
  auto& admin = test.ensemble().client(1);
  admin.act_as({{"super", ""}});
  REQUIRE(admin.set("/topics/.sdk/data/topics/t", frozen) == error_code::ok);
  const auto page = test.call(&methods::readRequest, {}, [](auto params) {
    params.setTopic("t");
    params.setOffset(7);
    params.setGeneration(9);
  });
  CHECK(page->getGeneration() == troupe::zxid::of(525'800, 0x3d43b12d).value);
  CHECK(page->getLost() == 4);
  CHECK(page->getPage().getMissed() == 2);
}

TEST_CASE("a topic's defaults of release 0.5.0 stay readable") {
  const auto* const frozen =
      "00000000100000000000000005000400070000000000000000000000000000000000000000000000"
      "000000000000000000000000000000000c0000000300000000000000000000001000000003000000"
      "000000000000000000000000000000000000000000000000e8030000000000004000000000000000"
      "00400000000000000000000000000000";
  const auto record = troupe::from_hex(frozen).value();
  topics::settings options;
  options.limits = {100'000, 100'000, 100'000};
  troupe::testing::memory_tree tree;
  const auto limits = tree.run([&](troupe::decision_tree& view) {
    troupe::sdk::txn in{view, "/topics"};
    in.put(in.private_data() / "topics" / "t", record);
    return topics::topic_store{in, options, "t"}.consumed_limits();
  });
  CHECK((limits.max_messages == 64 && limits.max_bytes == 16384 && limits.max_age_ms == 1000));
}
