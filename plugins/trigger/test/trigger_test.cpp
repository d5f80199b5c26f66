/// Rules on three simulated servers, with the real queue and topic recipes.
#include <catch2/catch.hpp>

#include <string>
#include <vector>

#include <kj/compat/http.h>

#include <troupe/base/text.hpp>
#include <troupe/testing/memory_tree.hpp>
#include <troupe/testing/recipe_fixture.hpp>

#include "component.hpp"
#include "rule.hpp"
#include "schemas/topic.capnp.h"
#include "schemas/trigger.capnp.h"

namespace {

using namespace std::chrono_literals;
using troupe::error_code;
using methods = troupe::api::triggers::Triggers::Client;
using texts = std::vector<std::string>;

/// Returns a string field of an event.
std::string field(const std::string& event, const std::string& name) {
  const auto key = event.find('"' + name + "\":\"");
  if (key == std::string::npos) return {};
  const auto start = key + name.size() + 4;
  return event.substr(start, event.find('"', start) - start);
}

struct world : troupe::testing::recipe_fixture {
  explicit world(const std::string& options = {}, std::uint64_t seed = 1)
      : recipe_fixture(
            seed, triggers::register_types, "/triggers", "type: recipe.trigger" + options,
            "  queues: { type: recipe.queue, mount: /troupe/queues, max_messages: 200,\n"
            "            max_message_bytes: 1KiB }\n"
            "  topics: { type: recipe.topic, mount: /troupe/topics, max_message_bytes: 1KiB }\n",
            "{ path: " QUEUE_PLUGIN " }, { path: " TOPIC_PLUGIN " }") {}

  template <class Fill>
  error_code define(const char* name, const char* path, Fill fill, troupe::identities caller = {}) {
    return call(&methods::defineRequest, {.who = std::move(caller)},
                [&](auto params) {
                  params.getRule().setName(name);
                  params.getRule().setPath(path);
                  fill(params.getRule());
                })
        .error;
  }
  error_code define_for_queue(const char* path) {
    return define("r", path, [](auto rule) { rule.setQueue("q"); });
  }
  template <class Method>
  auto on_rule(Method method) {
    return call(method, {}, [](auto params) { params.setName("r"); });
  }

  troupe::testing::sim_client& client() { return ensemble().client(ensemble().leader().value()); }

  /// Defines the rule "r" for the znodes that `fire` creates.
  void define_limited(std::uint32_t max_per_minute, const char* webhook = nullptr) {
    REQUIRE(define("r", "/n*", [&](auto rule) {
              webhook == nullptr ? rule.setQueue("q") : rule.setWebhook(webhook);
              rule.setMaxPerMinute(max_per_minute);
            }) == error_code::ok);
  }
  void fire(int events) {
    for (; events > 0; --events)
      client().create("/n" + std::to_string(++fired));
  }
  /// Takes the events from the queue as a ZooKeeper client does, and returns their number.
  int consume() {
    const auto entries = client().children("/troupe/queues/q/entries");
    for (const auto& entry : entries)
      client().remove("/troupe/queues/q/entries/" + entry);
    return static_cast<int>(entries.size());
  }
  std::int64_t done() { return on_rule(&methods::describeRequest)->getStatus().getDone(); }
  std::string paused() { return on_rule(&methods::describeRequest)->getStatus().getPaused(); }
  std::string last_error() {
    return on_rule(&methods::describeRequest)->getStatus().getLastError();
  }

  /// Returns one field of each event in the queue, after the rules have had time to act.
  texts queued(const std::string& name) {
    run_for(1s);
    texts all;
    for (const auto& entry : client().children("/troupe/queues/q/entries"))
      all.push_back(field(client().get("/troupe/queues/q/entries/" + entry).value(), name));
    return all;
  }

  texts published(const std::string& name) {
    const auto read = call(&troupe::api::topics::Topics::Client::readRequest,
                           {.mount = "/troupe/topics"}, [](auto params) {
                             params.setTopic("t");
                             params.setMax(500);
                           });
    texts all;
    for (const auto message : read->getPage().getMessages())
      all.push_back(field(std::string{troupe::sdk::view_of(message.getData())}, name));
    return all;
  }

  int fired = 0;
};

/// Answers the first requests with status 503.
class hook_server final : public kj::HttpService {
public:
  hook_server(troupe::testing::simulation& simulated, std::size_t failures)
      : failures_(failures), server_(simulated.kj_timer(), headers_, *this),
        listening_(simulated.network()
                       .host("hook")
                       .parseAddress("hook", 80)
                       .then([this](kj::Own<kj::NetworkAddress>&& address) {
                         auto port = address->listen();
                         return server_.listenHttp(*port).attach(kj::mv(port));
                       })
                       .eagerlyEvaluate(nullptr)) {}

  kj::Promise<void> request(kj::HttpMethod /*method*/, kj::StringPtr /*url*/,
                            const kj::HttpHeaders& /*headers*/, kj::AsyncInputStream& body,
                            Response& response) override {
    return body.readAllText().then([this, &response](const kj::String& event) {
      ids.push_back(field(event.cStr(), "id"));
      if (field(event.cStr(), "finding") == "trigger_rules_paused")
        pause_events.push_back(field(event.cStr(), "event"));
      response.send(ids.size() <= failures_ ? 503 : 200, "", kj::HttpHeaders{headers_},
                    std::uint64_t{0});
    });
  }

  texts ids, pause_events;

private:
  const std::size_t failures_;
  kj::HttpHeaderTable headers_;
  kj::HttpServer server_;
  kj::Promise<void> listening_;
};

}  // namespace

TEST_CASE("a rule fires for matching changes after its definition", "[simulation]") {
  world test;
  test.client().create("/a");
  test.client().create("/a/before");
  REQUIRE(test.define_for_queue("/a/*") == error_code::ok);
  test.client().create("/a/x", "1");
  test.client().create("/elsewhere");
  test.client().set("/a/x", "2");
  test.client().remove("/a/x");
  CHECK(test.queued("event") == texts{"created", "changed", "deleted"});
  CHECK(test.queued("data") == texts{"1", "2", ""});
  CHECK(test.client().remove("/triggers/r") == error_code::no_auth);
  CHECK(test.on_rule(&methods::deleteRequest).error == error_code::ok);
  test.client().create("/a/after");
  CHECK(test.queued("event").size() == 3);
}

TEST_CASE("actions fire no further actions, and an idle rule writes nothing", "[simulation]") {
  world test;
  test.client().create("/troupe");
  CHECK(test.define_for_queue("/troupe/queues/**") == error_code::bad_arguments);
  REQUIRE(test.define_for_queue("/**") == error_code::ok);
  test.client().create("/a");
  CHECK(test.queued("path") == texts{"/a"});
  const auto zxid_of_a_write = [&] {
    return test.client().write(troupe::set_data_op{"/a", {}, -1}).value().at(0).stat.mzxid.value;
  };
  const auto before = zxid_of_a_write();
  test.run_for(30s);
  CHECK(zxid_of_a_write() - before < 10);
}

TEST_CASE("too many actions pause a rule, and too many events become a gap", "[simulation]") {
  world test{", max_pending: 2"};
  test.define("r", "/n*", [](auto rule) {
    rule.setQueue("q");
    rule.setMaxPerMinute(3);
  });
  for (int number = 0; number < 8; ++number) {
    test.client().create("/n" + std::to_string(number));
    test.run_for(200ms);
  }
  CHECK(test.queued("path") == texts{"/n0", "/n1", "/n2"});
  CHECK(test.on_rule(&methods::describeRequest)->getStatus().getDropped() == 3);
  test.on_rule(&methods::resumeRequest);
  CHECK(test.queued("path") == texts{"/n0", "/n1", "/n2", "/n3", "/n4", ""});
  CHECK(test.queued("event").back() == "gap");
}

TEST_CASE("a full queue delays events, and uses no attempts", "[simulation]") {
  world test;
  test.define("r", "/n*", [](auto rule) {
    rule.setQueue("q");
    rule.setMaxAttempts(1);
  });
  test.fire(205);
  test.run_for(20s);
  CHECK(test.on_rule(&methods::describeRequest)->getStatus().getPending() == 5);
  CHECK_THAT(test.last_error(), Catch::Contains("waiting for") && Catch::Contains("max_messages"));
  CHECK(test.consume() == 200);
  test.run_for(5s);
  CHECK(test.queued("path") == texts{"/n201", "/n202", "/n203", "/n204", "/n205"});
  CHECK(test.last_error().empty());
}

TEST_CASE("an event that is too large for its destination becomes a dead letter", "[simulation]") {
  world test;
  const bool is_topic = GENERATE(false, true);
  test.define("r", "/n*", [&](auto rule) {
    is_topic ? rule.setTopic("t") : rule.setQueue("q");
    rule.setMaxAttempts(1);
  });
  test.client().create("/n-large", std::string(2000, 'x'));
  test.fire(1);
  test.run_for(1s);
  CHECK(test.on_rule(&methods::describeRequest)->getStatus().getDead() == 1);
  CHECK(test.done() == 1);
}

TEST_CASE("the backlog at a resume is paced, also beside new events", "[simulation]") {
  world test;
  test.define_limited(10);
  test.on_rule(&methods::pauseRequest);
  test.fire(25);
  test.run_for(1s);
  test.on_rule(&methods::resumeRequest);
  test.run_for(1s);
  CHECK_THAT(test.last_error(), Catch::Contains("max_per_minute (10)"));
  test.ensemble().crash(test.ensemble().leader().value());
  for (int minute = 1; minute <= 4; ++minute) {
    test.run_for(30s);
    REQUIRE(test.done() == 10 * minute);
    test.fire(6);
    test.run_for(30s);
  }
  test.run_for(2min);
  CHECK((test.done() == 49 && test.paused().empty()));
  test.fire(11);  // The rule has caught up.
  test.run_for(1s);
  CHECK_THAT(test.paused(), Catch::Contains("loop"));
}

TEST_CASE("the backlog of an outage is paced", "[simulation]") {
  world test{", webhook_hosts: [hook]"};
  test.define_limited(10, "http://hook/x");
  const hook_server hook{test.ensemble().world(), GENERATE(2U, 7U)};
  test.fire(25);
  test.run_for(5min);
  CHECK((test.done() == 25 && test.paused().empty()));
}

TEST_CASE("redriven dead letters are paced", "[simulation]") {
  world test{", webhook_hosts: [hook]"};
  test.define("r", "/n*", [](auto rule) {
    rule.setWebhook("http://hook/x");
    rule.setMaxAttempts(1);
    rule.setMaxPerMinute(10);
  });
  const hook_server hook{test.ensemble().world(), 25};
  test.fire(26);
  test.run_for(2min);
  REQUIRE(test.on_rule(&methods::redriveRequest)->getMoved() == 25);
  test.run_for(3min);
  CHECK((test.done() == 26 && test.paused().empty()));
}

TEST_CASE("a loop that is resumed with a backlog pauses within a minute", "[simulation]") {
  world test;
  test.define_limited(10);
  test.on_rule(&methods::pauseRequest);
  test.fire(GENERATE(1, 25));
  test.run_for(1s);
  test.on_rule(&methods::resumeRequest);
  for (int round = 0; round < 15; ++round) {
    test.run_for(1s);
    test.fire(test.consume());
  }
  CHECK_THAT(test.paused(), Catch::Contains("loop"));
  CHECK(test.done() == 10);
}

TEST_CASE("a loop that keeps filling its queue is paused", "[simulation]") {
  world test;
  test.define_limited(700);
  test.fire(210);
  for (int round = 0; round < 5; ++round) {
    test.run_for(6s);
    test.fire(test.consume() * 3 / 2);
  }
  CHECK_THAT(test.paused(), Catch::Contains("loop"));
}

TEST_CASE("a rule's stored backlog keeps its format") {
  // This sample never changes.
  const auto* const frozen =
      "000000001e0000000000000007000200000000000000000000000000000000000000000000000000"
      "00000000030000000000000000000000e803000000000000a8610000000000000400000004000400"
      "00000000000000000000000000000000000000000000000000000000000000000000000000000000"
      "0c000000010008000000000000000000000000000000000000000000000000000000000000000000"
      "1d000000120000001d0000001a000000000000000000000019000000120000000000000000000000"
      "00000000000000000000000000000000000000000000000072000000000000002f61000000000000"
      "7100000000000000";
  troupe::testing::memory_tree tree;
  tree.run([&](auto& view) {
    troupe::sdk::txn in{view, "/triggers"};
    in.put(triggers::rule_record(in, "r"), troupe::from_hex(frozen).value());
    const auto stored = triggers::find_rule(in, "r").value();
    CHECK((stored.actions_in_minute == 3 && stored.backlog == 25'000));
  });
}

TEST_CASE("a burst of events for one rule causes no gap", "[simulation]") {
  world test;
  REQUIRE(test.define_for_queue("/other*") == error_code::ok);
  test.define("burst", "/n*", [](auto rule) { rule.setTopic("t"); });
  const troupe::acl open{{troupe::permission_all, {"world", "anyone"}}};
  troupe::multi_op burst;
  for (int number = 0; number < 200; ++number)
    burst.items.emplace_back(troupe::create_op{"/n" + std::to_string(number),
                                               troupe::blob{std::string(4000, '\1')}, open});
  test.client().write(burst);
  for (int number = 0; number < 20; ++number)
    test.client().create("/other" + std::to_string(number));
  CHECK(test.queued("event") == texts(20, "created"));
}

TEST_CASE("a rule sees only what its owner may read", "[simulation]") {
  world test;
  const troupe::identity ann{"digest", "ann:hash"};
  const auto to_queue = [](auto rule) { rule.setQueue("q"); };
  REQUIRE(test.define("r", "/n*", to_queue,
                      std::make_shared<const std::vector<troupe::identity>>(1, ann)) ==
          error_code::ok);
  CHECK(test.define_for_queue("/n*") == error_code::no_auth);
  const auto create_for = [&](const char* path, const troupe::identity& reader) {
    return troupe::create_op{
        path, troupe::blob{std::string_view{"secret"}}, {{troupe::permission_all, reader}}};
  };
  test.client().write(create_for("/n-bob", {"digest", "bob:hash"}));
  test.client().write(create_for("/n-ann", ann));
  test.client().write(troupe::multi_op{
      {create_for("/n-gone", {"digest", "bob:hash"}), troupe::delete_op{"/n-gone", -1}}});
  CHECK(test.queued("path") == texts{"/n-ann", "/n-gone", "/n-gone"});
  CHECK(test.queued("data") == texts{"secret", "", ""});
}

TEST_CASE("a webhook is retried with the same id, and its dead letter can return", "[simulation]") {
  world test{", webhook_hosts: [hook]"};
  const auto define = [&](const char* url) {
    return test.define("r", "/a", [&](auto rule) {
      rule.setWebhook(url);
      rule.setMaxAttempts(3);
    });
  };
  for (const auto* forbidden :
       {"http://other/", "http://hook:81/", "http://hook@other/", "https://hook/", "hook"})
    CHECK(define(forbidden) == error_code::bad_arguments);
  REQUIRE(define("http://hook/x") == error_code::ok);
  const hook_server hook{test.ensemble().world(), 3};
  test.client().create("/a");
  test.run_for(2s);
  CHECK(hook.ids.size() == 2);
  test.run_for(2s);
  CHECK(test.on_rule(&methods::deadLettersRequest)->getLetters().size() == 1);
  test.on_rule(&methods::redriveRequest);
  test.run_for(10s);
  CHECK(hook.ids == texts(4, hook.ids.at(0)));
  CHECK(test.on_rule(&methods::describeRequest)->getStatus().getDone() == 1);
}

TEST_CASE("a webhook's backoff counts elapsed time", "[simulation][clock]") {
  const auto step = GENERATE(as<troupe::milliseconds>{}, 45s, -8760h);
  world test{", webhook_hosts: [hook], retry_delay: 130s"};
  REQUIRE(test.define("r", "/a", [](auto rule) { rule.setWebhook("http://hook/x"); }) ==
          error_code::ok);
  const hook_server hook{test.ensemble().world(), 1};
  test.client().create("/a");
  test.step_calendar(step);
  test.run_for(55s);
  CHECK(hook.ids.size() == 1);
  test.run_for(10s);
  CHECK(hook.ids.size() == 2);
}

TEST_CASE("each change causes each action once, whatever fails", "[simulation]") {
  for (std::uint64_t seed = 1; seed <= troupe::testing::seed_count(5); ++seed) {
    INFO("seed " << seed);
    world test{{}, seed};
    REQUIRE(test.define_for_queue("/a/n*") == error_code::ok);
    REQUIRE(test.define("t", "/a/n*", [](auto rule) { rule.setTopic("t"); }) == error_code::ok);
    test.client().create("/a");
    test.client().create("/a/n0");
    test.ensemble().disturb(3s);
    for (std::uint32_t number = 100; number < 200; ++number) {
      auto& writer = test.ensemble().client(number % 3 + 1);
      if (writer.connected())
        writer.begin_write(troupe::create_op{"/a/n" + std::to_string(number),
                                             {},
                                             {{troupe::permission_all, {"world", "anyone"}}}},
                           [](const auto&) {});
      test.ensemble().run_for(30ms);
    }
    REQUIRE(test.ensemble().heal());
    test.run_for(3s);
    auto created = test.client().children("/a");
    for (auto& name : created)
      name.insert(0, "/a/");
    CHECK_THAT(test.queued("path"), Catch::UnorderedEquals(created));
    CHECK(test.published("zxid") == test.queued("zxid"));
  }
}

TEST_CASE("a finding and its end reach the receiver once, across a leader change", "[simulation]") {
  world test{", findings_to: ops, receivers: { ops: { url_file: " HOOK_URL_FILE " } }"};
  hook_server hook{test.ensemble().world(), 0};
  REQUIRE(test.define_for_queue("/a") == error_code::ok);
  test.on_rule(&methods::pauseRequest);
  test.run_for(75s);
  CHECK(hook.pause_events == texts{"finding_began"});
  test.ensemble().crash(test.ensemble().leader().value());
  test.run_for(80s);
  test.on_rule(&methods::resumeRequest);
  test.run_for(75s);
  CHECK(hook.pause_events == texts{"finding_began", "finding_ended"});
}
