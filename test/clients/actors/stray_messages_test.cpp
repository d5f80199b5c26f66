// An application's mistakes must end neither the coordinator nor a session.
#include <future>

#include <caf/event_based_actor.hpp>

#include "test/clients/actors/actor_fixture.hpp"

namespace troupe::test {
namespace {

/// Returns the response, or the error.
template <class Response, class Request>
result<Response, caf::error> response_to(test_actor& actor, const caf::actor& receiver,
                                         Request request) {
  std::optional<result<Response, caf::error>> outcome;
  actor.self->request(receiver, max_test_wait, std::move(request))
      .receive([&](const Response& response) { outcome.emplace(response); },
               [&](caf::error& error) { outcome.emplace(error); });
  return *std::move(outcome);
}

caf::behavior linked_actor(caf::event_based_actor* self, const caf::actor& other) {
  self->link_to(other);
  return {[](int number) { return number; }};
}

TEST_CASE("stray messages and failing linked actors harm neither coordinator nor session") {
  recipe_server server{route::embedded};
  test_actor bystander{server}, sender{server};
  bystander.expect(znodes::create{.path = "/alive", .kind = node_kind::ephemeral});
  const auto coordinator = caf::actor_cast<caf::actor>(server.deployment.coordinator().pointer());

  for (const auto& target : {coordinator, bystander.session}) {
    caf::anon_send(target, 42);
    caf::anon_send(target, caf::make_error(caf::sec::runtime_error));
    CHECK(response_to<int>(sender, target, 42).error() == caf::sec::unexpected_message);
    for (const auto reason : {caf::exit_reason::user_shutdown, caf::exit_reason::kill}) {
      const auto linked = server.system.spawn(linked_actor, target);
      REQUIRE(response_to<int>(sender, linked, 1).ok());
      caf::anon_send_exit(linked, reason);
      sender.self->wait_for(linked);
    }
  }
  caf::anon_send_exit(coordinator, caf::exit_reason::user_shutdown);

  CHECK(bystander.expect(znodes::exists{.path = "/alive"}).stat.has_value());
  for (const auto& status : server.deployment.status().get())
    CHECK(status.restarts == 0);
}

TEST_CASE("an actor that is linked to a session ends when the session is lost") {
  recipe_server server{route::embedded};
  test_actor owner{server};
  const auto linked = server.system.spawn(linked_actor, owner.session);
  REQUIRE(response_to<int>(owner, linked, 1).ok());
  owner.self->monitor(linked);
  server.deployment.stop();
  const auto reason = to_call_error(owner.receive<caf::down_msg>().reason);
  INFO(to_string(reason));
  CHECK(reason.is(client::fault::session_lost));
}

TEST_CASE("a deployment that stops before a session first runs does not kill linked actors") {
  actor_application application;
  const scratch directory;
  std::promise<void> resume;
  auto settings = with_test_plugins();
  settings.on_ready = [resumed = resume.get_future().share()] { resumed.wait_for(max_test_wait); };
  embed::deployment deployment{application.system, memory_server(directory.path, route::embedded),
                               settings};
  REQUIRE_FALSE(deployment.wait_ready());

  // The deployment's thread is held in `on_ready`, so the session cannot run yet.
  test_actor owner{application.system, deployment};
  const auto linked = application.system.spawn(linked_actor, owner.session);
  REQUIRE(response_to<int>(owner, linked, 1).ok());
  owner.self->monitor(linked);
  deployment.request_stop();
  resume.set_value();

  const auto reason = to_call_error(owner.receive<caf::down_msg>().reason);
  INFO(to_string(reason));
  CHECK(reason.is(client::fault::session_lost));
  CHECK(owner.receive<session_lost>().source == owner.session.address());
}

TEST_CASE("a request to the coordinator gets its answer as the response") {
  namespace messages = role::coordinator;
  recipe_server server{route::embedded};
  test_actor actor{server};
  const auto coordinator = caf::actor_cast<caf::actor>(server.deployment.coordinator().pointer());
  const messages::client self{caf::actor_cast<caf::strong_actor_ptr>(actor.self)};
  const auto number =
      response_to<messages::attached>(actor, coordinator, messages::attach{self})->client;
  const auto opened = response_to<messages::opened>(
      actor, coordinator, messages::open{number, 7, milliseconds{10'000}});
  CHECK(opened->token == 7);

  const create_op create{"/a", blob{std::string_view{"one"}}, znodes::open_acl()};
  const auto wrote = response_to<messages::wrote>(
      actor, coordinator, messages::write{number, 0, opened->session, {}, create});
  CHECK(wrote->results.at(0).path == "/a");
  const auto read = response_to<messages::read_done>(
      actor, coordinator, messages::read{number, 0, opened->session, {}, get_data_op{"/a"}});
  CHECK(read->result.data.view() == "one");

  const auto unknown = response_to<messages::opened>(actor, coordinator, messages::open{});
  CHECK(unknown.error() == caf::sec::invalid_argument);
  const auto nameless = response_to<messages::attached>(actor, coordinator, messages::attach{});
  CHECK(nameless.error() == caf::sec::invalid_argument);
}

}  // namespace
}  // namespace troupe::test
