#include <fstream>
#include <future>
#include <iomanip>
#include <stdexcept>

#include <troupe/patterns/entities.hpp>
#include <troupe/recipes/group.hpp>

#include "test/recipes/patterns/frozen_entity_messages.hpp"
#include "test/recipes/patterns/pattern_world.hpp"

namespace troupe::test {
namespace {

using groups::entity_error;
using outcome = call_result<std::string>;
using outcome_channel = std::shared_ptr<channel<outcome>>;

/// Answers with its member's address, unless the request names a fault.
caf::behavior obedient(caf::event_based_actor* self, const std::string& address) {
  return {[=](const std::string& order) {
    if (order == "throw") throw std::runtime_error{"broken"};
    auto promise = self->make_response_promise();
    if (order == "stay") self->set_exit_handler([](const caf::exit_msg&) { /* stays */ });
    if (order == "quit")
      self->quit(caf::make_error(caf::sec::runtime_error, std::string{"out of stock"}));
    else if (order != "ignore")
      promise.deliver(address);
    return promise;
  }};
}

std::string key_in(std::uint32_t partition) {
  std::string key = "k";
  while (groups::partition_of(key, 2) != partition)
    key += "k";
  return key;
}

struct entity_world : pattern_world {
  entity_world() : pattern_world("group", "/troupe/groups") {
    options.connect = [](const std::string&) -> caf::actor {
      throw std::runtime_error{"no route"};
    };
  }

  caf::actor add_member(const std::string& address) {
    options.address = address;
    return keep(groups::spawn_entities(
        app.system, servers, options,
        [&system = app.system, started = started, address](const groups::entity& entity) {
          if (entity.key == "bad") throw std::invalid_argument{"no such customer"};
          auto actor = system.spawn(obedient, address);
          started->push({entity, actor});
          return actor;
        }));
  }

  outcome_channel begin(const caf::actor& member, const std::string& key,
                        const std::string& order) {
    auto answers = std::make_shared<channel<outcome>>();
    app.system.spawn([=](caf::event_based_actor* self) {
      self->request(member, caf::infinite, key, order)
          .then([=](const std::string& answer) { answers->push(answer); },
                [=](const caf::error& error) { answers->push(to_call_error(error)); });
    });
    return answers;
  }
  /// Returns the answer, or the error as "CODE: MESSAGE".
  std::string ask(const caf::actor& member, const std::string& key, const std::string& order = {}) {
    const auto answer = begin(member, key, order)->pop();
    return answer ? *answer : to_string(answer.error());
  }

  groups::entities_options options{.group = "carts", .partitions = 2};
  std::shared_ptr<channel<started_job<groups::entity>>> started =
      std::make_shared<channel<started_job<groups::entity>>>();
};

}  // namespace

TEST_CASE("entities: keys keep their frozen partitions") {
  std::ifstream sample{ENTITY_KEYS};
  std::uint32_t partitions = 0, partition = 0, rows = 0;
  for (std::string key; sample >> std::quoted(key) >> partitions >> partition; ++rows)
    CHECK(groups::partition_of(key, partitions) == partition);
  CHECK(rows == 15);
}

TEST_CASE("entities: members exchange the frozen messages", "[embed]") {
  entity_world world;
  const auto ann = world.add_member("ann");
  CHECK(world.ask(ann, key_in(0)) == "ann");
  const auto token = world.started->pop().job.token;

  const auto forwarded = std::make_shared<channel<frozen_entities::forwarded_with_terms>>();
  const auto peer = world.keep(world.app.system.spawn([=](caf::event_based_actor* self) {
    return caf::behavior{
        [](std::uint64_t /*incarnation*/, const std::string& /*group*/) { return std::int64_t{0}; },
        [=](std::uint64_t granted, std::uint64_t terms, const caf::message& content) {
          auto promise = self->make_response_promise();
          promise.deliver(frozen_entities::moved(key_in(0)));
          forwarded->push({granted, terms, content});
          return promise;
        }};
  }));
  world.options.connect = [peer](const std::string&) { return peer; };
  const auto bob = world.add_member("bob");
  CHECK(world.ask(bob, key_in(1)) == "bob");
  const auto returned = world.begin(bob, key_in(0), "order");
  const auto sent = forwarded->pop();
  const auto request_for = [](std::uint32_t partition) {
    return caf::make_message(key_in(partition), std::string{"order"});
  };
  CHECK(std::get<0>(sent) == token);
  CHECK(std::get<1>(sent) % 4 == 0);  // The caller is no entity.
  CHECK(to_string(std::get<2>(sent)) == to_string(request_for(0)));

  const auto answer_of_ann = [&](std::uint32_t partition) {
    std::string text;
    caf::scoped_actor self{world.app.system};
    self->request(ann, caf::infinite, token, std::uint64_t{0}, request_for(partition))
        .receive([&](const std::string& answer) { text = answer; },
                 [&](const caf::error& error) { text = to_string(error); });
    return text;
  };
  CHECK(answer_of_ann(0) == "ann");
  CHECK(answer_of_ann(1) == to_string(frozen_entities::moved(key_in(1))));

  // The returned request waits for the partition's next owner.
  caf::anon_send_exit(ann, caf::exit_reason::user_shutdown);
  const auto answer = returned->pop();
  CHECK((answer ? *answer : to_string(answer.error())) == "bob");
}

TEST_CASE("entities: a partition moves after its actors have ended", "[embed]") {
  entity_world world;
  world.options.stop_timeout = milliseconds{300};
  const auto ann = world.add_member("ann");
  CHECK(world.ask(ann, key_in(1), "stay") == "ann");
  const auto first = world.started->pop();
  world.call(znodes::multi{{znodes::guard{first.job.path, first.job.token}}});

  world.options.connect = [ann](const std::string&) { return ann; };
  const auto bob = world.add_member("tcp://bob");
  CHECK(world.ask(bob, key_in(1)) == "tcp://bob");
  CHECK(exit_reason_of(first.worker) == caf::exit_reason::kill);
  CHECK(world.started->pop().job.token > first.job.token);
  CHECK(world.ask(bob, key_in(0)) == "ann");

  caf::anon_send_exit(ann, caf::exit_reason::user_shutdown);
  CHECK(exit_reason_of(ann) == caf::exit_reason::user_shutdown);
  world.ask(bob, key_in(0));  // This one may still go to the ended member.
  CHECK(world.ask(bob, key_in(0)) == "tcp://bob");
}

TEST_CASE("entities: a request says why it has not reached its owner", "[embed]") {
  entity_world world;
  CHECK(world.ask(world.add_member("ann"), key_in(0)) == "ann");
  std::string cause = "ann: it has thrown: no route";
  if (GENERATE(false, true)) {
    cause = "ann: it belongs to another group";
    const auto stranger = world.keep(world.app.system.spawn(
        [] { return caf::behavior{[](std::uint64_t, const std::string&) { return false; }}; }));
    world.options.connect = [stranger](const std::string&) { return stranger; };
  }
  world.options.request_timeout = milliseconds{200};
  const auto bob = world.add_member("bob");
  world.call_until(groups::list{}, [&](const auto&) {
    const auto answer = world.ask(bob, key_in(0));
    return answer.starts_with("connect_failed") && answer.find(cause) != std::string::npos;
  });
}

TEST_CASE("entities: the next request replaces an ended actor", "[embed]") {
  entity_world world;
  world.options.idle_timeout = milliseconds{200};
  const auto ann = world.add_member("ann");
  CHECK_THAT(world.ask(ann, "bad"), Catch::Matches("spawn_failed.*no such customer.*"));
  SECTION("it throws") {
    CHECK_THAT(world.ask(ann, "eve", "throw"),
               Catch::Matches("entity_failed.*key eve.*exception.*broken.*"));
  }
  SECTION("it quits") {
    CHECK_THAT(world.ask(ann, "eve", "quit"), Catch::Matches("entity_failed.*out of stock.*"));
  }
  SECTION("it is idle") { CHECK(world.ask(ann, "eve") == "ann"); }
  CHECK(exit_reason_of(world.started->pop().worker));
  // The supervisor may learn of the end later than this thread.
  world.call_until(groups::list{}, [&](const auto&) { return world.ask(ann, "eve") == "ann"; });
}

TEST_CASE("entities: a plain message gets its answer, and no error", "[embed]") {
  entity_world world;
  const auto ann = world.keep(groups::spawn_entities(
      world.app.system, world.servers,
      {.group = "carts", .address = "ann", .connect = world.options.connect},
      [&system = world.app.system](const groups::entity&) {
        return system.spawn([] {
          return caf::behavior{[](bool) {}, [](const std::string& text) { return text; }};
        });
      }));
  const auto received = std::make_shared<channel<std::string>>();
  world.keep(world.app.system.spawn([=](caf::event_based_actor* self) {
    self->set_error_handler([=](const caf::error& error) { received->push(to_string(error)); });
    self->send(ann, std::string{"eve"}, true);
    self->send(ann, std::string{"eve"}, std::string{"echo"});
    return caf::behavior{[=](const std::string& text) { received->push(text); }};
  }));
  CHECK(received->pop() == "echo");
}

TEST_CASE("entities: a removed member stops its actors and joins again", "[embed]") {
  entity_world world;
  const auto ann = world.add_member("ann");
  const auto ignored = world.begin(ann, "eve", "ignore");
  const auto first = world.started->pop();
  world.call(groups::remove{"carts", "ann"});
  CHECK(ignored->pop().error().is(entity_error::entity_failed));
  CHECK(world.ask(ann, "eve") == "ann");
  CHECK(world.started->pop().job.token > first.job.token);
}

TEST_CASE("entities: a blocked connect fills only the buffer", "[embed]") {
  entity_world world;
  const auto ann = world.add_member("ann");
  CHECK(world.ask(ann, key_in(0)) == "ann");
  std::promise<void> gate;
  const auto calls = std::make_shared<channel<std::string>>();
  world.options.max_buffered = 1;
  world.options.connect = [ann, calls, opened = gate.get_future().share()](const std::string& to) {
    calls->push(to);
    opened.wait();
    return ann;
  };
  const auto bob = world.add_member("bob");
  CHECK(world.ask(bob, key_in(1)) == "bob");
  const auto waiting = world.begin(bob, key_in(0), {});
  CHECK(calls->pop() == "ann");
  CHECK_THAT(world.ask(bob, key_in(0)), Catch::Matches("buffer_full.*max_buffered.*"));
  CHECK(world.ask(bob, key_in(1)) == "bob");
  gate.set_value();
  CHECK(*waiting->pop() == "ann");
}

TEST_CASE("entities: another number of partitions ends the member", "[embed]") {
  entity_world world;
  CHECK(world.ask(world.add_member("ann"), "eve") == "ann");
  world.options.partitions = 3;
  const auto bob = world.add_member("bob");
  CHECK_THAT(to_call_error(exit_reason_of(bob)).message,
             Catch::Contains("has 2 partitions, not 3"));
  CHECK_THAT(world.ask(bob, "eve"), Catch::Matches("bad_.*has 2 partitions, not 3.*"));
  caf::scoped_actor self{world.app.system};
  const auto session = spawn_session(self.ptr(), world.servers);
  const auto check_refused = [&]<class Request>(const Request& request) {
    self->request(session, caf::infinite, request)
        .receive([](const result_for<Request>&) { FAIL("the group has accepted the call"); },
                 [](const caf::error& error) {
                   CHECK_THAT(to_call_error(error).message, Catch::Contains("fixed"));
                 });
  };
  check_refused(groups::configure{.group = "carts", .partitions = 3});
  check_refused(groups::join{.group = "carts", .member = "plain"});
  world.options.partitions = 0;
  CHECK_THROWS_AS(world.add_member("cy"), std::invalid_argument);
}

TEST_CASE("entities: a request says that its member's address is taken", "[embed]") {
  entity_world world;
  CHECK(world.ask(world.add_member("ann"), "eve") == "ann");
  world.options.request_timeout = milliseconds{200};
  const auto twin = world.add_member("ann");
  world.call_until(groups::list{}, [&](const auto&) {
    return world.ask(twin, "eve").find("another session has the address") != std::string::npos;
  });
}

}  // namespace troupe::test
