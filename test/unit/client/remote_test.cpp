// Actors of an application with servers elsewhere: the same code as with an embedded deployment.
#include <stdexcept>

#include <caf/scoped_actor.hpp>
#include <caf/send.hpp>
#include <lock.capnp.h>

#include <troupe/client/actor.hpp>
#include <troupe/client/blocking_session.hpp>
#include <troupe/client/recipe.hpp>

#include "test/unit/embed/fixture.hpp"

using namespace troupe;
using namespace troupe::test;
namespace coordinator = role::coordinator;

namespace {

constexpr auto patience = std::chrono::minutes{1};
constexpr milliseconds for_ever{-1};

/// The next message of this type; others wait.
template <class M>
M next(caf::scoped_actor& self) {
  std::optional<M> got;
  self->receive([&](const M& one) { got = one; },
                caf::after(patience) >> [] { FAIL("nothing came"); });
  return *got;
}

template <class Handle>
Handle as(caf::scoped_actor& self) {
  return Handle{caf::actor_cast<caf::strong_actor_ptr>(self.ptr())};
}

create_op node(std::string path, node_kind kind) {
  return create_op{std::move(path), blob{"x"}, {{permission_all, {"world", "anyone"}}}, kind};
}

/// What both kinds of coordinators do.
session_id use(const coordinator::actor& with, caf::scoped_actor& self, const std::string& path) {
  with.send(coordinator::attach{as<coordinator::client>(self)});
  const auto client = next<coordinator::attached>(self).client;
  with.send(coordinator::open{client, 1, std::chrono::seconds{10}});
  const auto opened = next<coordinator::opened>(self);
  REQUIRE(opened.error == error_code::ok);
  CHECK(opened.token == 1);
  with.send(coordinator::write{client, 2, opened.session, {}, node(path, node_kind::ephemeral)});
  const auto wrote = next<coordinator::wrote>(self);
  REQUIRE(wrote.results.size() == 1);
  CHECK(wrote.results.front().path == path);
  with.send(coordinator::write{client, 3, opened.session, {}, node(path, node_kind::ephemeral)});
  CHECK(next<coordinator::wrote>(self).results.front().error == error_code::node_exists);
  with.send(coordinator::read{client, 4, opened.session, {}, get_data_op{path, true}});
  const auto read = next<coordinator::read_done>(self);
  CHECK(read.result.data.view() == "x");
  CHECK(read.result.stat.ephemeral_owner == opened.session);
  with.send(coordinator::write{client, 5, opened.session, {}, set_data_op{path, blob{"y"}}});
  CHECK(next<coordinator::event>(self).path == path);
  CHECK(next<coordinator::wrote>(self).token == 5);
  with.send(coordinator::read{client, 6, opened.session, {}, exists_op{"/nothing"}});
  CHECK(next<coordinator::read_done>(self).result.error == error_code::no_node);
  return opened.session;
}

/// A server with locks, and what connects to it.
struct world {
  world()
      : deployment(app.system,
                   server(home.path,
                          "  native: { type: gateway.rpc, listen: \"127.0.0.1:0\" }\n"
                          "  locks: { type: recipe.lock, mount: /locks, dialect: native "
                          "}\nplugins: [ { path: " TROUPE_PLUGINS "/libtroupe_lock.so } ]\n")) {
    REQUIRE_FALSE(deployment.wait_ready());
    for (const auto& one : deployment.status().get())
      for (const auto& [key, value] : one.facts)
        if (key == "port") how.servers = {"127.0.0.1:" + value};
    REQUIRE(how.servers.size() == 1);
  }

  application app;
  scratch home;
  embed::deployment deployment;
  client::settings how;
};

/// An actor that asks in the name of a session, which may be that of another one.
struct asker {
  void take_permits(std::uint64_t token, std::uint32_t count, milliseconds timeout = for_ever) {
    locks.send(client::acquire_permits{as<client::lock_client>(self),
                                       token,
                                       session,
                                       "/locks",
                                       "/locks/three",
                                       count,
                                       3,
                                       {timeout, owner, {}}});
  }
  void campaign(std::uint64_t token) {
    locks.send(client::acquire_locks{as<client::lock_client>(self),
                                     token,
                                     session,
                                     "/locks",
                                     {{"/locks/boss", client::lock_kind::leader}},
                                     {for_ever, owner, owner}});
  }
  client::lock_problem proclaim(zxid term, const char* value) {
    locks.send(client::proclaim_value{as<handle<client::value_proclaimed>>(self), 0, session,
                                      "/locks", "/locks/boss", term, value});
    return next<client::value_proclaimed>(self).why;
  }
  void observe(const client::leadership& known, milliseconds timeout = for_ever) {
    locks.send(client::observe_election{as<handle<client::election_observed>>(self), 0, session,
                                        "/locks", "/locks/boss", known, timeout});
  }
  void call(std::uint64_t token, std::function<kj::Promise<void>(client::session&)> what) {
    calls.send(client::call_session{as<handle<client::session_called>>(self), token, session,
                                    std::move(what)});
  }
  /// Holds /locks/x by the recipe's own interface, for as long as the call lasts.
  void hold_by_call(std::uint64_t token) {
    call(token, [name = owner, to = caf::actor_cast<caf::actor>(self)](client::session& by) {
      auto request = client::recipe<api::Locks>(by, "/locks").acquireRequest();
      request.initCall().setTimeoutMs(for_ever.count());
      request.initLocks(1)[0].setPath("/locks/x");
      request.initWho().setOwner(name.c_str());
      return request.send().then([to](auto&& answer) {
        caf::anon_send(to, answer.getOutcome().isGranted());
        return kj::Promise<void>{kj::NEVER_DONE}.attach(kj::mv(answer));
      });
    });
  }
  client::locks_acquired granted() {
    auto got = next<client::locks_acquired>(self);
    REQUIRE(got.why.ok());
    return got;
  }
  void release(std::uint64_t lease) {
    locks.send(client::release_locks{as<client::lock_client>(self), 0, lease});
    CHECK(next<client::locks_released>(self).why.ok());
  }
  void cancel(std::uint64_t token) { locks.send(client::cancel_call{as<handle<>>(self), token}); }

  const client::remote::lock_service locks;
  const client::remote::call_service calls;
  const session_id session;
  const std::string owner;
  caf::scoped_actor self;
};

/// A world with one session, which belongs to an actor that does nothing else.
struct shared_session : world {
  shared_session() : session(use(elsewhere->coordinator(), *opener, "/a")) {}
  asker actor(const char* name) {
    return {elsewhere->locks(), elsewhere->calls(), session, name, {app.system}};
  }

  std::optional<client::remote> elsewhere{std::in_place, app.system, how};
  std::optional<caf::scoped_actor> opener{std::in_place, app.system};
  const session_id session;
};

}  // namespace

TEST_CASE("client actors: the same messages do the same with an embedded deployment and a remote") {
  world here;
  caf::scoped_actor self{here.app.system};
  use(here.deployment.coordinator(), self, "/embedded");
  client::remote elsewhere{here.app.system, here.how};
  {
    caf::scoped_actor other{here.app.system};
    const auto session = use(elsewhere.coordinator(), other, "/remote");
    CHECK(session);
    // The end of the actor is the end of its session, as in an embedded deployment.
    here.deployment.coordinator().send(coordinator::attach{as<coordinator::client>(self)});
    const auto client = next<coordinator::attached>(self).client;
    here.deployment.coordinator().send(
        coordinator::read{client, 7, {}, {}, exists_op{"/remote", true}});
    REQUIRE(next<coordinator::read_done>(self).result.error == error_code::ok);
  }
  const auto gone = next<coordinator::event>(self);
  CHECK(gone.path == "/remote");
  CHECK(gone.kind == event_kind::node_deleted);
}

TEST_CASE("client actors: locks, and what never leaves a process") {
  world here;
  client::remote elsewhere{here.app.system, here.how};
  caf::scoped_actor self{here.app.system};
  const auto session = use(elsewhere.coordinator(), self, "/a");
  const auto ask = [&](std::uint64_t token, const char* owner, milliseconds timeout) {
    elsewhere.locks().send(client::acquire_locks{as<client::lock_client>(self),
                                                 token,
                                                 session,
                                                 "/locks",
                                                 {{"/locks/x"}},
                                                 {timeout, owner, {}}});
  };
  ask(1, "one", milliseconds{-1});
  const auto first = next<client::locks_acquired>(self);
  REQUIRE(first.why.ok());
  CHECK(first.locks.front().path == "/locks/x");
  ask(2, "two", milliseconds{0});
  CHECK(next<client::locks_acquired>(self).why.what == client::lock_fault::busy);
  ask(3, "two", milliseconds{-1});
  elsewhere.locks().send(client::release_locks{as<client::lock_client>(self), 4, first.lease});
  CHECK(next<client::locks_released>(self).why.ok());
  const auto second = next<client::locks_acquired>(self);
  REQUIRE(second.why.ok());
  CHECK(second.locks.front().token > first.locks.front().token);
  elsewhere.locks().send(client::release_locks{as<client::lock_client>(self), 5, first.lease});
  CHECK(next<client::locks_released>(self).why.what == client::lock_fault::not_held);
  elsewhere.coordinator().send(
      coordinator::transact{1, 6, session, nullptr, as<coordinator::decider>(self)});
  CHECK(next<coordinator::transacted>(self).error == error_code::unimplemented);
  here.deployment.stop();
  CHECK(next<client::locks_lost>(self).lease == second.lease);
}

TEST_CASE("client actors: who holds a lock hears at once that it was taken away") {
  world here;
  const client::remote elsewhere{here.app.system, here.how};
  caf::scoped_actor self{here.app.system};
  const auto session = use(elsewhere.coordinator(), self, "/a");
  elsewhere.locks().send(client::acquire_locks{
      as<client::lock_client>(self), 1, session, "/locks", {{"/locks/x"}}, {}});
  const auto got = next<client::locks_acquired>(self);
  REQUIRE(got.why.ok());
  client::blocking_session other{here.how};
  CHECK(other.run(write_op{delete_op{got.locks.front().nodes.front()}}).ok());
  const auto lost = next<client::locks_lost>(self);
  CHECK(lost.lease == got.lease);
  CHECK(lost.why.what == client::lock_fault::not_held);
}

TEST_CASE("a destroyed blocking session is closed, without a call of its listener") {
  world here;
  std::vector<client::session_state> states;
  client::blocking_session other{here.how};
  {
    client::blocking_session owner{here.how,
                                   {.on_state = [&](auto state) { states.push_back(state); }}};
    REQUIRE(owner.run(write_op{node("/owned", node_kind::ephemeral)}).ok());
  }
  CHECK(other.run(write_op{delete_op{"/owned"}}).why.what == client::fault::no_node);
  CHECK(states == std::vector{client::session_state::connected});
}

TEST_CASE("client actors: permits are counted, and a wait for them can be cancelled") {
  shared_session here;
  auto ann = here.actor("ann"), bob = here.actor("bob");
  ann.take_permits(1, 2);
  const auto two = ann.granted();
  bob.take_permits(1, 2, milliseconds{0});
  REQUIRE(next<client::locks_acquired>(bob.self).why.what == client::lock_fault::busy);
  bob.take_permits(2, 3);
  bob.take_permits(3, 2);
  ann.cancel(3);  // not hers
  bob.cancel(2);
  const auto cancelled = next<client::locks_acquired>(bob.self);
  REQUIRE(cancelled.token == 2);
  CHECK(cancelled.why.what == client::lock_fault::cancelled);
  ann.release(two.lease);
  CHECK(bob.granted().token == 3);
}

TEST_CASE("client actors: a leader proclaims and resigns, and an observer hears of both") {
  shared_session here;
  auto ann = here.actor("ann"), bob = here.actor("bob"), eve = here.actor("eve");
  const auto news_after = [&](const client::leadership& known, milliseconds timeout = for_ever) {
    eve.observe(known, timeout);
    return next<client::election_observed>(eve.self).now;
  };
  ann.campaign(1);
  const auto lead = ann.granted();
  bob.campaign(1);
  const auto first = news_after({});
  CHECK(first.token == lead.locks.front().token);
  CHECK(first.data == "ann");
  CHECK(news_after(first, milliseconds{0}).why.what == client::lock_fault::timed_out);
  CHECK(ann.proclaim(first.token, "at work").ok());
  const auto second = news_after(first);
  CHECK(second.data == "at work");
  ann.release(lead.lease);
  CHECK(news_after(second).token == bob.granted().locks.front().token);
  CHECK(ann.proclaim(first.token, "too late").what == client::lock_fault::not_held);
}

TEST_CASE("client actors: a recipe is called by its own interface, and failures are told") {
  shared_session here;
  auto ann = here.actor("ann"), bob = here.actor("bob");
  const auto outcome = [&](std::function<kj::Promise<void>(client::session&)> what) {
    ann.call(1, std::move(what));
    return next<client::session_called>(ann.self).why;
  };
  const auto claims_at = [](const char* mount) {
    return [mount](client::session& by) {
      return client::recipe<api::Locks>(by, mount).claimsRequest().send().ignoreResult();
    };
  };
  CHECK(outcome(claims_at("/locks")).what == client::fault::none);
  CHECK(outcome(claims_at("/nothing")).what == client::fault::no_node);
  const auto thrown = outcome([](auto&) -> kj::Promise<void> { throw std::runtime_error{"oh"}; });
  CHECK(thrown.text.ends_with("oh"));
  ann.hold_by_call(2);
  CHECK(next<bool>(ann.self));
  bob.hold_by_call(1);
  ann.cancel(2);
  const auto cancelled = next<client::session_called>(ann.self);
  CHECK(cancelled.token == 2);
  CHECK(cancelled.why.what == client::fault::unknown);
  CHECK(next<bool>(bob.self));
}

TEST_CASE("client actors: what an actor holds ends with it, though its session goes on") {
  shared_session here;
  auto bob = here.actor("bob");
  {
    auto ann = here.actor("ann");
    ann.take_permits(1, 3);
    ann.granted();
    ann.campaign(2);
    ann.granted();
    ann.hold_by_call(3);
    CHECK(next<bool>(ann.self));
    ann.take_permits(4, 1);  // waits, and would stand before bob
  }
  bob.take_permits(1, 3);
  bob.granted();
  bob.campaign(2);
  bob.granted();
  bob.hold_by_call(3);
  CHECK(next<bool>(bob.self));
}

TEST_CASE("client actors: who holds or waits is told when the session ends, or the remote") {
  shared_session here;
  auto ann = here.actor("ann");
  ann.take_permits(1, 3);
  const auto held = ann.granted();
  ann.observe({});
  ann.hold_by_call(2);
  CHECK(next<bool>(ann.self));
  SECTION("the actor that opened the session ends") { here.opener.reset(); }
  SECTION("the remote ends, and no server answers") {
    here.deployment.stop();
    here.elsewhere.reset();
  }
  const auto lost = next<client::locks_lost>(ann.self);
  CHECK(lost.lease == held.lease);
  CHECK(lost.why.what == client::lock_fault::session_lost);
  CHECK(next<client::election_observed>(ann.self).now.why.what == client::lock_fault::session_lost);
  CHECK(next<client::session_called>(ann.self).why.what == client::fault::session_lost);
  if (here.elsewhere) CHECK(ann.proclaim({}, "").what == client::lock_fault::session_lost);
}

TEST_CASE("client actors: where nobody answers, all ends without waiting for it") {
  application app;
  client::settings how;
  how.servers = {"127.0.0.1:1"};
  caf::scoped_actor self{app.system};
  {
    const client::remote nowhere{app.system, how};
    nowhere.coordinator().send(coordinator::attach{as<coordinator::client>(self)});
    const auto client = next<coordinator::attached>(self).client;
    nowhere.coordinator().send(coordinator::open{client, 1, std::chrono::minutes{10}});
  }
  CHECK(next<coordinator::opened>(self).error == error_code::session_expired);
}
