/// The quarantine in simulated ensembles. The recipe `unstable` has faults that only look real.
#include <catch2/catch.hpp>

#include <map>
#include <optional>
#include <set>
#include <string>

#include <troupe/base/quarantine_path.hpp>
#include <troupe/sdk/fault_board.hpp>
#include <troupe/testing/recipe_fixture.hpp>

#include "schemas/unstable.capnp.h"
#include "test/recipes/unstable/unstable.hpp"
#include "test/unit/testing/scripted_recipe.hpp"

namespace unstable {
namespace {

using namespace std::chrono_literals;
namespace sdk = troupe::sdk;
using Catch::Contains;
using troupe::error_code;
using methods = Unstable::Client;

/// A handler cannot end its simulated server. It leaves the notice here, and the test injects it.
std::optional<sdk::fault_notice> raised;
std::map<std::uint32_t, std::string> plugin_versions;  ///< By member, from its next start on.
bool is_repaired = false;                              ///< No fault occurs, in any version.
int started_tasks = 0;

void add_versioned_type(sdk::catalog& types) {
  sdk::catalog own;
  register_types(own);
  auto type = *own.find("recipe.unstable");
  type.factory = [make = type.factory](sdk::component_context& context) {
    context.plugin = "unstable";
    context.plugin_version = plugin_versions[context.deployment.server.value];
    return make(context);
  };
  types.add(std::move(type));
}

struct fresh_globals {
  fresh_globals() {
    raised.reset();
    plugin_versions.clear();
    is_repaired = false;
    started_tasks = 0;
  }
};

struct fault_world : fresh_globals, troupe::testing::recipe_fixture {
  explicit fault_world(std::uint64_t seed)
      : recipe_fixture(seed, add_versioned_type, "/u", "type: recipe.unstable") {}

  /// Runs 10 ms, and carries out the fault that a handler has raised. A slow member stays paused.
  void step() {
    run_for(10ms);
    if (!raised) return;
    faults.push_back(*std::exchange(raised, std::nullopt));
    const auto member = faults.back().server.value;
    last_notice = ensemble().inject_fault(member, faults.back());
    if (faults.back().outcome == sdk::fault_outcome::slow) ensemble().pause(member);
    raised.reset();  // The work that the member had queued belongs to the same fault.
  }
  void run(troupe::nanoseconds length) {
    for (; length > 0s; length -= 10ms)
      step();
  }
  void run_until(const std::function<bool()>& done) {
    for (int steps = 0; !done(); ++steps) {
      if (steps == 12'000) FAIL("the condition does not hold after two minutes");
      step();
    }
  }
  template <class Results>
  auto await(troupe::testing::pending_call<Results> pending) {
    run_until([&] { return is_answered(pending); });
    return finish(pending);
  }
  auto begin_run(const char* fault, std::uint64_t id = 0) {
    return begin(&methods::runRequest, {.session = caller, .request_id = id},
                 [&](auto params) { params.setFault(fault); });
  }
  auto call_run(const char* fault, std::uint64_t id = 0) { return await(begin_run(fault, id)); }
  error_code call_other() {
    return await(begin(&methods::otherRequest, {}, [](auto) {})).error;
  }
  auto begin_arm(const char* fault, std::uint32_t delay_ms = 0) {
    return begin(&methods::armRequest, {}, [&](auto params) {
      params.setFault(fault);
      params.setDelayMs(delay_ms);
    });
  }
  std::uint32_t leader() {
    run_until([&] { return ensemble().leader().has_value(); });
    return *ensemble().leader();
  }
  troupe::testing::sim_client& client() { return ensemble().client(leader()); }
  std::size_t alarms() { return client().children("/u/alarm").size(); }
  sdk::quarantine_board& board(std::uint32_t member) {
    return ensemble().server(member).fault_board().quarantine();
  }
  void bring_back() {
    REQUIRE(ensemble().heal());
    run(1s);
  }
  void restart_all() {
    for (const auto member : {1U, 2U, 3U})
      ensemble().crash(member);
    bring_back();
  }
  void resume() {
    const auto plan = board(leader()).plan_resume("recipe", {});
    client().act_as({{"super", ""}});
    REQUIRE(client().write(plan.value().write.value()).value().at(0).error == error_code::ok);
    run(100ms);
  }

  /// Its member is a follower, so the first fault does not end it.
  troupe::session_id caller = session(ensemble().leader().value() % 3 + 1);
  std::vector<sdk::fault_notice> faults;
  sdk::fault_notice last_notice;  ///< The last of `faults`, with its id and time.
};

template <class Scenario>
void with_seeds(Scenario scenario) {
  for (std::uint64_t seed = 1; seed <= troupe::testing::seed_count(20); ++seed) {
    INFO("seed " << seed);
    fault_world world{seed};
    scenario(world);
  }
}

}  // namespace

void commit(std::string_view fault) {
  const auto* const enclosing = sdk::handler_scope{sdk::handler_kind::message, {}}.handler().owner;
  const auto& owner = *enclosing;
  if (fault == "task") ++started_tasks;
  const bool stalls = fault == "slow" || fault == "busy";
  if (is_repaired || owner.version == "fixed" || (fault != "crash" && !stalls)) return;
  if (!raised) {
    raised = sdk::describe_running_handler(stalls ? sdk::fault_outcome::slow
                                                  : sdk::fault_outcome::crashed);
    raised->cause = fault;
    raised->server = owner.board->self();
  }
  throw troupe::decision_refused{error_code::not_leader, "this server is about to fail"};
}

TEST_CASE("quarantine: a crash suspends the method until the member is back", "[quarantine]") {
  with_seeds([](fault_world& world) {
    CHECK(world.call_run("none", 1)->getRuns() == 1);
    CHECK_FALSE(world.client().get(std::string{troupe::quarantine_path}));
    const auto refused = world.call_run("crash", 2);
    CHECK(refused.error == error_code::quarantined);
    CHECK_THAT(refused.why, Contains("method 'run' of /u") && Contains("is suspended"));
    CHECK(world.call_run("none").error == error_code::quarantined);
    CHECK(world.call_run("none", 1)->getRuns() == 1);  // A repeated call finds its result.
    CHECK(world.call_other() == error_code::ok);
    world.bring_back();
    CHECK(world.call_run("none")->getRuns() == 2);
    CHECK(world.call_run("crash", 2).error == error_code::quarantined);
    CHECK(world.faults.size() == 1);
    for (const auto member : {1U, 2U, 3U}) {
      world.run_until(
          [&] { return world.ensemble().server(member).fault_board().pending().empty(); });
    }
  });
}

TEST_CASE("quarantine: eager clients and restarts cost one member at a time", "[quarantine]") {
  with_seeds([](fault_world& world) {
    world.caller = {};
    auto& ensemble = world.ensemble();
    auto& random = ensemble.world().random();
    const auto max_pause = 1 + random.below(200);
    for (int step = 0; step < 1500; ++step) {
      if (step % 5 == 0) world.begin_run("crash");
      const auto before = world.faults.size();
      world.step();
      if (world.faults.empty()) continue;
      const auto first = world.faults.front().server.value;
      const auto last = world.faults.back().server.value;
      if (world.faults.size() > before)
        CHECK((first == last || ensemble.client(first).connected()));
      if (!ensemble.server(last).running() && random.chance(1, max_pause)) ensemble.restart(last);
    }
    world.bring_back();
    CHECK(world.call_run("crash").error == error_code::quarantined);
    world.restart_all();
    CHECK_THAT(world.call_run("none").why, Contains("troupe recipe resume recipe"));
    CHECK(world.faults.size() == 2);
    world.resume();
    world.restart_all();
    CHECK(world.call_run("none").error == error_code::ok);
  });
}

TEST_CASE("quarantine: timers are parked, and fire after a resume", "[quarantine]") {
  with_seeds([](fault_world& world) {
    world.begin_arm("crash", 500);
    world.run_until([&] { return world.faults.size() == 1; });
    for (int i = 0; i < 300; ++i)
      world.begin_arm("none");
    world.await(world.begin_arm("none"));
    world.run(2s);
    CHECK(world.alarms() == 0);
    world.bring_back();
    CHECK(world.alarms() == 301);
    CHECK_THAT(world.board(1).list({}), Contains(R"("state":"parked")"));
    world.restart_all();
    CHECK(world.faults.size() == 1);
    is_repaired = true;
    world.resume();
    world.run(1s);
    CHECK(world.alarms() == 302);
  });
}

TEST_CASE("quarantine: timers, hooks and tasks wait for a member that is down", "[quarantine]") {
  with_seeds([](fault_world& world) {
    world.await(world.begin_arm("crash", 1000));
    CHECK(world.call_run("crash").error == error_code::quarantined);
    started_tasks = 0;
    REQUIRE(world.client().create("/u/hook-none") == error_code::ok);
    world.run(5s);
    CHECK(world.faults.size() == 1);
    CHECK(world.call_other() == error_code::ok);
    CHECK_FALSE(world.client().get("/u/hook"));
    CHECK(started_tasks == 0);
    is_repaired = true;
    world.bring_back();
    CHECK(world.alarms() == 1);
    CHECK(world.client().get("/u/hook"));
    CHECK(started_tasks > 0);
  });
}

TEST_CASE("quarantine: a change and its catch-up are one handler", "[quarantine]") {
  with_seeds([](fault_world& world) {
    world.call_run("none");
    const troupe::acl open{{troupe::permission_all, {"world", "anyone"}}};
    world.client().begin_write(troupe::create_op{"/u/hook-crash", {}, open}, [](const auto&) {});
    world.run_until([&] { return world.faults.size() == 1; });
    world.run(5s);
    CHECK(world.faults.size() == 1);
    for (int restarts = 0; restarts < 2; ++restarts) {
      REQUIRE(world.ensemble().heal());
      world.run(5s);
    }
    CHECK(world.faults.size() == 2);
    CHECK_THAT(world.board(1).list({}), Contains(R"("handler":"change","state":"quarantined")"));
  });
}

TEST_CASE("quarantine: the wait lasts while the stalled member repeats its notice",
          "[quarantine]") {
  fault_world world{1};
  world.begin_arm("slow", 500);
  world.await(world.begin_arm("slow", 600));
  world.run_until([&] { return world.faults.size() == 1; });
  for (auto notice = world.last_notice; notice.time.ms < world.last_notice.time.ms + 50'000;) {
    world.run(2s);
    notice.time.ms += 2000;
    for (const auto member : {1U, 2U, 3U})
      if (member != notice.server.value) world.ensemble().server(member).fault_board().add(notice);
  }
  CHECK(world.faults.size() == 1);
  is_repaired = true;
  world.run(20s);
  CHECK(world.alarms() == 1);
}

TEST_CASE("quarantine: slow timers and retried slow calls cost four elections", "[quarantine]") {
  const bool by_calls = GENERATE(false, true);
  fault_world world{1};
  world.caller = {};
  for (int timers = 0; timers < (by_calls ? 0 : 30); ++timers)
    world.begin_arm("busy", 500);
  for (int round = 0; round < 60; ++round) {
    if (by_calls) world.begin_run("busy");
    world.run(4s);
    REQUIRE(world.ensemble().heal());
  }
  world.restart_all();
  // A deposed leader may stall again before it learns of the election.
  std::vector<std::uint32_t> leaders;
  for (const auto& fault : world.faults)
    if (leaders.empty() || leaders.back() != fault.server.value)
      leaders.push_back(fault.server.value);
  CAPTURE(leaders);
  CHECK(leaders.size() == 4);
  CHECK(world.faults.size() <= 2 * leaders.size());
  CHECK_THAT(world.board(1).list({}), Contains(R"("state":"quarantined","cause":"stall")"));
  is_repaired = true;
  world.resume();
  world.run(1s);
  CHECK(world.call_run("none").error == error_code::ok);
  CHECK(world.alarms() == (by_calls ? 0 : 30));
}

TEST_CASE("quarantine: calls wait while a member may hang", "[quarantine]") {
  with_seeds([](fault_world& world) {
    CHECK(world.call_run("slow").error == error_code::quarantined);
    const auto next = world.begin_run("slow");
    CHECK(world.call_other() == error_code::ok);
    world.run(3s);
    CHECK_FALSE(world.is_answered(next));
    auto hang = world.faults.at(0);
    hang.outcome = sdk::fault_outcome::hung;
    world.ensemble().inject_fault(hang.server.value, hang);
    CHECK(world.await(next).error == error_code::quarantined);
    CHECK(world.faults.size() == 1);
  });
}

TEST_CASE("quarantine: stalls cost only their own calls and timers", "[quarantine]") {
  with_seeds([](fault_world& world) {
    world.caller = {};
    for (std::size_t stalls = 1; stalls <= 3; ++stalls) {
      CHECK_THAT(world.call_run("slow").why, Contains("may have taken effect"));
      const auto next = world.begin_run("none");
      world.bring_back();
      CHECK(world.is_answered(next));
      CHECK(world.await(next)->getRuns() == stalls);
    }
    world.begin_arm("slow", 100);
    world.run_until([&] { return world.faults.size() == 4; });
    world.run(5s);
    is_repaired = true;
    world.bring_back();
    CHECK(world.alarms() == 0);
    world.run(1min);
    CHECK(world.alarms() == 1);
  });
}

TEST_CASE("quarantine: a stalled timer stays parked while the clocks are wrong", "[quarantine]") {
  fault_world world{1};
  world.caller = {};
  for (const auto member : {1U, 2U, 3U})
    world.ensemble().server(member).clock().jump_wall(1h);
  world.begin_arm("slow", 100);
  world.run_until([&] { return world.faults.size() == 1; });
  world.run(5s);
  is_repaired = true;
  world.bring_back();
  CHECK(world.alarms() == 0);
  world.run_until([&] { return world.alarms() == 1; });
}

TEST_CASE("quarantine: only members with a new version run the method", "[quarantine]") {
  fault_world world{1};
  world.caller = {};
  for (int crashes = 0; crashes < 2; ++crashes) {
    world.call_run("crash");
    world.bring_back();
  }
  std::set<error_code> outcomes;
  for (const auto member : {1U, 2U, 3U}) {
    CHECK_THAT(world.board(member).list({}), Contains(R"("state":"quarantined")"));
    plugin_versions[member] = "fixed";
    world.ensemble().crash(member);
    world.bring_back();
    CHECK(world.board(member).list({}) == R"({"quarantines":[]})");
    for (int elections = 0; elections < 2; ++elections) {
      const bool is_fixed = world.leader() <= member;
      const auto error = *outcomes.insert(world.call_run("crash").error).first;
      CHECK(error == (is_fixed ? error_code::ok : error_code::quarantined));
      world.ensemble().crash(world.leader());
      world.leader();
      world.bring_back();
    }
  }
  CHECK(outcomes.size() == 2);
  CHECK(world.faults.size() == 2);
}

TEST_CASE("quarantine: a faulty guard refuses writes, but no deletions", "[quarantine]") {
  fault_world world{1};
  world.call_run("none");
  REQUIRE(world.client().create("/u/guard-crash") == error_code::ok);
  world.client().begin_write(troupe::delete_op{"/u/guard-crash"}, [](const auto&) {});
  world.run_until([&] { return world.faults.size() == 1; });
  CHECK(world.client().create("/u/new") == error_code::no_auth);
  CHECK(world.client().set("/u/guard-crash", "new") == error_code::no_auth);
  CHECK(world.client().remove("/u/guard-crash") == error_code::ok);
  CHECK(world.client().create("/elsewhere") == error_code::ok);
  CHECK(world.client().remove(std::string{troupe::quarantine_path}) == error_code::no_auth);
  world.bring_back();
  CHECK(world.client().create("/u/new") == error_code::ok);
  CHECK(world.faults.size() == 1);
}

TEST_CASE("quarantine: a faulty hook stops a recipe actor", "[quarantine]") {
  const bool is_late = GENERATE(false, true);
  troupe::test::recipe_script script;
  script.methods[0] = [](auto& self, const auto& call) { self.answer(call.number, {}); };
  troupe::test::scripted_world world{script, 3};
  auto& ensemble = world.ensemble;
  const auto outcome = [&] {
    world.script.heard.clear();
    const auto error = ensemble.call(world.call_of(0)).value().error;
    const auto leader = ensemble.leader().value();
    if (ensemble.client(leader).create("/odd") != error_code::ok) FAIL("the tree does not serve");
    ensemble.client(leader).remove("/odd");
    ensemble.run_for(100ms);
    CHECK(world.script.heard.empty() == (error == error_code::quarantined));
    return error;
  };
  const auto notice = ensemble.inject_fault(
      ensemble.leader().value(),
      {.mount = "/odd", .kind = sdk::handler_kind::hook, .name = "on_change"}, is_late);
  REQUIRE(ensemble.run_until([&] { return ensemble.leader().has_value(); }));
  ensemble.run_for(1s);
  ensemble.server(ensemble.leader().value()).fault_board().add(notice);
  ensemble.run_for(100ms);
  CHECK(outcome() == error_code::quarantined);
  REQUIRE(ensemble.heal());
  ensemble.run_for(1s);
  CHECK(outcome() == error_code::ok);
}

}  // namespace unstable
