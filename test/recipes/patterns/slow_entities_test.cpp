/// Real actors whose handlers are slow or stuck. entity_wake_test.cpp has the order of the events.
#include <caf/blocking_actor.hpp>

#include "test/recipes/patterns/notebook_world.hpp"

namespace troupe::test::durable_entities {
namespace {

using promises = std::shared_ptr<channel<caf::response_promise>>;

/// Asks a service, which the test answers. Its state counts the wakes that it has handled.
struct customer : caf::event_based_actor {
  customer(caf::actor_config& config, groups::entity id, caf::actor service, texts events)
      : event_based_actor{config}, id{std::move(id)}, service{std::move(service)},
        events{std::move(events)} {}

  caf::behavior make_behavior() override {
    return {[this](const std::string& verb, const std::string& argument) {
              auto promise = make_response_promise();
              if (verb == "read") promise.deliver(id.state);
              if (verb == "write") commit({.state = id.state = argument}, promise);
              if (verb == "write later")
                after_service([=, this] { commit({.state = id.state = argument}, promise); });
              if (verb == "alarm" && !std::exchange(has_set_alarm, true))
                commit({.wake_after = 0ms}, promise);
              if (verb == "postpone") {
                send(id.runtime, groups::save{.wake_after = 0ms});
                after_service([=, this] { commit({.wake_after = 1h}, promise); });
              }
              return promise;
            },
            [this](groups::wake) {
              auto promise = make_response_promise();
              events->push("wake");
              const auto act = [=, this] {
                commit({.state = id.state += "woken", .cancel_wake = true}, promise);
              };
              if (id.key != "caller")
                after_service(act);
              else
                request(id.runtime, caf::infinite, id.key, std::string{"read"}, std::string{})
                    .then([act](const std::string&) { act(); });
              return promise;
            }};
  }

  void after_service(const std::function<void()>& then) {
    request(service, caf::infinite, true).await([then](bool) { then(); });
  }
  void commit(groups::save changes, caf::response_promise promise) {
    request(id.runtime, caf::infinite, std::move(changes))
        .await([this, promise]() mutable { promise.deliver(id.state); },
               [promise](const caf::error& error) mutable { promise.deliver(error); });
  }

  groups::entity id;
  const caf::actor service;
  const texts events;
  bool has_set_alarm = false;
};

struct customer_world : notebook_world {
  caf::actor add_host(const std::string& address) {
    return add_member(address, [&system = app.system, service = service,
                                events = events](const groups::entity& id) {
      return system.spawn<customer>(id, service, events);
    });
  }
  /// The servers have fired the only alarm this often.
  void await_firings(std::uint32_t count) {
    call_until(groups::list_states{"notes"}, [count](const groups::list_states_result& page) {
      return !page.states.empty() && page.states.front().firings >= count;
    });
  }
  std::string state_after_alarm(const std::string& key) {
    return call_until(groups::load_state{"notes", key},
                      [](const auto& stored) { return stored.alarm == 0; })
        .state;
  }
  /// Returns the sentence of `troupe doctor`.
  std::string await_stuck_finding() {
    std::string sentence;
    call_until(groups::list{}, [&](const auto&) {
      for (const auto& found : deployment.health().get().findings)
        if (found.name == "group_keys_stuck" && !found.objects.empty())
          sentence = found.objects.front().sentence;
      return !sentence.empty();
    });
    return sentence;
  }

  const texts events = std::make_shared<channel<std::string>>();
  const promises calls = std::make_shared<channel<caf::response_promise>>();
  const caf::actor service = keep(app.system.spawn([calls = calls](caf::event_based_actor* self) {
    return caf::behavior{[=](bool) {
      auto promise = self->make_response_promise();
      calls->push(promise);
      return promise;
    }};
  }));

  /// An actor that still awaits the service would keep the actor system from ending.
  ~customer_world() {
    while (!calls->is_empty())
      calls->pop().deliver(true);
  }
};

}  // namespace

TEST_CASE("entities: a request that awaits across the alarm's time can postpone it", "[embed]") {
  customer_world world;
  const auto ann = world.add_host("ann");
  const auto answer = world.begin(ann, "eve", "postpone");
  auto service_answer = world.calls->pop();
  world.await_firings(2);
  service_answer.deliver(true);
  CHECK(answer->pop().empty());
  const auto state = world.begin(ann, "eve", "read");
  world.call_until(groups::list{},
                   [&](const auto&) { return !state->is_empty() || !world.events->is_empty(); });
  CHECK(world.events->is_empty());
}

TEST_CASE("entities: a wake that outlasts request_timeout acts once", "[embed]") {
  customer_world world;
  world.options.request_timeout = 500ms;
  const auto ann = world.add_host("ann");
  world.call_until(groups::list{}, [&](const auto&) {
    return world.ask(ann, "eve", "alarm").empty() || !world.events->is_empty();
  });
  CHECK(world.events->pop() == "wake");
  auto service_answer = world.calls->pop();
  world.await_firings(3);
  service_answer.deliver(true);
  CHECK(world.state_after_alarm("eve") == "woken");
  world.call_until(groups::list{}, [&](const auto&) {
    return world.ask(ann, "eve", "read") == "woken" || !world.events->is_empty();
  });
  CHECK(world.events->is_empty());
}

TEST_CASE("entities: a wake can call its own entity", "[embed]") {
  customer_world world;
  CHECK(world.ask(world.add_host("ann"), "caller", "alarm").empty());
  CHECK(world.state_after_alarm("caller") == "woken");
}

TEST_CASE("entities: a blocking actor gets its wake", "[embed]") {
  customer_world world;
  const auto entity = [events = world.events](caf::blocking_actor* self,
                                              const caf::actor& runtime) {
    bool is_running = true;
    self->receive_while(is_running)(
        [&](const std::string&, const std::string&) {
          self->send(runtime, groups::save{.wake_after = 0ms});
          return std::string{};
        },
        [&](groups::wake) { events->push("wake"); },
        [&](const caf::exit_msg&) { is_running = false; });
  };
  const auto ann = world.add_member("ann", [&system = world.app.system, entity](const auto& id) {
    return system.spawn(entity, id.runtime);
  });
  CHECK(world.ask(ann, "eve", "alarm").empty());
  CHECK(world.events->pop() == "wake");
}

TEST_CASE("entities: no read returns the state of a failed save", "[embed]") {
  customer_world world;
  const auto ann = world.add_host("ann");
  CHECK(world.ask(ann, "eve", "write", "saved") == "saved");
  const auto written = world.begin(ann, "eve", "write later", std::string(300'000, 'x'));
  auto service_answer = world.calls->pop();
  const auto reads = std::make_shared<channel<std::string>>();
  // The answer of the other key shows that the reads are in the mailbox.
  world.app.system.spawn([=](caf::event_based_actor* self) {
    for (int i = 0; i <= 10; ++i)
      self->request(ann, caf::infinite, std::string{i < 10 ? "eve" : "joe"}, std::string{"read"},
                    std::string{})
          .then([=](const std::string& state) { reads->push(state.substr(0, 10)); },
                [=](const caf::error& error) { reads->push(to_string(to_call_error(error))); });
  });
  CHECK(reads->pop().empty());
  service_answer.deliver(true);
  CHECK_THAT(written->pop(), Catch::StartsWith("limit_exceeded"));
  for (int i = 0; i < 10; ++i)
    CHECK_THAT(reads->pop(), Catch::Matches("entity_failed.*saves has failed.*"));
  CHECK(world.ask(ann, "eve", "read") == "saved");
}

TEST_CASE("entities: the log and a finding name a key that keeps its process running", "[embed]") {
  if constexpr (CAF_MAJOR_VERSION != 0) return;  // CAF 1.1 can kill an actor that awaits.
  customer_world world;
  world.options.stop_timeout = 300ms;
  const auto ann = world.add_host("ann");
  world.begin(ann, "eve\n7", "write later");
  const auto service_answer = world.calls->pop();
  world.calls->push(service_answer);
  CHECK(world.ask(ann, "joe", "read").empty());
  sdk::log::set_level(sdk::log::level::warning);
  stop(ann);
  CHECK(exit_reason_of(ann) == caf::exit_reason::user_shutdown);
  std::string line;
  while (line.find("this process cannot end") == std::string::npos)
    line = world.log.pop();
  CHECK_THAT(line, Catch::Contains("entity_stuck") && Catch::Contains(": eve?7;"));
  CHECK_THAT(world.await_stuck_finding(), Catch::StartsWith("The key eve?7 of the group notes"));
}

}  // namespace troupe::test::durable_entities
