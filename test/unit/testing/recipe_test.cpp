/// What the base of recipes promises its authors.
#include <stdexcept>
#include <utility>

#include "test/unit/testing/scripted_recipe.hpp"

using namespace troupe;
using namespace troupe::test;
using namespace std::chrono_literals;

namespace {

enum method : std::uint16_t { grows, waits, refuses, wrong };

recipe_script usual() {
  recipe_script script;
  script.methods[grows] = [](auto& self, const auto& call) {
    self.decide(call, [mount = self.mount()](auto& tree) { return grow(tree, mount); });
  };
  script.methods[waits] = [](auto&, const auto&) { /* for ever */ };
  script.methods[refuses] = [](auto& self, const auto& call) {
    self.decide(call, [mount = self.mount()](auto& tree) -> std::string {
      (void)grow(tree, mount);
      throw decision_refused(error_code::not_empty, "not now");
    });
  };
  script.methods[wrong] = [](auto&, const auto&) { throw sdk::bad_call("not so"); };
  return script;
}

}  // namespace

TEST_CASE("recipe: changes and outcomes come in one order", "[recipe]") {
  scripted_world w{usual()};
  CHECK(w.ask(grows).results.view() == "/odd/n0000000000");
  CHECK(w.ask(grows).results.view() == "/odd/n0000000001");
  CHECK(w.script.heard ==
        std::vector<std::string>{"leads", "changed /odd", "changed /odd/n0000000000",
                                 "decided /odd/n0000000000", "changed /odd/n0000000001",
                                 "decided /odd/n0000000001"});
}

TEST_CASE("recipe: a hook that fails sees no later change of its transaction", "[recipe]") {
  auto script = usual();
  int changes = 0;
  script.on_change = [&changes](const auto&) {
    if (++changes == 1) throw std::runtime_error{"a mistake"};
  };
  scripted_world w{script};
  (void)w.begin(grows);
  REQUIRE(w.ensemble.run_until([&] { return changes > 0; }));
  CHECK(changes == 1);
}

TEST_CASE("recipe: other actors run between the changes of a large transaction", "[recipe]") {
  auto script = usual();
  scripted_recipe* recipe = nullptr;
  std::uint64_t waiting = 0;
  script.methods[waits] = [&](auto& self, const auto& call) {
    recipe = &self;
    waiting = call.number;
  };
  script.methods[grows] = [](auto& self, const auto& call) {
    self.decide(call, [mount = self.mount()](auto& tree) {
      std::string last;
      for (int i = 0; i < 900; ++i)
        last = grow(tree, mount);
      return last;
    });
  };
  scripted_world w{script};
  const auto bystander = w.begin(waits);
  REQUIRE(w.ensemble.run_until([&] { return recipe != nullptr; }));
  int changes = 0;
  bool host_has_run = false;
  w.script.on_change = [&](const auto&) {
    if (++changes == 1) recipe->answer(waiting, {});
    host_has_run = w.ensemble.host().ended(bystander);
  };
  CHECK(w.ask(grows).error == error_code::ok);
  w.script.on_change = {};
  CHECK(changes == 901);
  CHECK(host_has_run);
}

TEST_CASE("recipe: what is refused, wrong or unknown is told", "[recipe]") {
  scripted_world w{usual()};
  const auto refused = w.ask(refuses);
  CHECK(refused.error == error_code::not_empty);
  CHECK(refused.why == "not now");
  const auto bad = w.ask(wrong);
  CHECK(bad.error == error_code::bad_arguments);
  CHECK(bad.why == "method3: not so");
  CHECK(w.ask(99).error == error_code::unimplemented);
  // Nothing of it was done.
  CHECK(w.ask(grows).results.view() == "/odd/n0000000000");
}

TEST_CASE("recipe: calls are bounded, cancelled and forgotten", "[recipe]") {
  scripted_world w{usual(), 1, ", max_calls: 3"};
  auto& host = w.ensemble.host();
  const auto first = w.begin(waits), second = w.begin(waits), third = w.begin(waits);
  const auto over = w.ask(grows);
  CHECK(over.error == error_code::throttled);
  CHECK(over.why.find("max_calls)") != std::string::npos);
  host.cancel(first);
  host.forget(second);
  CHECK(w.ask(grows).error == error_code::ok);
  CHECK(host.find(first) != nullptr);
  CHECK(host.find(second) == nullptr);
  CHECK_FALSE(host.ended(third));
}

TEST_CASE("recipe: one session does not take the calls of all", "[recipe]") {
  scripted_world w{usual(), 1, ", max_calls_per_session: 2"};
  const auto first = w.begin(waits);
  (void)w.begin(waits);
  CHECK(w.ask(grows).why.find("max_calls_per_session") != std::string::npos);
  const auto other = w.begin(grows, 1, {2});
  REQUIRE(w.ensemble.run_until([&] { return w.ensemble.host().ended(other); }));
  CHECK(w.ensemble.host().find(other)->error == error_code::ok);
  w.ensemble.host().cancel(first);
  CHECK(w.ask(grows).error == error_code::ok);
}

TEST_CASE("recipe: the last calls are kept for sessions with few calls", "[recipe]") {
  scripted_world w{usual(), 1, ", max_calls: 16"};
  for (int i = 0; i < 14; ++i)
    (void)w.begin(waits);
  CHECK(w.ask(grows).error == error_code::throttled);
  const auto other = w.begin(grows, 1, {2});
  REQUIRE(w.ensemble.run_until([&] { return w.ensemble.host().ended(other); }));
  CHECK(w.ensemble.host().find(other)->error == error_code::ok);
}

TEST_CASE("recipe: a user's call does not wait behind another user's flood", "[recipe]") {
  scripted_world w{usual(), 1, ", max_decisions: 500"};
  auto& host = w.ensemble.host();
  const auto begin_as = [&](const char* user) {
    auto call = scripted_world::call_of(grows);
    call.who = std::make_shared<const std::vector<identity>>(1, identity{"sasl", user});
    return host.begin(1, call);
  };
  std::uint64_t last = 0;
  for (int i = 0; i < 600; ++i)
    last = begin_as("ann");
  const auto other = begin_as("bob");
  REQUIRE(w.ensemble.run_until([&] { return host.ended(last) && host.ended(other); }));
  CHECK(host.find(other)->error == error_code::ok);
  CHECK(host.find(other)->results.view() < "/odd/n0000000300");
  CHECK(host.find(last)->results.view() == "/odd/n0000000600");
}

TEST_CASE("recipe: those who look at pages do not take the time of all", "[recipe]") {
  auto script = usual();
  script.page = [](auto&, const auto&) { /* for ever */ };
  scripted_world w{std::move(script)};
  auto& host = w.ensemble.host();
  const testing::sim_call look{"/odd", {role::recipe::page_interface, 0, {}}, {}, {}};
  const auto first = host.begin(1, look);
  for (int i = 0; i < 3; ++i)
    (void)host.begin(1, look);
  const auto over = host.begin(1, look);
  REQUIRE(w.ensemble.run_until([&] { return host.ended(over); }));
  CHECK(host.find(over)->error == error_code::throttled);
  CHECK_FALSE(host.ended(first));
  CHECK(w.ask(grows).error == error_code::ok);
}

TEST_CASE("recipe: who leads no more answers its calls, the next one serves", "[recipe]") {
  scripted_world w{usual(), 3};
  const auto leader = *w.ensemble.leader();
  for (std::uint32_t server = 1; server <= 3; ++server)
    if (server != leader) CHECK(w.ask(grows, server).error == error_code::not_leader);
  REQUIRE(w.ask(grows, leader).error == error_code::ok);
  const auto waiting = w.begin(waits, leader);
  w.ensemble.run_for(10ms);
  w.ensemble.isolate(leader);
  REQUIRE(w.ensemble.run_until([&] { return w.ensemble.host().ended(waiting); }));
  CHECK(w.ensemble.host().find(waiting)->error == error_code::not_leader);
  // Whoever insists finds the next leader.
  const auto next = w.ensemble.call(scripted_world::call_of(grows));
  REQUIRE(next);
  CHECK(next->results.view() == "/odd/n0000000001");
  REQUIRE(w.ensemble.heal());
}

TEST_CASE("recipe: calls of a process that ends are lost", "[recipe]") {
  scripted_world w{usual()};
  const auto waiting = w.begin(waits);
  w.ensemble.run_for(10ms);
  w.ensemble.crash(1);
  CHECK(w.ensemble.host().lost(waiting));
  CHECK(w.begin(grows) == 0);
  REQUIRE(w.ensemble.heal());
  CHECK(w.ask(grows).error == error_code::ok);
}
