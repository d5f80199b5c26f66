/// Configuration on three simulated servers.
#include <catch2/catch.hpp>

#include <string>
#include <vector>

#include <troupe/testing/memory_tree.hpp>
#include <troupe/testing/recipe_fixture.hpp>

#include "component.hpp"
#include "key_store.hpp"
#include "schemas/config.capnp.h"

namespace {

using namespace std::chrono_literals;
using troupe::error_code;
using troupe::api::configuration::Kind;
using troupe::sdk::data_of;
using troupe::sdk::view_of;
using methods = troupe::api::configuration::Config::Client;
using numbers = std::vector<std::int64_t>;

struct world : troupe::testing::recipe_fixture {
  explicit world(const std::string& options = {}, std::uint64_t seed = 1)
      : recipe_fixture(seed, configuration::register_types, "/config",
                       "type: recipe.config" + options) {}

  auto set(const std::string& data, std::int64_t expected = -1, const std::string& key = "app/a") {
    return call(&methods::setRequest, {}, [&](auto params) {
      params.getChange().setKey(key);
      params.getChange().setData(data_of(data));
      params.getChange().setExpectedRevision(expected);
    });
  }
  auto begin_release(const std::string& data, std::int64_t expected_of_b = -1) {
    return begin(&methods::releaseRequest, {}, [&](auto params) {
      auto changes = params.initChanges(2);
      changes[0].setKey("app/a");
      changes[1].setKey("app/b");
      changes[1].setExpectedRevision(expected_of_b);
      for (auto change : changes)
        change.setData(data_of(data));
    });
  }
  auto stage(const std::string& data, std::uint32_t percent) {
    return call(&methods::stageRequest, {}, [&](auto params) {
      params.getChange().setKey("app/a");
      params.getChange().setData(data_of(data));
      params.getTarget().setPercent(percent);
    });
  }
  template <class Method, class Fill>
  auto on_key(Method method, Fill fill, const troupe::testing::call_settings& how = {}) {
    return call(method, how, [&](auto params) {
      params.setKey("app/a");
      fill(params);
    });
  }
  template <class Method>
  auto on_key(Method method) {
    return on_key(method, [](auto) {});
  }
  template <class Method>
  auto on_revision(Method method, std::int64_t revision) {
    return on_key(method, [&](auto params) { params.setRevision(revision); });
  }
  std::string value(std::int64_t revision = 0) {
    return std::string{view_of(on_revision(&methods::getRequest, revision)->getData())};
  }
  numbers history() {
    numbers all;
    const auto reply = on_key(&methods::historyRequest);
    for (const auto revision : reply->getRevisions())
      all.push_back(revision.getRevision());
    return all;
  }
  std::string znode(const std::string& key = "app/a") {
    run_for(200ms);
    return ensemble().client(1).get("/config/" + key).value_or("missing");
  }
};

}  // namespace

TEST_CASE("a stale revision fails a set, and a whole release", "[simulation]") {
  world test;
  CHECK(test.set("one", 0)->getOutcome().getRevision() == 1);
  CHECK(test.set("two", 0).error == error_code::bad_version);
  CHECK_FALSE(test.set("one", 1)->getOutcome().getChanged());
  CHECK(test.finish(test.begin_release("two", 7)).error == error_code::bad_version);
  CHECK(test.znode() == "one");
  CHECK(test.znode("app/b") == "missing");
  CHECK(test.history() == numbers{1});
}

TEST_CASE("keys and values have limits", "[simulation]") {
  world test{", max_keys: 1, max_value_bytes: 3B"};
  test.set("one");
  CHECK(test.set("four").error == error_code::limit_exceeded);
  CHECK(test.set("x", -1, "other").error == error_code::limit_exceeded);
  CHECK(test.set("x", -1, "app").error == error_code::not_empty);
  CHECK(test.set("x", -1, "app/a/b").error == error_code::node_exists);
  for (const auto* key : {"", "/a", "a/", "a//b", "a/../b", "a|b", ".sdk/data"})
    CHECK(test.set("x", -1, key).error == error_code::bad_arguments);
  test.on_key(&methods::deleteRequest, [](auto params) { params.setPurge(true); });
  CHECK(test.set("x", -1, "other").error == error_code::ok);
}

TEST_CASE("the retention keeps the current revision", "[simulation]") {
  world test{", max_revisions: 2"};
  test.set("one");
  test.set("two");
  for (const auto* data : {"three", "four"}) {
    test.stage(data, 50);
    test.on_key(&methods::abortRequest);
  }
  CHECK(test.history() == numbers{2, 4});
  CHECK(test.value() == "two");
  CHECK(test.on_revision(&methods::rollbackRequest, 1).error == error_code::no_node);
}

TEST_CASE("a long history comes in pages", "[simulation]") {
  world test{", max_revisions: 200"};
  for (int number = 0; number < 101; ++number)
    test.set(std::to_string(number));
  CHECK(test.on_key(&methods::historyRequest)->getNext() == 100);
  const auto last =
      test.on_key(&methods::historyRequest, [](auto params) { params.setAfter(100); });
  CHECK(last->getRevisions().size() == 1);
  CHECK(last->getNext() == 0);
}

TEST_CASE("a direct write becomes a revision, or is refused", "[simulation]") {
  world test;
  auto& client = test.ensemble().client(1);
  REQUIRE(client.create("/config") == error_code::ok);
  REQUIRE(client.create("/config/app") == error_code::ok);
  REQUIRE(client.create("/config/app/a", "1") == error_code::ok);
  CHECK(test.set("2", 0)->getOutcome().getRevision() == 2);
  test.on_key(&methods::setSchemaRequest,
              [](auto params) { params.setSchema(R"({"maximum":5})"); });
  client.set("/config/app/a", "3");
  CHECK(test.set("4", 2).error == error_code::bad_version);
  CHECK(test.on_key(&methods::getRequest)->getInfo().getKind() == Kind::DIRECT);
  CHECK(client.set("/config/app/a", "6") == error_code::no_auth);
  CHECK(test.znode() == "3");
  client.remove("/config/app/a");
  CHECK(client.create("/config/app/a", "6") == error_code::no_auth);
  CHECK(test.on_key(&methods::getRequest).error == error_code::no_node);
  CHECK(test.on_revision(&methods::rollbackRequest, 1)->getOutcome().getRevision() == 5);
  CHECK(test.znode() == "1");
  CHECK(test.value(2) + test.value(3) == "23");
}

TEST_CASE("an invalid value that an older leader has accepted is undone") {
  troupe::testing::memory_tree tree;
  const configuration::settings options{10, 3, 10, 10, {}, {}, {}, {}, {}, {}};
  tree.run([&](auto& /*tree*/) {
    troupe::sdk::txn txn{tree, "/config"};
    configuration::key_store key{txn, options, "a"};
    configuration::work_budget budget;
    key.set("one", Kind::SET, {}, budget);
    txn.put(key.node(), "four");
    key.reconcile();
    CHECK(txn.find(key.node()).value().data.view() == "one");
    CHECK_THAT(key.state().reverted_write, Catch::Contains("max_value_bytes"));
    return 0;
  });
}

TEST_CASE("a rollout remembers the subscribers that left unconfirmed", "[simulation]") {
  world test{", max_subscribers: 3"};
  test.set("old");
  const auto acknowledge = [&](const char* name, std::int64_t revision) {
    const auto fill = [&](auto params) {
      params.setSubscriber(name);
      params.setRevision(revision);
    };
    REQUIRE(test.on_key(&methods::acknowledgeRequest, fill, {test.session(1)}).error ==
            error_code::ok);
  };
  const auto left = [&] {
    std::string names;
    const auto status = test.on_key(&methods::statusRequest);
    for (const auto name : status->getLeftUnconfirmed())
      names += name.cStr();
    return names;
  };
  acknowledge("a", 1);
  acknowledge("b", 1);
  test.stage("new", 100);
  for (const auto* name : {"a", "b", "no subscriber", "no/name"}) {
    const auto fill = [&](auto params) { params.setSubscriber(name); };
    CHECK(view_of(test.on_key(&methods::getRequest, fill)->getData()) == "new");
  }
  acknowledge("b", 2);
  acknowledge("c", 0);
  CHECK(left().empty());
  REQUIRE(test.ensemble().client(1).close());
  test.ensemble().crash(test.ensemble().leader().value());
  CHECK(left() == "ac");
  test.on_key(&methods::abortRequest);
  test.stage("newer", 100);
  CHECK(left().empty());
}

TEST_CASE("the frozen mark of an unconfirmed subscriber is found") {
  troupe::testing::memory_tree tree;
  const configuration::settings options{10, 3, 10, 10, {}, {}, {}, {}, {}, {}};
  tree.run([&](auto& /*tree*/) {
    troupe::sdk::txn txn{tree, "/config"};
    txn.put(troupe::sdk::znode{"/config/.sdk/data/unconfirmed/app|a/web-1"}, "");
    const configuration::key_store key{txn, options, "app/a"};
    CHECK(txn.children(key.unconfirmed(), 2) == std::vector<std::string>{"web-1"});
    return 0;
  });
}

TEST_CASE("a key and a schema that release 0.8.0 has accepted stay usable") {
  troupe::testing::memory_tree tree;
  const configuration::settings options{10, 3, 10, 10, {}, {}, {}, {}, {}, {}};
  tree.run([&](auto& /*tree*/) {
    troupe::sdk::txn txn{tree, "/config"};
    txn.put(troupe::sdk::znode{"/config/app /a"}, "");
    txn.put(txn.private_data() / "schemas" / "app |a", R"({"maximun": 5})");
    configuration::key_store key{txn, options, "app /a"};
    CHECK_NOTHROW(txn.require_trimmed_name(key.node()));
    CHECK_NOTHROW(txn.require_trimmed_name(txn.mount() / "app " / "b"));
    CHECK_THROWS_AS(txn.require_trimmed_name(txn.mount() / "db " / "a"), troupe::decision_refused);
    CHECK_NOTHROW(key.set_schema(R"({"maximun": 5})"));
    CHECK_THROWS_AS(key.set_schema(R"({"maximun": 6})"), troupe::decision_refused);
    return 0;
  });
}

TEST_CASE("a wider rollout keeps its canaries, and promote wakes the rest", "[simulation]") {
  world test{", max_subscribers: 100"};
  test.set("old");
  const auto acknowledge = [&](int number) {
    const auto fill = [&](auto params) {
      params.setSubscriber("s" + std::to_string(number));
      params.setRevision(1);
    };
    return test.on_key(&methods::acknowledgeRequest, fill, {test.session(1)}).error;
  };
  for (int number = 0; number < 100; ++number)
    REQUIRE(acknowledge(number) == error_code::ok);
  CHECK(acknowledge(100) == error_code::limit_exceeded);
  const auto waiting = test.begin(&methods::getRequest, {.wait_ms = -1}, [](auto params) {
    params.setKey("app/a");
    params.setKnownRevision(1);
  });
  CHECK(test.stage("new", 101).error == error_code::bad_arguments);
  test.stage("new", 20);
  CHECK(test.set("other").error == error_code::bad_version);
  const auto narrow = test.on_key(&methods::statusRequest);
  test.on_key(&methods::retargetRequest, [](auto params) { params.getTarget().setPercent(60); });
  const auto wide = test.on_key(&methods::statusRequest);
  CHECK(narrow->getLagging() == Approx(20).margin(10));
  CHECK(wide->getLagging() == Approx(60).margin(12));
  const auto before = narrow->getSubscribers(), after = wide->getSubscribers();
  for (unsigned i = 0; i < 100; ++i)
    CHECK(after[i].getWanted() >= before[i].getWanted());
  CHECK(test.znode() == "old");
  CHECK_FALSE(test.is_answered(waiting));
  CHECK(test.on_revision(&methods::promoteRequest, 1).error == error_code::bad_version);
  test.on_revision(&methods::promoteRequest, 2);
  CHECK(view_of(test.finish(waiting)->getData()) == "new");
  CHECK(test.znode() == "new");
  REQUIRE(test.ensemble().client(1).close());
  CHECK(test.on_key(&methods::statusRequest)->getSubscribers().size() == 0);
}

TEST_CASE("releases are atomic and a rollback restores the bytes, whatever fails", "[simulation]") {
  for (std::uint64_t seed = 1; seed <= troupe::testing::seed_count(10); ++seed) {
    INFO("seed " << seed);
    world test{{}, seed};
    const auto data_for = [](std::int64_t revision) { return '\0' + std::to_string(revision); };
    constexpr std::int64_t releases = 12;
    test.finish(test.begin_release(data_for(1)));
    test.ensemble().disturb(3s);
    for (std::int64_t revision = 2; revision <= releases; ++revision) {
      const auto pending = test.begin_release(data_for(revision), revision - 1);
      const auto seen =
          test.call(&methods::listRequest, {}, [](auto params) { params.setWithData(true); });
      REQUIRE(seen->getKeys().size() == 2);
      REQUIRE(view_of(seen->getKeys()[0].getData()) == view_of(seen->getKeys()[1].getData()));
      REQUIRE(test.finish(pending)->getOutcomes()[0].getRevision() == revision);
      test.run_for(150ms);
    }
    const auto target = static_cast<std::int64_t>(seed % (releases - 1)) + 1;
    const auto rolled_back = test.on_revision(&methods::rollbackRequest, target);
    CHECK(rolled_back->getOutcome().getChanged());
    REQUIRE(test.ensemble().heal());
    CHECK(test.history().size() == releases + 1);
    CHECK(test.value() == data_for(target));
    CHECK(test.znode() == data_for(target));
    CHECK(test.znode("app/b") == data_for(releases));
  }
}
