/// `send`, `commit` and `now` of `groups::stateful`, on a server and in the tester.
#include <troupe/client/blocking_client.hpp>
#include <troupe/patterns/entity_tester.hpp>
#include <troupe/patterns/stateful.hpp>
#include <troupe/recipes/queue.hpp>

#include "test/recipes/patterns/notebook_world.hpp"

namespace troupe::test::entity_messages {
struct local_only {};
}  // namespace troupe::test::entity_messages

TROUPE_SESSION_MESSAGE(troupe::test::entity_messages::local_only);

namespace troupe::test::entity_messages {
namespace {

using namespace std::chrono_literals;
using parcel_context = groups::context<std::string>;

/// A request is a verb and an argument.
caf::expected<std::string> act(parcel_context& it, const std::string& verb,
                               const std::string& argument) {
  const auto post = [&](const char* group, const char* sent_verb, const char* text) {
    it.send({.group = group, .key = argument}, std::string{sent_verb}, std::string{text});
  };
  if (verb == "add" || verb == "refuse" || verb == "throw") it.state += argument;
  if (verb == "refuse") return caf::make_error(caf::sec::invalid_argument, std::string{"no"});
  if (verb == "throw") throw std::out_of_range{"no row 7"};
  if (verb.starts_with("mail ")) {
    post("", "add", "1");
    post("", verb.c_str() + 5, "2");
    post("", "add", "3");
  }
  if (verb == "abroad") post("vans", "add", "x");
  if (verb == "local") it.send(argument, local_only{});
  if (verb == "delayed") it.commit(queues::put{.queue = "late", .delay = 1s});
  if (verb == "astray") it.commit(queues::put{.queue = "late", .mount = argument});
  if (verb == "ship") it.wake_after(milliseconds{std::stoll(argument)});
  return it.state;
}

groups::entity_rules parcel_rules(caf::actor_system& system) {
  const auto same = [](const std::string& text) { return text; };
  return groups::stateful<std::string>(
      system, {same, same}, act, [](parcel_context& /*it*/, bool /*asks*/) { return local_only{}; },
      [](parcel_context& it, groups::wake) {
        it.state = std::to_string(std::chrono::system_clock::to_time_t(it.now()));
        it.commit(queues::put{.queue = "late", .data = it.key});
      });
}

struct served_parcels : pattern_world {
  served_parcels() : pattern_world("group", "/troupe/groups", true) {}

  groups::entities_options options_of(const std::string& group) {
    return {.group = group,
            .partitions = 2,
            .network = std::make_shared<durable_entities::local_network>(network, group),
            .durable = true};
  }
  /// Returns the answer, or the error as "CODE: MESSAGE".
  std::string ask(const std::string& key, const std::string& verb, const std::string& argument) {
    std::string answer;
    const caf::scoped_actor caller{app.system};
    caller->request(member, caf::infinite, key, verb, argument)
        .receive([&](const std::string& text) { answer = text; },
                 [&](const caf::error& error) { answer = to_string(to_call_error(error)); });
    return answer;
  }
  void await_state(const std::string& group, const std::string& key, const std::string& state) {
    call_until(groups::load_state{group, key}, [&](const auto& got) { return got.state == state; });
  }

  std::shared_ptr<durable_entities::address_book> network =
      std::make_shared<durable_entities::address_book>();
  caf::actor member = keep(
      groups::spawn_entities(app.system, servers, options_of("parcels"), parcel_rules(app.system)));
};

}  // namespace

TEST_CASE("stateful: a refused message is dropped, and a failing one holds back the next",
          "[embed]") {
  served_parcels world;
  world.ask("a", "mail add", "b");
  world.ask("a", "mail refuse", "c");
  world.ask("a", "mail throw", "d");
  world.await_state("parcels", "b", "123");
  world.await_state("parcels", "c", "13");
  world.await_state("parcels", "d", "1");
  CHECK(world.ask("d", "add", "-") == "1-");
  // The drop is refused until the message has been repeated.
  blocking_client operator_client{world.servers};
  const groups::drop_message drop{"parcels", "d"};
  const auto deadline = std::chrono::steady_clock::now() + pattern_deadline;
  auto dropped = operator_client.call(drop);
  while (!dropped && std::chrono::steady_clock::now() < deadline)
    dropped = operator_client.call(drop);
  REQUIRE(dropped.ok());
  CHECK(dropped->sender == "parcels/a");
  world.await_state("parcels", "d", "1-3");
}

TEST_CASE("stateful: a hand-written actor of another group gets a message", "[embed]") {
  served_parcels world;
  CHECK_THAT(world.ask("a", "abroad", "van"), Catch::Contains("vans takes no messages"));
  const auto seen = std::make_shared<durable_entities::observations>();
  world.keep(groups::spawn_entities(world.app.system, world.servers, world.options_of("vans"),
                                    [&system = world.app.system, seen](const groups::entity& id) {
                                      return system.spawn(durable_entities::notebook, id, seen);
                                    }));
  world.call_until(groups::list{}, [](const groups::list_result& got) {
    return std::ranges::count(got.groups, true, &groups::summary::durable) == 2;
  });
  for (const auto* expected : {"x", "xx"}) {
    CHECK(world.ask("b", "abroad", "van").empty());
    world.await_state("vans", "van", expected);
  }
}

TEST_CASE("stateful: a parcel that turns late puts exactly one message into a queue", "[embed]") {
  served_parcels world;
  CHECK_THAT(world.ask("q", "astray", "/elsewhere"),
             Catch::Contains("no recipe of the type recipe.queue is at /elsewhere"));
  world.ask("p", "ship", "0");
  world.call_until(groups::load_state{"parcels", "p"},
                   [](const auto& got) { return got.version != 0 && got.alarm == 0; });
  const auto taken = world.call(queues::take{.queue = "late", .max = 10}).messages;
  REQUIRE(taken.size() == 1);
  CHECK(taken.front().data == "p");

  groups::entity_tester tester{parcel_rules(world.app.system)};
  const auto start = tester.now();
  CHECK(tester.request("p", "ship", "59000"));
  tester.fail_next_save("p");
  tester.advance(59s);
  CHECK(tester.committed().empty());
  tester.advance(1h);
  REQUIRE(tester.committed().size() == 1);
  CHECK(tester.committed().front().target == "late");
  CHECK(tester.state("p") == std::to_string(std::chrono::system_clock::to_time_t(start + 60s)));
}

TEST_CASE("stateful: the tester treats messages and types as hosts do", "[embed]") {
  application app;
  groups::entity_tester tester{parcel_rules(app.system)};
  CHECK(tester.request("a", "mail refuse", "c"));
  CHECK(tester.request("a", "mail throw", "d"));
  CHECK(tester.request("a", "abroad", "van"));
  tester.advance(1min);
  CHECK(tester.state("c") == "13");
  CHECK(tester.state("d") == "1");
  CHECK(tester.state("van").empty());
  CHECK(tester.sent().back().receiver.group == "vans");

  const auto failure_of = [&](const std::string& verb) {
    const auto answer = tester.request("a", verb, "b");
    return answer ? std::string{} : to_call_error(answer.error()).message;
  };
  CHECK_THAT(failure_of("local"), Catch::Contains("local_only"));
  CHECK_THAT(failure_of("delayed"), Catch::Contains("no other field"));
  CHECK_THROWS_WITH(tester.request("a", true), Catch::Contains("local_only"));
  CHECK_THROWS_WITH(tester.request("a", local_only{}), Catch::Contains("local_only"));
}

}  // namespace troupe::test::entity_messages
