#include "test/recipes/patterns/frozen_entity_messages.hpp"
#include "test/recipes/patterns/notebook_world.hpp"

namespace troupe::test::durable_entities {
namespace {

std::string without(const std::string& part, std::string text) {
  const auto position = text.find(part);
  return position == std::string::npos ? text : text.erase(position, part.size());
}

/// Saves each argument as its state, with a due alarm. It has no handler for a failed save, and
/// without `throws` none for a wake.
caf::behavior careless(caf::event_based_actor* self, const caf::actor& runtime, bool throws) {
  const auto write = [=](const std::string& /*verb*/, const std::string& state) {
    auto promise = self->make_response_promise();
    self->request(runtime, caf::infinite, groups::save{.state = state, .wake_after = 0ms})
        .await([=]() mutable { promise.deliver(state); });
    return promise;
  };
  if (!throws) return {write};
  return {write, [](groups::wake) { throw std::out_of_range{"no row 7"}; }};
}

struct error_world : notebook_world {
  caf::actor add_careless_host(bool throws) {
    return add_member("ann", [&system = app.system, throws](const groups::entity& id) {
      return system.spawn(careless, id.runtime, throws);
    });
  }

  void set_quota() {
    const std::string quota = "/zookeeper/quota/troupe/groups/";
    call(znodes::create{.path = quota + "zookeeper_limits",
                        .data = "count=-1,bytes=-1=;byteHardLimit=50000;countHardLimit=-1",
                        .parents = true});
    call(znodes::create{.path = quota + "zookeeper_stats", .data = "count=0,bytes=0"});
  }

  /// Sends each verb to the key eve without waiting. Each of these requests must fail.
  std::vector<call_error> errors_of(const caf::actor& member, const std::vector<std::string>& verbs,
                                    const std::string& argument = {}) {
    const auto failed = std::make_shared<channel<std::pair<std::size_t, call_error>>>();
    app.system.spawn([=](caf::event_based_actor* self) {
      for (std::size_t i = 0; i < verbs.size(); ++i)
        self->request(member, caf::infinite, std::string{"eve"}, verbs[i], argument)
            .then([=](const std::string&) { failed->push({i, {.message = "it has succeeded"}}); },
                  [=](const caf::error& error) { failed->push({i, to_call_error(error)}); });
    });
    std::vector<call_error> errors(verbs.size());
    for (std::size_t count = 0; count < verbs.size(); ++count) {
      auto [index, error] = failed->pop();
      errors[index] = std::move(error);
    }
    return errors;
  }

  std::string await_wake_warning() {
    std::string line;
    while (line.find("the wake of the key eve") == std::string::npos)
      line = log.pop();
    return line;
  }
};

}  // namespace

TEST_CASE("entities: each request that a full quota fails names that quota", "[embed]") {
  error_world world;
  world.set_quota();
  const std::string too_much(100'000, 'x');
  std::vector<call_error> errors;
  SECTION("the entity passes on the error of its save") {
    const auto ann = world.add_member("ann");
    errors = world.errors_of(ann, {"hold", "add", "add"}, too_much);
    CHECK(errors[1].is(client::fault::quota_exceeded));
    CHECK(world.ask(ann, "eve", "add", "a") == "a");
  }
  SECTION("the entity ends with that error") {
    errors = world.errors_of(world.add_careless_host(false), {"write", "write"}, too_much);
  }
  CHECK(errors.front().is(groups::entity_error::entity_failed));
  for (const auto& error : errors) {
    CHECK_THAT(to_string(error), Catch::Contains("quota_exceeded"));
    CHECK(groups::is_over_quota(error));
    CHECK(error.path == "/troupe/groups");
    CHECK(error.limit == 50'000);
  }
}

TEST_CASE("entities: another failed save is named, and is no full quota", "[embed]") {
  error_world world;
  const auto errors =
      world.errors_of(world.add_member("ann"), {"hold", "add"}, std::string(300'000, 'x'));
  CHECK_THAT(to_string(errors.front()), Catch::Matches("entity_failed.*limit_exceeded.*"));
  CHECK(std::ranges::none_of(errors, groups::is_over_quota));
}

TEST_CASE("entities: a request that expires behind others names the overload", "[embed]") {
  error_world world;
  world.options.max_unanswered = 1;
  world.options.request_timeout = 1s;
  const auto ann = world.add_member("ann");
  world.call_until(groups::list{},
                   [&](const auto&) { return world.ask(ann, "eve", "read").empty(); });
  const auto errors = world.errors_of(ann, {"hold", "read"});
  CHECK(errors[0].is(groups::entity_error::unanswered));
  CHECK(errors[1].is(groups::entity_error::no_owner));
  CHECK_THAT(errors[1].message, Catch::Contains("overloaded") && !Catch::Contains("no member"));
}

TEST_CASE("entities: the log says why a wake fails", "[embed]") {
  error_world world;
  sdk::log::set_level(sdk::log::level::warning);
  const bool throws = GENERATE(true, false);
  CHECK(world.ask(world.add_careless_host(throws), "eve", "write", "a") == "a");
  if (throws)
    CHECK_THAT(world.await_wake_warning(),
               Catch::Contains("no row 7") && !Catch::Contains("a handler for"));
  else
    CHECK_THAT(world.await_wake_warning(), Catch::Contains("give the entity a handler for"));
}

TEST_CASE("entities: a state and an alarm move with their partition", "[embed]") {
  notebook_world world;
  const auto ann = world.add_member("ann");
  CHECK(world.ask(ann, "eve", "add", "a") == "a");
  const auto eve = world.seen->started.pop().job;
  CHECK(eve.path.ends_with("/partitions/" + std::to_string(eve.partition)));
  CHECK(world.ask(ann, eve.key, "alarm", "300") == "a");
  stop(ann);
  CHECK(exit_reason_of(ann) == caf::exit_reason::user_shutdown);
  // CAF 1.1 reports an actor's end before its `on_exit`, which closes the network.
  world.call_until(groups::list{}, [&](const auto&) {
    const std::lock_guard guard{world.network->mutex};
    return !world.network->members.contains("ann");
  });

  const auto bob = world.add_member("bob");
  CHECK(world.seen->events.pop() == "wake eve");
  world.call_until(groups::load_state{"notes", eve.key},
                   [](const auto& got) { return got.alarm == 0; });
  CHECK(world.ask(bob, eve.key, "add", "b") == "ab");
  world.await_member("bob", [](const auto& status) { return status.entities == 1; });

  world.ask(bob, eve.key, "alarm", "3600000");
  CHECK(world.call(groups::load_state{"notes", eve.key}).alarm != 0);
  world.ask(bob, eve.key, "cancel");
  CHECK(world.ask(bob, eve.key, "erase").empty());
  CHECK(world.call(groups::list_states{"notes"}).states.empty());
}

TEST_CASE("entities: a wake repeats until the entity answers it", "[embed]") {
  notebook_world world;
  const auto ann = world.add_member("ann");
  world.ask(ann, "eve", "add", "fails once");
  world.ask(ann, "eve", "alarm", "0");
  CHECK(world.seen->events.pop() == "wake eve");
  CHECK(world.seen->events.pop() == "wake eve");
  world.call_until(groups::load_state{"notes", "eve"},
                   [](const auto& got) { return got.alarm == 0; });
}

TEST_CASE("entities: a failed save stops its entity, and a failed load only its key", "[embed]") {
  notebook_world world;
  const auto ann = world.add_member("ann");
  CHECK(world.ask(ann, "eve", "add", "a") == "a");
  world.call(groups::delete_state{"notes", "eve"});
  CHECK_THAT(world.ask(ann, "eve", "add", "b"),
             Catch::Matches("bad_version.*starts the entity again.*"));
  CHECK(exit_reason_of(world.seen->started.pop().worker) == caf::exit_reason::user_shutdown);
  const std::string huge_key(6'000'000, 'k');  // No call to the servers can carry it.
  CHECK_THAT(without(huge_key, world.ask(ann, huge_key, "read")),
             Catch::Matches("spawn_failed.*could not be loaded: limit_exceeded.*stored key.*"));
  CHECK(world.ask(ann, "eve", "add", "c") == "c");
  CHECK_THAT(world.begin_all(ann, 1, groups::save{.state = "x"})->pop(),
             Catch::Contains("the entity's own actor"));
}

TEST_CASE("entities: a host refuses a state above the limit", "[embed]") {
  notebook_world world;
  const auto ann = world.add_member("ann");
  const std::string largest(std::size_t{256} << 10U, 'x');
  CHECK(world.ask(ann, "eve", "add", largest).size() == largest.size());
  CHECK_THAT(world.ask(ann, "eve", "add", std::string(6'000'000, 'x')),
             Catch::StartsWith("limit_exceeded: 6262144 is more than"));
  CHECK(exit_reason_of(world.seen->started.pop().worker) == caf::exit_reason::user_shutdown);
  CHECK(world.ask(ann, "eve", "read").size() == largest.size());
}

TEST_CASE("entities: a host refuses an alarm beyond 100 years", "[embed]") {
  notebook_world world;
  const auto ann = world.add_member("ann");
  const milliseconds century = std::chrono::years{100};
  CHECK(world.ask(ann, "eve", "alarm", std::to_string(century.count())).empty());
  const auto alarm = world.call(groups::load_state{"notes", "eve"}).alarm;
  const auto delay = GENERATE_COPY(century + 1ms, milliseconds::max());
  CHECK_THAT(world.ask(ann, "eve", "alarm", std::to_string(delay.count())),
             Catch::Matches("bad_arguments.*more than 100 years.*"));
  CHECK(world.call(groups::load_state{"notes", "eve"}).alarm == alarm);
}

TEST_CASE("entities: a client learns that its group has no host", "[embed]") {
  notebook_world world;
  const auto client = world.keep(groups::spawn_entity_client(
      world.app.system, world.servers,
      {.group = "notes",
       .request_timeout = 100ms,
       .network = std::make_shared<local_network>(world.network, "cy")}));
  world.call_until(groups::list{}, [&](const auto&) {
    return world.ask(client, "eve", "read").find("the group has no host") != std::string::npos;
  });
}

TEST_CASE("entities: passivate fails no request", "[embed]") {
  notebook_world world;
  const auto answers = world.begin(world.add_member("ann"), "eve", "leave", "x", 100);
  for (std::size_t size = 1; size <= 100; ++size)
    REQUIRE(answers->pop() == std::string(size, 'x'));
  CHECK(exit_reason_of(world.seen->started.pop().worker) == caf::exit_reason::user_shutdown);
  CHECK_FALSE(world.seen->started.pop().job.state.empty());
}

TEST_CASE("entities: a draining partition serves the calls of its entities", "[embed]") {
  notebook_world world;
  const auto ann = world.add_member("ann");
  const auto caller = key_of(0), callee = key_of(0, 'm');
  const auto answer = world.begin(ann, caller, "hold");
  CHECK(world.seen->events.pop() == "hold");
  const auto first = world.seen->started.pop();
  const auto bob = world.add_member("bob");
  world.await_member("bob", [](const auto& status) { return !status.owned.empty(); });

  stop(ann);
  world.await_member("ann", [](const auto& status) { return status.leaving; });
  CHECK_THAT(world.ask(ann, callee, "read"), Catch::StartsWith("member_stopped"));
  caf::anon_send(first.worker, callee);
  CHECK(answer->pop() == caller);
  CHECK(world.seen->started.pop().job.token == first.job.token);
  CHECK(world.ask(bob, callee, "read") == caller);
  CHECK(exit_reason_of(ann) == caf::exit_reason::user_shutdown);
}

TEST_CASE("entities: a stuck actor holds up neither its partition nor its member", "[embed]") {
  notebook_world world;
  world.options.stop_timeout = 300ms;
  const auto ann = world.add_member("ann");
  const auto key = key_of(1, 'b');
  CHECK(world.ask(ann, key, "add", "a") == "a");
  const auto blocked = world.begin(ann, key, "block");
  CHECK(world.seen->events.pop() == "block");
  CHECK(world.ask(world.add_member("bob"), key, "read") == "a");
  CHECK_THAT(blocked->pop(), Catch::Matches("entity_failed.*stop_timeout.*"));
  stop(ann);
  CHECK(exit_reason_of(ann) == caf::exit_reason::user_shutdown);
}

TEST_CASE("entities: a report names the stuck key, and its partition moves", "[embed]") {
  notebook_world world;
  const auto key = key_of(1, 'b');
  const auto ann = world.keep(groups::spawn_entities(
      world.app.system, world.servers,
      {.group = "notes",
       .partitions = 2,
       .address = "ann",
       .connect = [](const std::string&) { return caf::actor{}; },
       .stop_timeout = 100ms},
      [&system = world.app.system, seen = world.seen](const groups::entity& id) {
        return system.spawn<caf::detached>(notebook, id, seen);
      }));
  CHECK_THAT(world.ask(ann, key_of(0), "add"), Catch::Contains("set the option `durable`"));
  world.begin(ann, key, "block");
  CHECK(world.seen->events.pop() == "block");
  world.options.durable = false;
  world.add_member("bob");
  world.await_member("ann", [&](const auto& status) {
    return status.stuck_keys == std::vector{key} && status.revoked.empty();
  });
}

TEST_CASE("entities: one key's mailbox and waiting requests are bounded", "[embed]") {
  notebook_world world;
  world.options.max_unanswered = 2;
  world.options.max_buffered = 30;
  const auto ann = world.add_member("ann");
  CHECK(world.ask(ann, "eve", "read").empty());
  const auto answers = world.begin(ann, "eve", "hold", {}, 6);
  CHECK_THAT(answers->pop(), Catch::Matches("buffer_full.*a tenth.*"));
  CHECK(world.seen->events.pop() == "hold");
  CHECK(world.seen->events.pop() == "hold");
  CHECK(world.ask(ann, "joe", "add", "a") == "a");
  CHECK((answers->is_empty() && world.seen->events.is_empty()));
}

TEST_CASE("entities: a member that cannot listen does not join", "[embed]") {
  notebook_world world;
  world.network->refuses_listen = true;
  world.options.request_timeout = 200ms;
  const auto ann = world.add_member("ann");
  const auto groups_then = world.call_until(groups::list{}, [&](const auto&) {
    return world.ask(ann, "eve", "read").find("the port is in use") != std::string::npos;
  });
  CHECK(groups_then.groups.empty());
  CHECK_THAT(world.ask(ann, "eve", "read"), Catch::Contains("has failed: no member"));
  world.network->refuses_listen = false;
  world.call_until(groups::list{},
                   [&](const auto&) { return world.ask(ann, "eve", "read").empty(); });
}

TEST_CASE("entities: a client hosts none, and reports an owner that it cannot reach", "[embed]") {
  notebook_world world;
  const auto ann = world.add_member("ann");
  CHECK(world.ask(ann, "eve", "add", "a") == "a");
  const auto set_reachable = [&](bool is_reachable) {
    const std::lock_guard guard{world.network->mutex};
    world.network->members.clear();
    if (is_reachable) world.network->members["ann"] = ann;
  };
  set_reachable(false);
  const auto client = world.keep(groups::spawn_entity_client(
      world.app.system, world.servers,
      {.group = "notes", .partitions = 2, .address = "cy", .network = world.options.network}));
  const auto answer = world.begin(client, "eve", "add", "b");
  world.await_member("cy", [](const auto& status) {
    return status.owned.empty() && status.unreachable == std::vector<std::string>{"ann"};
  });
  set_reachable(true);
  CHECK(answer->pop() == "ab");
  world.await_member("cy", [](const auto& status) { return status.unreachable.empty(); });
}

TEST_CASE("entities: members exchange the frozen probes, deadlines and farewells", "[embed]") {
  notebook_world world;
  const auto ann = world.add_member("ann");
  CHECK(world.ask(ann, "eve", "add", "a") == "a");
  const auto token = world.seen->started.pop().job.token;
  const auto peer = world.call(groups::join{.group = "notes", .member = "cy", .weight = 0});
  const auto send_frozen = [&](caf::scoped_actor& self, const auto& message) {
    return std::apply(
        [&](const auto&... values) { return self->request(ann, caf::infinite, values...); },
        message);
  };
  caf::scoped_actor self{world.app.system};
  std::int64_t clock = 0;
  send_frozen(self, frozen_entities::probe{peer.incarnation, "notes"})
      .receive([&](std::int64_t reading) { clock = reading; },
               [](const caf::error& error) { FAIL(to_string(error)); });
  const auto forward = [&](std::int64_t deadline, const caf::message& content) {
    const frozen_entities::forwarded_with_terms message{token, deadline * 4, content};
    return std::apply([&](const auto&... values) { return world.begin_all(ann, 1, values...); },
                      message)
        ->pop();
  };
  const auto add = caf::make_message(std::string{"eve"}, std::string{"add"}, std::string{"b"});
  CHECK_THAT(forward(clock, add), Catch::StartsWith("no_owner"));
  CHECK(forward(clock + 600'000, add) == "ab");
  // This is what arrives of a request with a type that one of the two processes has not registered.
  // So does a request with a type that has more fields in the receiver.
  CHECK_THAT(forward(clock + 600'000, {}),
             Catch::Matches(".*has other fields.*add a new type.*register each of its types.*"));

  send_frozen(self, frozen_entities::probe{peer.incarnation, "another group"})
      .receive([](bool is_same_group) { CHECK_FALSE(is_same_group); },
               [](const caf::error& error) { FAIL(to_string(error)); });

  stop(ann);
  const auto farewells = std::make_shared<channel<frozen_entities::farewell>>();
  for (const bool is_second : {false, true}) {
    self->receive([&](std::uint64_t incarnation, const std::string& group, bool flag) {
      farewells->push({incarnation, group, flag});
      return true;
    });
    CHECK(std::get<bool>(farewells->pop()) == is_second);
  }
}

}  // namespace troupe::test::durable_entities
