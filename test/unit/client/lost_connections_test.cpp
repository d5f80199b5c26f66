// What a native session makes of the end of its connections, against a server that says what the
// test wants.
#include <lock.capnp.h>

#include <troupe/client/lock.hpp>
#include <troupe/client/recipe.hpp>
#include <troupe/client/stream.hpp>

#include "test/unit/client/client_world.hpp"
#include "test/unit/client/codec/fake_server.hpp"

using namespace troupe;
using namespace troupe::test;
using client::fault;

namespace {

struct fake_world {
  explicit fake_world(std::uint64_t seed) : sim(seed), server(sim, "host") {
    client::settings how;
    how.servers = {"host:2190"};
    client::listener told;
    told.on_event = [this](const client::event& one) { events.push_back(one.path); };
    session = std::make_unique<client::session>(
        client::environment{sim.network().host("client"), sim.kj_timer(), sim.seed()}, how, told);
    until([this] { return session->state() == session_state::connected; });
  }
  void until(const std::function<bool()>& done) { REQUIRE(sim.run_until(done, 60s)); }
  /// The next submission that nobody has looked at.
  std::shared_ptr<fake_server::submission> next() {
    until([this] { return !server.open.empty(); });
    auto first = server.open.front();
    server.open.erase(server.open.begin());
    return first;
  }
  /// The server tells, in one call, that the data of these nodes has changed.
  void changed(const std::vector<std::pair<const char*, std::uint64_t>>& nodes) {
    auto request = server.watchers.back().happenedRequest();
    auto all = request.initEvents(static_cast<unsigned>(nodes.size()));
    for (unsigned i = 0; i < all.size(); ++i) {
      all[i].setKind(api::EventKind::DATA_CHANGED);
      all[i].setPath(nodes[i].first);
      all[i].setZxid(nodes[i].second);
    }
    const auto told = request.send().ignoreResult().eagerlyEvaluate(nullptr);
    sim.run_for(10ms);
  }
  void changed(const char* path, std::uint64_t zxid) { changed({{path, zxid}}); }
  /// Its answer is noted among the events.
  kj::Promise<void> ask(client::operation what, std::string name) {
    return session->submit(std::move(what))
        .then([this, name](client::answer&&) { events.push_back(name); })
        .eagerlyEvaluate(nullptr);
  }
  client::answer wait(kj::Promise<client::answer> promise) {
    std::optional<client::answer> got;
    const auto task =
        promise.then([&](client::answer&& one) { got = std::move(one); }).eagerlyEvaluate(nullptr);
    until([&] { return got.has_value(); });
    return std::move(*got);
  }

  testing::simulation sim;
  fake_server server;
  std::vector<std::string> events;
  std::unique_ptr<client::session> session;
};

}  // namespace

TEST_CASE("client session: told that it moved, it goes on") {
  fake_world world{2};
  auto moved = world.server.watchers.back().endedRequest();
  moved.setCause(api::SessionEnd::MOVED);
  const auto told = moved.send().ignoreResult().eagerlyEvaluate(nullptr);
  world.until([&] { return world.server.resumed == 1; });
  auto read = world.session->submit(read_op{exists_op{"/a"}});
  world.next()->stat(1, 0);
  CHECK(world.wait(kj::mv(read)).ok());
}

TEST_CASE("client session: told that it has ended, it is lost") {
  fake_world world{1};
  const auto told =
      world.server.watchers.back().endedRequest().send().ignoreResult().eagerlyEvaluate(nullptr);
  world.until([&] { return world.session->state() == session_state::lost; });
  CHECK(world.server.resumed == 0);
}

TEST_CASE("client session: operations that found it moved are asked again") {
  fake_world world{3};
  auto write = world.session->submit(write_op{set_data_op{"/a", blob{"1"}}});
  world.next()->error(api::ErrorCode::SESSION_MOVED);
  world.until([&] { return world.server.resumed == 1; });
  world.next()->stat(2, 0);
  CHECK(world.wait(kj::mv(write)).ok());
}

TEST_CASE("client session: the refusal of a repeated write leaves its outcome unknown") {
  const auto told = [](bool is_repeated, api::ErrorCode refusal) {
    fake_world world{15};
    auto write = world.session->submit(write_op{set_data_op{"/a", blob{"1"}}});
    if (is_repeated) {
      world.next();
      world.server.cut();
    }
    world.next()->error(refusal);
    return world.wait(kj::mv(write)).why.what;
  };
  CHECK(told(false, api::ErrorCode::NOT_WRITABLE) == fault::not_writable);
  CHECK(told(true, api::ErrorCode::NOT_WRITABLE) == fault::connection_lost);
  CHECK(told(true, api::ErrorCode::THROTTLED) == fault::connection_lost);
  CHECK(told(true, api::ErrorCode::BAD_VERSION) == fault::bad_version);
}

TEST_CASE("client session: the refusal of a repeated call leaves its outcome unknown") {
  const auto told = [](bool is_repeated, api::ErrorCode refusal) {
    fake_world world{16};
    world.server.answers_recipes = false;
    if (!is_repeated) world.server.refuses_recipe = refusal;
    auto locks = client::recipe<api::Locks>(*world.session, "/locks");
    std::optional<fault> error;
    const auto task = locks.acquireRequest().send().ignoreResult().eagerlyEvaluate(
        [&](kj::Exception&& why) { error = client::problem_of(why).what; });
    world.until([&] { return world.server.recipe_calls == 1; });
    if (is_repeated) {
      world.server.refuses_recipe = refusal;
      world.server.cut();
    }
    world.until([&] { return error.has_value(); });
    return *error;
  };
  CHECK(told(false, api::ErrorCode::NO_AUTH) == fault::no_auth);
  CHECK(told(true, api::ErrorCode::NO_AUTH) == fault::connection_lost);
  CHECK(told(true, api::ErrorCode::QUARANTINED) == fault::connection_lost);
  CHECK(told(true, api::ErrorCode::FENCED) == fault::fenced);
}

TEST_CASE("client session: a call is marked as repeated once an attempt is in doubt") {
  fake_world world{17};
  world.server.answers_recipes = false;
  world.server.refuses_recipe = api::ErrorCode::NOT_LEADER;
  auto locks = client::recipe<api::Locks>(*world.session, "/locks");
  const auto task = locks.acquireRequest().send().ignoreResult().eagerlyEvaluate(nullptr);
  world.until([&] { return world.server.recipe_calls == 2; });
  CHECK(world.server.repeated_calls == 0);
  world.server.refuses_recipe = api::ErrorCode::THROTTLED;
  world.server.cut();
  world.until([&] { return world.server.recipe_calls == 4; });
  CHECK(world.server.repeated_calls == 2);
}

TEST_CASE("client streams: one that found its session moved begins in the next connection") {
  fake_world world{11};
  world.server.refuses_streams = api::ErrorCode::SESSION_MOVED;
  std::optional<client::stream_end> end;
  client::stream_receiver told;
  told.on_changes = [](client::change_batch&&) -> kj::Promise<void> { return kj::READY_NOW; };
  told.on_end = [&](const client::stream_end& why) { end = why; };
  const client::stream all{*world.session, {"/a"}, std::move(told)};
  world.until([&] { return world.server.streams == 1; });
  world.sim.run_for(10ms);
  CHECK_FALSE(end);
  world.server.refuses_streams = api::ErrorCode::NO_AUTH;
  auto moved = world.server.watchers.back().endedRequest();
  moved.setCause(api::SessionEnd::MOVED);
  const auto heard = moved.send().ignoreResult().eagerlyEvaluate(nullptr);
  world.until([&] { return end.has_value(); });
  CHECK(world.server.streams == 2);
  CHECK(end->why.what == fault::no_auth);
}

TEST_CASE("client session: a write that is answered without its events hides no watch's event") {
  fake_world world{4};
  auto read = world.session->submit(read_op{exists_op{"/a", true}});
  world.next()->stat(5, 0);
  CHECK(world.wait(kj::mv(read)).ok());
  // The event that came before this answer is lost with the connection.
  auto write = world.session->submit(write_op{set_data_op{"/b", blob{"1"}}});
  world.next()->stat(9, 1);
  world.sim.run_for(10ms);
  world.server.cut();
  CHECK(world.wait(kj::mv(write)).ok());
  CHECK(world.session->seen() == zxid{9});
  const auto restored = world.next();
  REQUIRE(restored->what == std::vector{api::Operation::RESTORE_WATCHES});
  CHECK(restored->seen == 5);
  // Also when the next connection is lost before it was answered; and not longer.
  world.server.cut();
  const auto again = world.next();
  CHECK(again->seen == 5);
  again->stat(10, 0);
  world.sim.run_for(10ms);
  world.server.cut();
  CHECK(world.next()->seen == 10);
}

TEST_CASE("client session: an event is behind the read that set its watch, and before its change") {
  fake_world world{12};
  const auto watch = world.ask(read_op{exists_op{"/a", true}}, "watch");
  const auto look = world.ask(read_op{exists_op{"/a"}}, "look");
  const auto both = world.next();
  const auto later = world.ask(read_op{exists_op{"/a"}}, "later");
  const auto overtaking = world.next();
  const auto answer = [&](std::uint64_t first) {
    both->stat(6, 1);
    both->context.getResults().getOutcomes().getEach()[0].setZxid(first);
    world.sim.run_for(10ms);
  };
  std::vector<std::string> expected{"watch", "/a", "look", "later"};
  SECTION("the event comes first") {
    world.changed("/a", 6);
    answer(5);
    overtaking->stat(6, 1);
  }
  SECTION("the event comes last") {
    answer(5);
    overtaking->stat(6, 1);
    world.changed("/a", 6);
  }
  SECTION("another answer that shows the change comes between") {
    world.changed("/a", 6);
    overtaking->stat(6, 1);
    world.sim.run_for(10ms);
    answer(5);
    expected = {"watch", "/a", "later", "look"};
  }
  SECTION("the event is that of an earlier watch") {
    world.changed("/a", 6);
    answer(6);
    overtaking->stat(6, 1);
    expected = {"/a", "watch", "look", "later"};
  }
  world.until([&] { return world.events.size() == 4; });
  CHECK(world.events == expected);
  // The watch is spent, unless it was set behind the event.
  world.server.cut();
  world.until([&] { return world.server.resumed == 1; });
  world.sim.run_for(10ms);
  CHECK(world.server.open.size() == (expected.front() == "/a" ? 1 : 0));
}

TEST_CASE("client session: a read that an event waits for passes no earlier answer") {
  fake_world world{14};
  const auto first = world.ask(read_op{exists_op{"/x"}}, "first");
  world.next()->stat(4, 1);
  const auto watch = world.ask(read_op{exists_op{"/a", true}}, "watch");
  world.next()->stat(5, 2);
  world.sim.run_for(10ms);
  world.changed({{"/b", 4}, {"/a", 6}});
  CHECK(world.events == std::vector<std::string>{"/b", "first", "watch", "/a"});
}

TEST_CASE("client session: an event that waits for a read is not lost with the connection") {
  fake_world world{13};
  const auto first = world.ask(read_op{exists_op{"/b", true}}, "first");
  world.next()->stat(5, 0);
  const auto second = world.ask(read_op{exists_op{"/a", true}}, "second");
  const auto unanswered = world.next();
  world.changed("/a", 6);
  world.changed("/b", 7);
  world.server.cut();
  const auto restored = world.next();
  REQUIRE(restored->what == std::vector{api::Operation::RESTORE_WATCHES});
  CHECK(restored->seen == 5);
  CHECK(world.events == std::vector<std::string>{"first"});
}

TEST_CASE("client session: the answer to close counts") {
  const auto close = [](api::ErrorCode refusal, fault expected) {
    fake_world world{5};
    world.server.refuses_close = refusal;
    std::optional<client::problem> said;
    const auto task = world.session->close()
                          .then([&](client::problem&& one) { said = std::move(one); })
                          .eagerlyEvaluate(nullptr);
    world.until([&] { return said.has_value(); });
    CHECK(world.session->state() == session_state::closed);
    CHECK(said->what == expected);
    return world.server.closed;
  };
  CHECK(close(api::ErrorCode::UNKNOWN, fault::none) == 1);
  CHECK(close(api::ErrorCode::NOT_WRITABLE, fault::not_writable) == 1);
  CHECK(close(api::ErrorCode::SESSION_MOVED, fault::none) == 2);  // and in the next connection
}

TEST_CASE("client session: a lease that came before the session was lost is not given on") {
  fake_world world{6};
  auto locks = client::recipe<api::Locks>(*world.session, "/locks");
  std::optional<client::problem> why;
  const auto task = locks.acquireRequest()
                        .send()
                        .then([](auto&&) { FAIL_CHECK("a lease without a session"); },
                              [&](kj::Exception&& lost) { why = client::problem_of(lost); })
                        .eagerlyEvaluate(nullptr);
  world.until([&] { return world.server.recipe_calls == 1; });
  world.sim.run_for(10ms);  // the answer waits for an event that never comes
  const auto told =
      world.server.watchers.back().endedRequest().send().ignoreResult().eagerlyEvaluate(nullptr);
  world.until([&] { return why.has_value(); });
  CHECK(why->what == fault::session_lost);
}

TEST_CASE("client locks: a call that found the session moved is made again") {
  fake_world world{12};
  world.server.refuses_recipe = api::ErrorCode::SESSION_MOVED;
  client::locks locks{*world.session};
  std::optional<client::acquired> got;
  const auto task = locks.acquire({{"/locks/a"}})
                        .then([&](client::acquired&& one) { got = std::move(one); })
                        .eagerlyEvaluate(nullptr);
  world.until([&] { return world.server.recipe_calls > 0; });
  auto moved = world.server.watchers.back().endedRequest();
  moved.setCause(api::SessionEnd::MOVED);
  const auto heard = moved.send().ignoreResult().eagerlyEvaluate(nullptr);
  world.until([&] { return world.server.recipe_calls == 2; });
  // What the answer waits for.
  auto event = world.server.watchers.back().happenedRequest();
  event.initEvents(1)[0].setPath("/a");
  const auto told = event.send().ignoreResult().eagerlyEvaluate(nullptr);
  world.until([&] { return got.has_value(); });
  CHECK(got->why.ok());
}

TEST_CASE("client locks: a lease goes on at a server of another version") {
  fake_world world{13};
  // What each answer waits for.
  const auto tell = [&] {
    auto event = world.server.watchers.back().happenedRequest();
    event.initEvents(1)[0].setPath("/a");
    return event.send().ignoreResult().eagerlyEvaluate(nullptr);
  };
  const auto first = tell();
  client::locks locks{*world.session};
  std::optional<client::acquired> got;
  const auto task = locks.acquire({{"/locks/a"}})
                        .then([&](client::acquired&& one) { got = std::move(one); })
                        .eagerlyEvaluate(nullptr);
  world.until([&] { return got.has_value(); });
  world.server.is_newer = true;
  world.server.cut();
  world.until([&] { return world.server.recipe_calls == 2; });
  const auto second = tell();
  world.sim.run_for(1s);
  std::optional<client::lock_problem> lost;
  const auto watch = got->got.lost()
                         .then([&](client::lock_problem&& why) { lost = std::move(why); })
                         .eagerlyEvaluate(nullptr);
  world.sim.run_for(1s);
  CHECK_FALSE(lost);
}

TEST_CASE("client locks: one that came before the session was lost is not given on") {
  fake_world world{8};
  client::locks locks{*world.session};
  std::optional<client::acquired> got;
  const auto task = locks.acquire({{"/locks/a"}})
                        .then([&](client::acquired&& one) { got = std::move(one); })
                        .eagerlyEvaluate(nullptr);
  world.until([&] { return world.server.recipe_calls == 1; });
  world.sim.run_for(10ms);  // the answer waits for an event that never comes
  CHECK_FALSE(got);
  const auto told =
      world.server.watchers.back().endedRequest().send().ignoreResult().eagerlyEvaluate(nullptr);
  world.until([&] { return got.has_value(); });
  CHECK(got->why.what == client::lock_fault::session_lost);
  CHECK(got->got.locks().empty());
}

TEST_CASE("client locks: who waits for one when the session is lost is told that") {
  fake_world world{9};
  world.server.answers_recipes = false;
  client::locks locks{*world.session};
  std::optional<client::acquired> got;
  const auto task = locks.acquire({{"/locks/a"}})
                        .then([&](client::acquired&& one) { got = std::move(one); })
                        .eagerlyEvaluate(nullptr);
  world.until([&] { return world.server.recipe_calls == 1; });
  const auto told =
      world.server.watchers.back().endedRequest().send().ignoreResult().eagerlyEvaluate(nullptr);
  world.until([&] { return got.has_value(); });
  CHECK(got->why.what == client::lock_fault::session_lost);
}

TEST_CASE("client session: whether many leases were given back is one question") {
  fake_world world{7};
  auto event = world.server.watchers.back().happenedRequest();
  event.initEvents(1)[0].setPath("/a");
  const auto told = event.send().ignoreResult().eagerlyEvaluate(nullptr);
  client::locks locks{*world.session};
  constexpr int leases = 10;
  for (int i = 0; i < leases; ++i) {
    std::optional<client::acquired> got;
    const auto task = locks.acquire({{"/locks/a"}})
                          .then([&](client::acquired&& one) { got = std::move(one); })
                          .eagerlyEvaluate(nullptr);
    world.until([&] { return got.has_value(); });
    CHECK(got->why.ok());
  }
  world.until([&] { return world.server.asked_for_releases > 0; });
  world.sim.run_for(1s);
  CHECK(world.server.recipe_calls == leases);
  CHECK(world.server.asked_for_releases == 1);
}

TEST_CASE("client locks: to hear of locks that are taken away is one call, however many are held") {
  fake_world world{10};
  auto event = world.server.watchers.back().happenedRequest();
  event.initEvents(1)[0].setPath("/a");
  const auto told = event.send().ignoreResult().eagerlyEvaluate(nullptr);
  client::locks locks{*world.session};
  const auto hold_one = [&] {
    std::optional<client::acquired> got;
    const auto task = locks.acquire({{"/locks/a"}})
                          .then([&](client::acquired&& one) { got = std::move(one); })
                          .eagerlyEvaluate(nullptr);
    world.until([&] { return got.has_value(); });
    const auto lost = got->got.lost().eagerlyEvaluate(nullptr);
    world.sim.run_for(10ms);
  };
  // After a refusal, the next lease asks again.
  world.server.knows_losses = false;
  hold_one();
  CHECK(world.server.recipe_calls == 2);
  world.server.knows_losses = true;
  constexpr int leases = 10;
  for (int i = 0; i < leases; ++i)
    hold_one();
  CHECK(world.server.recipe_calls == 2 + leases + 1);
}
