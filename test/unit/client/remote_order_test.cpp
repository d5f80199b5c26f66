// `client::remote` answers each request once and in order, although session actors do the work.
#include <caf/scoped_actor.hpp>
#include <caf/send.hpp>

#include <troupe/client/actor.hpp>

#include "test/unit/embed/fixture.hpp"

namespace troupe::test::remote_order {
namespace {

namespace coordinator = role::coordinator;

/// A server with locks, and an actor with one session of a `client::remote`.
struct remote_client {
  remote_client() {
    REQUIRE_FALSE(deployment.wait_ready());
    remote.emplace(app.system,
                   client::settings{{"127.0.0.1:" + fact_of(deployment, "native", "port")}});
    remote->coordinator().send(coordinator::attach{as<coordinator::client>()});
    number = next<coordinator::attached>().client;
    remote->coordinator().send(coordinator::open{number, 0, std::chrono::minutes{1}});
    session = next<coordinator::opened>().session;
    REQUIRE(session);
  }

  template <class Handle>
  Handle as() {
    return Handle{caf::actor_cast<caf::strong_actor_ptr>(self.ptr())};
  }

  template <class Message>
  Message next() {
    std::optional<Message> received;
    self->receive([&](const Message& message) { received = message; },
                  caf::after(std::chrono::minutes{1}) >> [] { FAIL("no message has arrived"); });
    return *received;
  }

  void write(std::uint64_t token, write_op operation) {
    remote->coordinator().send(
        coordinator::write{number, token, session, {}, std::move(operation)});
  }

  void expect_write(std::uint64_t token, error_code error) {
    const auto wrote = next<coordinator::wrote>();
    REQUIRE(wrote.token == token);
    REQUIRE(wrote.results.at(0).error == error);
  }

  client::locks_acquired acquire(std::uint64_t token) {
    remote->locks().send(client::acquire_locks{
        as<client::lock_client>(), token, session, "/locks", {{"/locks/x"}}, {}});
    auto granted = next<client::locks_acquired>();
    REQUIRE(granted.why.ok());
    return granted;
  }

  application app;
  scratch home;
  embed::deployment deployment{
      app.system,
      server(home.path, "  native: { type: gateway.rpc, listen: \"127.0.0.1:0\" }\n"
                        "  locks: { type: recipe.lock, mount: /locks, dialect: native }\n"
                        "plugins: [ { path: " TROUPE_PLUGINS "/libtroupe_lock.so } ]\n")};
  std::optional<client::remote> remote;
  caf::scoped_actor self{app.system};
  std::uint64_t number = 0;
  session_id session;
};

}  // namespace

TEST_CASE("client actors: writes before and after a close are answered in order") {
  constexpr std::uint64_t close_token = 200;
  remote_client actor;
  for (std::uint64_t token = 0; token < close_token; ++token)
    actor.write(token, sync_op{"/"});
  actor.write(close_token, close_session_op{});
  for (std::uint64_t token = 0; token <= close_token; ++token)
    actor.expect_write(token, error_code::ok);

  for (auto token = close_token + 1; token < 2 * close_token; ++token)
    actor.write(token, sync_op{"/"});
  for (auto token = close_token + 1; token < 2 * close_token; ++token)
    actor.expect_write(token, error_code::session_expired);
}

TEST_CASE("client actors: a cancellation after the grant leaves the lease") {
  remote_client actor;
  const auto granted = actor.acquire(1);
  actor.remote->locks().send(client::cancel_call{actor.as<handle<>>(), 1});
  actor.write(2, sync_op{"/"});  // Its answer follows the effect of the cancellation.
  actor.expect_write(2, error_code::ok);
  actor.remote->locks().send(
      client::release_locks{actor.as<client::lock_client>(), 3, granted.lease});
  CHECK(actor.next<client::locks_released>().why.ok());
}

TEST_CASE("client actors: a killed remote reports the loss of its leases") {
  remote_client actor;
  const auto granted = actor.acquire(1);
  caf::anon_send_exit(actor.remote->coordinator().pointer(), caf::exit_reason::kill);
  actor.remote.reset();
  const auto lost = actor.next<client::locks_lost>();
  CHECK(lost.lease == granted.lease);
  CHECK(lost.why.what == client::lock_fault::session_lost);
}

}  // namespace troupe::test::remote_order
