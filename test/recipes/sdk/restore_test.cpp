/// The restore hook, on three simulated servers.
#include <catch2/catch.hpp>

#include <algorithm>
#include <array>
#include <fstream>
#include <iterator>
#include <string>

#include <troupe/testing/recipe_fixture.hpp>

#include "runtime/testing/contract/restore_check.hpp"
#include "schemas/mailbox.capnp.h"
#include "test/simulation/accidents/status_probe.hpp"

namespace troupe::testing {
namespace {

using journal_calls = mailbox::Mailbox::Client;
constexpr std::size_t journal_steps = 100;

std::string append_to_journal(sdk::txn& txn, const std::string& entry) {
  const auto found = txn.find(txn.mount() / "journal");
  auto text = std::string{found ? found->data.view() : ""} + entry;
  txn.put(txn.mount() / "journal", text);
  return text;
}

/// Each handler adds a letter to the journal. The hook fails while `/obstacle` exists.
void define_journal(sdk::recipe& recipe) {
  recipe.serve(&journal_calls::takeRequest, [](sdk::txn& txn, auto, auto results) {
    results.setText(append_to_journal(txn, "c"));
  });
  recipe.serve(&journal_calls::attendRequest, [](sdk::txn& txn, auto, auto) {
    txn.set_timer("timer", "", txn.now() + milliseconds{2000});
  });
  recipe.serve(&journal_calls::purgeRequest, [](sdk::txn& txn, auto, auto) {
    txn.send({"/journal", "target", "id", "", txn.caller()});
  });
  recipe.on_timer("timer", [](sdk::txn& txn, const std::string&) { append_to_journal(txn, "t"); });
  recipe.on_message([](sdk::txn& txn, const recipe_message&) { append_to_journal(txn, "m"); });
  if (recipe.options().text("mount") != "/journal") return;
  recipe.on_restore([](sdk::txn& txn, const restore_info& restore, const std::string& position) {
    if (txn.find(sdk::znode{"/obstacle"})) sdk::txn::refuse(error_code::bad_arguments, "obstacle");
    append_to_journal(txn, restore.run_missed ? "R" : "r");
    return position.size() + 1 == journal_steps ? std::string{} : position + " ";
  });
}

void add_journal_type(sdk::catalog& types) {
  types.add(sdk::recipe_type(
      {.name = "recipe.journal", .summary = "A journal.", .define = define_journal}));
}

struct journal_world : recipe_fixture {
  explicit journal_world(std::uint64_t seed = 1)
      : recipe_fixture(seed, add_journal_type, "/journal", "type: recipe.journal",
                       "  sender: { type: recipe.journal, mount: /sender }\n") {}

  auto begin_call() {
    return begin(&journal_calls::takeRequest, {}, [](auto) {});
  }
  std::string journal() { return finish(begin_call())->getText(); }
  error_code send() {
    return call(&journal_calls::purgeRequest, {.mount = "/sender"}, [](auto) {}).error;
  }
};

/// The objects whose tickets continue above the floor.
enum class raised : std::uint8_t { all, restored_only, new_only };

template <raised Which>
void define_tickets(sdk::recipe& recipe) {
  recipe.serve(&journal_calls::countRequest, [](sdk::txn& txn, auto params, auto results) {
    const auto node = txn.mount() / params.getName();
    const auto found = txn.find(node);
    std::uint64_t last = found ? std::stoull(std::string{found->data.view()}) : 0;
    if (Which != (found ? raised::new_only : raised::restored_only))
      last = std::max(last, txn.token_floor());
    txn.put(node, std::to_string(last + 1));
    results.setValue(last + 1);
  });
}

void check_tickets(void (*define)(sdk::recipe&)) {
  const auto add = [define](sdk::catalog& types) {
    types.add(
        sdk::recipe_type({.name = "recipe.tickets", .summary = "Tickets.", .define = define}));
  };
  const recipe_contract contract{.add_types = add,
                                 .mount = "/tickets",
                                 .component = "type: recipe.tickets",
                                 .samples = {{"count", call_effect::adds, R"({"name": "a"})"}},
                                 .tokens = {"count/value"}};
  contract_world world{contract, 1};
  std::string method;
  check_restores(contract, world, method);
}

TEST_CASE("the contract needs new tokens for the objects inside and outside a backup") {
  using Catch::Contains;
  CHECK_NOTHROW(check_tickets(define_tickets<raised::all>));
  CHECK_THROWS_WITH(check_tickets(define_tickets<raised::restored_only>), Contains("from 1 to 1"));
  CHECK_THROWS_WITH(check_tickets(define_tickets<raised::new_only>), Contains("goes from"));
}

TEST_CASE("each step of the restore hook commits once, before calls and timers") {
  for (std::uint64_t seed = 1; seed <= seed_count(30); ++seed) {
    CAPTURE(seed);
    journal_world world{seed};
    auto& ensemble = world.ensemble();
    world.call(&journal_calls::attendRequest, {}, [](auto) {});
    const auto saved = ensemble.backup();
    const auto saved_at = ensemble.server(1).clock().wall();
    world.run_for(milliseconds{2000});
    REQUIRE(world.journal() == "tc");
    const auto record = ensemble.restore(saved);
    CHECK((record.source_time.ms > saved_at.ms - 2000 && record.source_time.ms <= saved_at.ms));
    REQUIRE(ensemble.start());
    ensemble.run_for(milliseconds{seed * 10});
    ensemble.crash(ensemble.leader().value());
    CHECK(world.journal().find_first_not_of('r') == journal_steps);
    REQUIRE(ensemble.heal());
    ensemble.crash(ensemble.leader().value());
    world.run_for(milliseconds{3000});
    CHECK(world.journal().size() == journal_steps + 3);
  }
}

TEST_CASE("the restore hook continues at a frozen mark") {
  const auto frozen = [](const std::string& name) {
    std::ifstream file{"test/frozen/restores/" + name};
    return std::string{std::istreambuf_iterator<char>{file}, {}};
  };
  journal_world world;
  REQUIRE(world.journal() == "c");
  auto& admin = world.ensemble().client(1);
  admin.act_as({{"super", ""}});
  admin.create("/journal/.sdk");
  REQUIRE(admin.create("/journal/.sdk/restored", frozen("mark-v1")) == error_code::ok);
  REQUIRE(admin.create(std::string{restores_path}, frozen("v1")) == error_code::ok);
  world.ensemble().crash(world.ensemble().leader().value());
  // The mark's position has four characters.
  CHECK(world.journal() == "c" + std::string(journal_steps - 4, 'r') + "c");
}

TEST_CASE("a failing restore hook holds back calls and messages, and misses no restore") {
  journal_world world;
  auto& ensemble = world.ensemble();
  REQUIRE(ensemble.client(1).create("/obstacle") == error_code::ok);
  for (const bool run_missed : {false, true}) {
    ensemble.restore(ensemble.backup(), {run_missed});
    REQUIRE(ensemble.start());
  }
  const auto waiting = world.begin_call();
  world.run_for(milliseconds{3000});
  CHECK_FALSE(world.is_answered(waiting));
  CHECK(world.send() == error_code::throttled);
  REQUIRE(ensemble.client(1).remove("/obstacle") == error_code::ok);
  CHECK(std::string{world.finish(waiting)->getText().cStr()} ==
        std::string(journal_steps, 'r') + std::string(journal_steps, 'R') + "c");
  CHECK(world.send() == error_code::ok);
}

TEST_CASE("a failing restore hook has a finding until it succeeds") {
  std::array<test::accidents::status_probe, 3> probes;
  const auto add_types = [&](sdk::catalog& types) {
    add_journal_type(types);
    auto type = probes.front().type();
    type.factory = [&](sdk::component_context& context) {
      return probes.at(context.deployment.server.value - 1).type().factory(context);
    };
    types.add(std::move(type));
  };
  recipe_fixture world{1, add_types, "/journal", "type: recipe.journal",
                       "  probe: { type: test.status }\n"};
  auto& ensemble = world.ensemble();
  const auto has_finding = [&] {
    world.run_for(milliseconds{5000});
    auto& probe = probes.at(ensemble.leader().value() - 1);
    const auto page = probe.report(ensemble.world(), true).value().metrics;
    const auto label = page.find(R"(finding="restore_hook_failed")");
    return label != std::string::npos && std::stod(page.substr(page.find("} ", label) + 1)) > 0;
  };
  REQUIRE(ensemble.client(1).create("/obstacle") == error_code::ok);
  ensemble.restore(ensemble.backup());
  REQUIRE(ensemble.start());
  CHECK(has_finding());
  REQUIRE(ensemble.client(1).remove("/obstacle") == error_code::ok);
  CHECK_FALSE(has_finding());
}

}  // namespace
}  // namespace troupe::testing
