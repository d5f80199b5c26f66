#include <stdexcept>

#include <troupe/patterns/singleton.hpp>

#include "test/recipes/patterns/pattern_world.hpp"

namespace troupe::test {
namespace {

const std::string election = "/troupe/locks/billing";

struct instance {
  std::string candidate;
  locks::term term;
  caf::actor actor;
};

struct singleton_world : pattern_world {
  singleton_world() : pattern_world("lock", "/troupe/locks") {}

  /// The instances ignore exit messages if `is_stubborn`.
  caf::actor add_candidate(const std::string& name, bool is_stubborn = false) {
    const auto idle = [is_stubborn](caf::event_based_actor* self) -> caf::behavior {
      if (is_stubborn) self->set_exit_handler([](const caf::exit_msg&) { /* stays */ });
      return {[](const watch_event&) { /* a behaviour needs a handler */ }};
    };
    const auto stop_timeout = is_stubborn ? milliseconds{100} : milliseconds{60'000};
    auto supervisor = keep(locks::spawn_singleton(
        app.system, servers, {.path = election, .data = name, .stop_timeout = stop_timeout},
        [&system = app.system, started = started, name, idle](const locks::term& term) {
          auto actor = system.spawn(idle);
          started->push({name, term, actor});
          return actor;
        }));
    return supervisor;
  }

  /// Returns the first term, when `second` waits behind it.
  instance lead_before(const std::string& second) {
    auto leader = started->pop();
    add_candidate(second);
    call_until(locks::claims{election}, [](const auto& found) { return found.claims.size() == 2; });
    CHECK(started->is_empty());
    return leader;
  }

  std::shared_ptr<channel<instance>> started = std::make_shared<channel<instance>>();
};

}  // namespace

TEST_CASE("singleton: it moves with a greater token, whatever ends its term", "[embed]") {
  singleton_world world;
  const auto supervisor = world.add_candidate("ann");
  const auto first = world.lead_before("bob");
  CHECK(world.call(locks::observe{election}).data == "ann");

  SECTION("the instance fails") { caf::anon_send_exit(first.actor, caf::exit_reason::kill); }
  SECTION("the term is revoked") { world.call(locks::revoke{election, first.term.token}); }
  SECTION("the term is revoked by force") {
    world.call(locks::revoke{election, first.term.token, true});
  }
  SECTION("the session ends") { caf::anon_send(first.term.session, close_session{}); }
  SECTION("the supervisor stops") {
    caf::anon_send_exit(supervisor, caf::exit_reason::user_shutdown);
    CHECK(exit_reason_of(supervisor) == caf::exit_reason::user_shutdown);
  }

  const auto second = world.started->pop();
  CHECK(second.candidate == "bob");
  CHECK(second.term.token > first.term.token);
  CHECK(exit_reason_of(first.actor));
}

TEST_CASE("singleton: a process whose instance has failed leads again", "[embed]") {
  singleton_world world;
  world.add_candidate("ann");
  const auto first = world.started->pop();
  caf::anon_send_exit(first.actor, caf::exit_reason::kill);
  CHECK(world.started->pop().term.token > first.term.token);
}

TEST_CASE("singleton: an instance that ignores its exit is killed before the next starts",
          "[embed]") {
  singleton_world world;
  world.add_candidate("ann", true);
  const auto first = world.lead_before("bob");
  const auto ends = std::make_shared<channel<bool>>();
  first.actor->attach_functor([ends, started = world.started](const caf::error& reason) {
    ends->push(reason == caf::exit_reason::kill && started->is_empty());
  });
  world.call(locks::revoke{election, first.term.token});
  CHECK(ends->pop());
  CHECK(world.started->pop().candidate == "bob");
}

TEST_CASE("singleton: it ends with its embedded deployment", "[embed]") {
  singleton_world world;
  const auto supervisor = world.add_candidate("ann");
  const auto first = world.started->pop();
  CHECK(world.deployment.stop().clean);
  CHECK(exit_reason_of(first.actor));
  CHECK_FALSE(exit_reason_of(supervisor));
}

TEST_CASE("singleton: the failure of its deployment is its exit reason", "[embed]") {
  singleton_world world;
  const auto supervisor = world.add_candidate("ann");
  world.started->pop();
  world.check_exit_after_failure(supervisor);
}

TEST_CASE("singleton: an exception of the spawn function is its exit reason", "[embed]") {
  singleton_world world;
  const auto supervisor = world.keep(locks::spawn_singleton(
      world.app.system, world.servers, {.path = election},
      [](const locks::term&) -> caf::actor { throw std::runtime_error{"no database"}; }));
  CHECK_THAT(to_call_error(exit_reason_of(supervisor)).message,
             Catch::Contains("has thrown: no database"));
  CHECK(world.call(locks::claims{election}).claims.empty());
}

TEST_CASE("singleton: a path outside the mount is the supervisor's exit reason", "[embed]") {
  singleton_world world;
  const auto supervisor =
      world.keep(locks::spawn_singleton(world.app.system, world.servers, {.path = "/elsewhere"},
                                        [](const locks::term&) { return caf::actor{}; }));
  CHECK(to_call_error(exit_reason_of(supervisor)).is(locks::refusal_kind::bad_path));
}

TEST_CASE("singleton: a rejected token is the supervisor's exit reason", "[embed][token]") {
  application app;
  const scratch directory;
  embed::deployment deployment{
      app.system, server(directory.path, "  host: { type: gateway.rpc, listen: '127.0.0.1:0' }\n")};
  REQUIRE_FALSE(deployment.wait_ready());
  const client::settings remote{.servers = {"127.0.0.1:" + fact_of(deployment, "host", "port")},
                                .credentials = {{"token", "unknown"}}};
  const auto supervisor = locks::spawn_singleton(app.system, remote, {.path = election},
                                                 [](const locks::term&) { return caf::actor{}; });
  CHECK(to_call_error(exit_reason_of(supervisor)).is(client::fault::auth_failed));
}

}  // namespace troupe::test
