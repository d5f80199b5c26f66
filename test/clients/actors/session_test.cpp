// Each case runs the same code against an embedded server and over its native port.
#include <caf/event_based_actor.hpp>

#include <troupe/recipes/barrier.hpp>
#include <troupe/recipes/lock_monitor.hpp>
#include <troupe/recipes/queue.hpp>
#include <troupe/recipes/topic_subscription.hpp>

#include "test/clients/actors/actor_fixture.hpp"

namespace troupe::test {
namespace {

using client::fault;

const std::string lock_path = "/troupe/locks/a";

locks::acquire acquire_lock(milliseconds wait) {
  return {.locks = {{.path = lock_path}}, .wait = wait};
}

TEST_CASE("session actor: answers tree requests, with typed errors") {
  recipe_server server{each_route()};
  test_actor actor{server};
  CHECK(actor.expect(znodes::create{.path = "/a/b", .data = "one", .parents = true}).path ==
        "/a/b");
  CHECK(actor.expect(znodes::set{.path = "/a/b", .data = "two"}).stat.version == 1);
  const auto local = client::freshness::local();
  CHECK(actor.expect(znodes::get{.path = "/a/b", .freshness = local}).data == "two");
  CHECK(actor.expect(znodes::get{.path = "/a/b"}).data == "two");
  for (const auto& invalid : {
           znodes::create{.path = "/t", .ttl = milliseconds{1000}},
           znodes::create{.path = "/t", .ttl = milliseconds{-1000}},
       })
    CHECK(actor.expect_error(invalid).is(fault::bad_arguments));
  CHECK(actor.expect(znodes::children{.path = "/a"}).names == std::vector<std::string>{"b"});
  CHECK_FALSE(actor.expect(znodes::exists{.path = "/none"}).stat);

  const auto missing = actor.expect_error(znodes::get{.path = "/none"});
  CHECK(missing.is(fault::no_node));
  CHECK(missing.path == "/none");
  CHECK(actor.expect_error(znodes::set{.path = "/a/b", .version = 0}).is(fault::bad_version));
  const auto ahead = client::freshness::at_least(zxid{std::uint64_t{1} << 60});
  CHECK(actor.expect_error(znodes::get{.path = "/a", .freshness = ahead}).is(fault::behind));

  const auto refused = actor.expect_error(
      znodes::multi{{znodes::create{.path = "/c"}, znodes::delete_{.path = "/a"}}});
  CHECK(refused.is(fault::not_empty));
  CHECK(refused.path == "/a");
  CHECK_FALSE(actor.expect(znodes::exists{.path = "/c"}).stat);
}

TEST_CASE("session actor: answers the requests of shipped and third-party recipes") {
  recipe_server server{each_route()};
  test_actor consumer{server}, producer{server};
  auto taken = consumer.start(queues::take{.queue = "orders", .wait = wait_forever});
  // The waiting call holds up no later request of its session.
  CHECK(consumer.expect<session_info_result>(session_info{}).timeout == milliseconds{10'000});
  const recipes::barrier::join join{.group = "crew", .member = "ann", .mount = "/barrier"};
  CHECK(consumer.expect(join).size == 1);
  producer.expect(queues::put{.queue = "orders", .data = "tea"});
  const auto messages = taken().value().messages;
  REQUIRE(messages.size() == 1);
  CHECK(messages[0].data == "tea");

  consumer.expect(acquire_lock({}));
  CHECK(consumer.expect_error(acquire_lock({})).is(locks::refusal_kind::busy));
  CHECK(consumer.expect_error(queues::put{.queue = "q", .mount = "/none"}).is(fault::no_node));
}

TEST_CASE("session actor: a request without a mount finds its recipe") {
  recipe_server server{each_route(), "  tree: { type: tree.znode }\n"
                                     "  sessions: { type: session.replicated }\n"
                                     "  local: { type: gateway.local }\n"
                                     "  mail: { type: recipe.queue, mount: /mail }\n"
                                     "  queues: { type: recipe.queue, mount: /work }\n"
                                     "  guards: { type: recipe.lock, mount: /guards }\n"
                                     "  news: { type: recipe.topic, mount: /news }\n"
                                     "  feeds: { type: recipe.topic, mount: /feeds }\n"
                                     "  meetings: { type: recipe.barrier, mount: /meetings }\n"
                                     "plugins: [ lock, queue, topic, barrier ]\n"};
  test_actor actor{server};
  // This plugin has no DEFAULT_COMPONENT.
  CHECK(actor.expect(recipes::barrier::join{.group = "crew", .member = "ann"}).size == 1);
  CHECK(actor.expect(znodes::exists{.path = "/meetings/crew"}).stat.has_value());
  actor.expect(queues::put{.queue = "q", .data = "tea"});
  CHECK(actor.expect(queues::take{.queue = "q", .mount = "/work"}).messages.size() == 1);
  actor.expect(locks::acquire{.locks = {{.path = "/guards/a"}}});
  const auto error = actor.expect_error(topics::publish{.topic = "t", .data = "tea"});
  CHECK(error.is(fault::no_node));
  CHECK_THAT(error.message, Catch::Contains("`mount`") && Catch::Contains("news at /news") &&
                                Catch::Contains("feeds at /feeds"));
}

TEST_CASE("session actor: a watch fires before the result that shows its change") {
  recipe_server server{each_route()};
  test_actor actor{server};
  actor.expect(znodes::exists{.path = "/a", .watch = true});
  actor.expect(znodes::create{.path = "/a"});
  CHECK(actor.has_received<watch_event>());
  actor.expect(znodes::add_watch{.path = "/a", .recursive = true});
  test_actor{server}.expect(znodes::create{.path = "/a/b"});
  const auto event = actor.receive<watch_event>();
  CHECK(event.kind == event_kind::node_created);
  CHECK(event.path == "/a/b");
}

TEST_CASE("session actor: topic messages arrive in order, a bounded number at a time") {
  recipe_server server{each_route()};
  test_actor subscriber{server}, publisher{server};
  const auto id =
      subscriber.expect<subscribed>(topics::subscribe{.topic = "news", .max_unhandled = 1}).id;
  for (int i = 0; i < 5; ++i)
    publisher.expect(topics::publish{.topic = "news", .data = std::to_string(i)});
  for (int i = 0; i < 2; ++i) {
    const auto delivery = subscriber.receive<topics::delivery>();
    CHECK(delivery.offset == i);
    CHECK(delivery.data == std::to_string(i));
  }
  subscriber.expect<unsubscribe_result>(unsubscribe{id});
  // Of the three other messages, only the next one can have been sent.
  subscriber.has_received<topics::delivery>();
  CHECK_FALSE(subscriber.has_received<topics::delivery>());
  CHECK(server.reaches("host", "recipe_calls", "0"));

  const auto failing =
      subscriber.expect<subscribed>(topics::subscribe{.topic = "news", .max_unhandled = 0}).id;
  const auto ended = subscriber.receive<subscription_ended>();
  CHECK(ended.id == failing);
  CHECK(ended.error.is(fault::bad_arguments));
}

TEST_CASE("session actor: the loss of a lock arrives as a message, but a release does not") {
  recipe_server server{each_route()};
  test_actor holder{server}, admin{server};
  const auto released = holder.expect(acquire_lock({})).locks.at(0).token;
  holder.expect<subscribed>(locks::monitor{lock_path, released});
  holder.expect(locks::release{.path = lock_path, .token = released});

  const auto token = holder.expect(acquire_lock({})).locks.at(0).token;
  holder.expect<subscribed>(locks::monitor{lock_path, token});
  if (GENERATE(false, true)) {
    admin.expect(locks::revoke{.path = lock_path, .token = token});
    CHECK_FALSE(holder.receive<locks::revoke_requested>().time_left);
  }
  admin.expect(locks::revoke{.path = lock_path, .token = token, .force = true});
  const auto lost = holder.receive<locks::lost>();
  CHECK(lost.path == lock_path);
  CHECK(lost.token == token);
}

TEST_CASE("session actor: its owner's end cancels waits and releases locks") {
  recipe_server server{each_route()};
  test_actor survivor{server};
  {
    test_actor owner{server};
    owner.expect(acquire_lock({}));
    owner.expect(znodes::create{.path = "/alive", .kind = node_kind::ephemeral});
    caf::anon_send(owner.session, queues::take{.queue = "orders", .wait = wait_forever});
    caf::anon_send(owner.session, acquire_lock(wait_forever));
    REQUIRE(server.reaches("host", "recipe_calls", "2"));
    // A request without a wait is still carried out.
    caf::anon_send(owner.session, queues::put{.queue = "reports", .data = "bye"});
  }
  survivor.expect(acquire_lock(wait_forever));
  CHECK_FALSE(survivor.expect(znodes::exists{.path = "/alive"}).stat);
  CHECK(server.reaches("host", "recipe_calls", "0"));
  CHECK(survivor.expect(queues::stats{.queue = "reports"}).ready == 1);
  survivor.expect(queues::put{.queue = "orders", .data = "tea"});
  CHECK(survivor.expect(queues::take{.queue = "orders"}).messages.size() == 1);
}

TEST_CASE("session actor: the end of another requester cancels its waiting request") {
  recipe_server server{each_route()};
  test_actor owner{server};
  const auto token = owner.expect(acquire_lock({})).locks.at(0).token;
  const auto contender =
      server.system.spawn([session = owner.session](caf::event_based_actor* self) {
        self->request(session, caf::infinite, acquire_lock(wait_forever))
            .then([](const locks::acquire_result&) { /* The actor ends before. */ });
      });
  REQUIRE(server.reaches("host", "recipe_calls", "1"));
  caf::anon_send_exit(contender, caf::exit_reason::kill);
  REQUIRE(server.reaches("host", "recipe_calls", "0"));
  owner.expect(locks::release{.path = lock_path, .token = token});
  owner.expect(acquire_lock(max_test_wait / 2));
}

TEST_CASE("session actor: a remote session that cannot open is lost, and names its servers") {
  actor_application application;
  test_actor actor{application.system, {"127.0.0.1:0"}, milliseconds{200}};
  CHECK(actor.expect_error(znodes::get{.path = "/"}).is(fault::session_lost));
  CHECK_THAT(actor.receive<session_lost>().reason,
             Catch::Contains("no session was opened at 127.0.0.1:0 within 200 ms"));
}

TEST_CASE("session actor: a wrong address does not wait for the session timeout") {
  actor_application application;
  test_actor actor{application.system, {"http://127.0.0.1:0"}, milliseconds{3'600'000}};
  CHECK_THAT(actor.receive<session_lost>().reason, Catch::Contains("not a URL"));
}

TEST_CASE("session actor: a close is answered when the locks are free") {
  recipe_server server{each_route()};
  test_actor closer{server}, other{server};
  closer.expect(acquire_lock({}));
  auto waiting = closer.start(queues::take{.queue = "orders", .wait = wait_forever});
  closer.expect<close_session_result>(close_session{});
  CHECK(waiting().error().is(fault::session_lost));
  other.expect(acquire_lock({}));
  CHECK(closer.expect_error(znodes::get{.path = "/"}).is(fault::session_lost));
  closer.self->wait_for(closer.session);
  CHECK_FALSE(closer.has_received<session_lost>());
}

TEST_CASE("session actor: the end of the server is the loss of the session and its locks") {
  recipe_server server{each_route()};
  test_actor actor{server.system, server.servers, milliseconds{4'000}};
  const auto token = actor.expect(acquire_lock({})).locks.at(0).token;
  actor.expect<subscribed>(locks::monitor{lock_path, token});
  auto waiting = actor.start(queues::take{.queue = "orders", .wait = wait_forever});
  server.deployment.stop();
  CHECK(actor.receive<session_lost>().source == actor.session.address());
  CHECK(actor.receive<locks::lost>().token == token);
  CHECK_FALSE(waiting().ok());
  actor.self->wait_for(actor.session);

  test_actor late{server.system, server.deployment};
  CHECK(late.receive<session_lost>().reason == "the deployment has ended; start it again");
  CHECK(late.expect_error(znodes::get{.path = "/"}).is(fault::session_lost));
}

TEST_CASE("session actor: requests wait for a deployment that is still starting") {
  actor_application application;
  const scratch directory;
  const embed::deployment deployment{
      application.system, memory_server(directory.path, route::embedded), with_test_plugins()};
  test_actor actor{application.system, deployment};
  CHECK(actor.expect(queues::put{.queue = "orders", .data = "tea"}).ids.size() == 1);
}

TEST_CASE("session actor: a thread of an embedding application uses the same structs") {
  recipe_server server{route::embedded};
  blocking_client thread{server.deployment};
  REQUIRE(thread.call(acquire_lock({})).ok());
  CHECK(thread.call(acquire_lock({})).error().is(locks::refusal_kind::busy));
  CHECK(thread.call(znodes::children{.path = lock_path})->names.size() == 1);
  CHECK(thread.call(znodes::get{.path = "/none"}).error().is(fault::no_node));
  REQUIRE(thread.close_session().ok());
  CHECK(thread.call(znodes::get{.path = "/"}).error().is(fault::session_lost));
}

TEST_CASE("a client's listener can drop the lock of a lost session") {
  recipe_server server{each_route()};
  std::optional<lock_handle> held;
  test::signal dropped;
  const auto drop_if_lost = [&](client::session_state state) {
    if (state != client::session_state::lost) return;
    held.reset();
    dropped.set();
  };
  blocking_client holder{server.servers, {.on_state = drop_if_lost}, milliseconds{4'000}};
  auto granted = holder.lock("a");
  REQUIRE(granted.ok());
  held.emplace(*std::move(granted));
  REQUIRE(holder.id());  // Also orders the write to `held` before the listener.
  CHECK(server.deployment.stop().clean);
  CHECK(dropped.wait());
}

}  // namespace
}  // namespace troupe::test
