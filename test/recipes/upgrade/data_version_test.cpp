/// When a mount's data version rises, how its steps run, and what an older plugin may do.
#include <catch2/catch.hpp>

#include <fstream>
#include <sstream>
#include <string>

#include <troupe/testing/memory_tree.hpp>
#include <troupe/testing/recipe_fixture.hpp>

#include "runtime/sdk/versions/mount_versions.hpp"
#include "schemas/shows.capnp.h"

namespace troupe::testing {
namespace {

using namespace std::chrono_literals;

constexpr std::size_t steps_per_version = 30;

/// Each step appends its version to the znode `log`, and fails if `bad-POSITION` exists.
sdk::upgrade_step logging_step(std::uint32_t version) {
  return [version](sdk::txn& txn, const std::string& position) {
    const auto log = txn.find(txn.mount() / "log");
    txn.put(txn.mount() / "log",
            std::string{log ? log->data.view() : std::string_view{}} + std::to_string(version));
    if (txn.find(txn.mount() / ("bad-" + std::to_string(position.size()))))
      throw std::runtime_error{"planted"};
    return position.size() + 1 < steps_per_version ? position + "." : std::string{};
  };
}

/// `get` returns the data version, and sets a timer that stores the plugin's version.
std::function<void(sdk::catalog&)> plugin_with_version(std::uint32_t supported) {
  const auto define = [supported](sdk::recipe& recipe) {
    for (std::uint32_t version = 2; version <= supported; ++version)
      recipe.data_version(version, logging_step(version));
    recipe.serve(&shows::api::Shows::Client::getRequest, [](sdk::txn& txn, auto, auto results) {
      results.setFree(txn.has_data_version(3) ? 3 : txn.has_data_version(2) ? 2 : 1);
      txn.set_timer("mark", "", txn.now() + 8s);
    });
    recipe.on_timer("mark", [supported](sdk::txn& txn, const std::string&) {
      txn.put(txn.mount() / "mark", std::to_string(supported));
    });
  };
  return [define](sdk::catalog& types) {
    types.add(sdk::recipe_type({"recipe.versioned", "Has data versions.", {}, define}));
  };
}

struct versioned_world : recipe_fixture {
  explicit versioned_world(std::uint64_t seed = 1)
      : recipe_fixture(seed, plugin_with_version(1), "/m", "type: recipe.versioned") {
    for (const auto member : {1U, 2U, 3U})
      ensemble().client(member).act_as({{"super", ""}});
    REQUIRE(admin().create("/m") == error_code::ok);
  }

  static std::string entry(const std::string& options = {}) {
    return "  recipe: { type: recipe.versioned, mount: /m" + options + " }\n";
  }

  void install(std::initializer_list<std::uint32_t> members, std::uint32_t supported,
               const std::string& components = entry()) {
    for (const auto member : members) {
      ensemble().install(member, {.components = components, .add = plugin_with_version(supported)});
      ensemble().crash(member);
      REQUIRE(ensemble().heal());
    }
  }

  sim_client& admin() { return ensemble().client(1); }
  std::string log() { return admin().get("/m/log").value_or(""); }
  auto get() {
    return call(&shows::api::Shows::Client::getRequest, {}, [](auto) {});
  }
  std::uint32_t settled_version() {
    run_for(2s);
    return get()->getFree();
  }
};

}  // namespace

TEST_CASE("a data version waits for each member's plugin, option and presence") {
  versioned_world world;
  world.install({2, 3}, 2);
  CHECK(world.settled_version() == 1);
  world.install({1}, 2, versioned_world::entry(", max_data_version: 1"));
  CHECK(world.settled_version() == 1);
  world.ensemble().crash(2);
  world.run_for(15s);
  REQUIRE(world.ensemble().reload(1, versioned_world::entry()));
  CHECK(world.settled_version() == 1);
  REQUIRE(world.ensemble().heal());
  CHECK(world.settled_version() == 2);
}

TEST_CASE("a member without the recipe holds no data version back") {
  versioned_world world;
  world.install({1}, 1, "");
  world.install({2, 3}, 2);
  CHECK(world.settled_version() == 2);
}

TEST_CASE("each step of two upgrades commits once and in order, whatever fails") {
  for (std::uint64_t seed = 1; seed <= seed_count(20); ++seed) {
    CAPTURE(seed);
    versioned_world world{seed};
    auto& ensemble = world.ensemble();
    world.install({1, 2, 3}, 3);
    for (int poll = 0; poll < 5000 && world.log().empty(); ++poll)
      ensemble.run_for(1ms);
    REQUIRE(world.log().size() < 2 * steps_per_version);
    const auto leader = ensemble.leader().value();
    ensemble.crash(leader);
    ensemble.restart(leader);
    ensemble.disturb(2s);
    CHECK(world.get()->getFree() > 1);
    world.run_for(2s);
    REQUIRE(ensemble.heal());
    world.run_for(4s);
    CHECK(world.log() == std::string(steps_per_version, '2') + std::string(steps_per_version, '3'));
    CHECK(world.admin().get("/m/.sdk/version") == "3");
  }
}

TEST_CASE("a failed step changes nothing, and the upgrade continues without its timer") {
  versioned_world world;
  for (const auto* path : {"/m/bad-0", "/m/bad-3"})
    REQUIRE(world.admin().create(path) == error_code::ok);
  world.install({1, 2, 3}, 2);
  CHECK(world.settled_version() == 1);
  CHECK(world.log().empty());
  REQUIRE(world.admin().remove("/m/bad-0") == error_code::ok);
  world.run_for(6s);
  CHECK(world.log() == "222");
  CHECK(world.settled_version() == 2);
  for (const auto& id : world.admin().children("/m/.sdk/timers"))
    world.admin().remove("/m/.sdk/timers/" + id);
  REQUIRE(world.admin().remove("/m/bad-3") == error_code::ok);
  world.run_for(12s);
  CHECK(world.log() == std::string(steps_per_version, '2'));
}

TEST_CASE("a plugin below the stored version runs neither calls nor timers") {
  versioned_world world;
  world.install({1, 2, 3}, 2);
  REQUIRE(world.settled_version() == 2);
  world.install({1, 2, 3}, 1);
  world.run_for(10s);
  const auto refused = world.get();
  CHECK(refused.error == error_code::unimplemented);
  CHECK(refused.why.starts_with("/m has data version 2, but the plugin on member"));
  CHECK_FALSE(world.admin().get("/m/mark"));
  // The outdated leader hands over to the one member that can serve.
  world.install({world.ensemble().leader() == 1U ? 2U : 1U}, 2);
  CHECK(world.settled_version() == 2);
  world.run_for(1s);
  CHECK(world.admin().get("/m/mark") == "2");
}

TEST_CASE("a stored version keeps its bytes, and any position survives") {
  using namespace sdk::versions;
  const auto check_sample = [](const std::string& name, const stored_version& expected) {
    std::ostringstream frozen;
    frozen << std::ifstream{"test/frozen/data_version/" + name}.rdbuf();
    CHECK(decode_version(frozen.str()) == expected);
    CHECK(encode_version(expected) == frozen.str());
  };
  check_sample("finished", {2});
  check_sample("running", {12, "lear"});
  for (const auto* invalid : {"", "x", "-2", "0\na", "1\na", "99999999999\na"})
    CHECK(decode_version(invalid) == stored_version{});
  prng random{1};
  for (int round = 0; round < 1000; ++round) {
    stored_version version{static_cast<std::uint32_t>(2 + random.below(1000)), std::string{}};
    while (random.chance(3, 4))
      version.position->push_back(static_cast<char>(random.below(64)));
    REQUIRE(decode_version(encode_version(version)) == version);
  }
}

TEST_CASE("a step without progress fails") {
  memory_tree tree;
  sdk::txn txn{tree, "/m"};
  txn.put(sdk::znode{"/m/.sdk/version"}, "2\na");
  const sdk::upgrade_step stuck = [](sdk::txn&, const std::string& position) { return position; };
  CHECK_THROWS_AS(sdk::versions::continue_upgrade(txn, {stuck}), decision_refused);
}

TEST_CASE("repeated updates do not grow a record, and spare other data") {
  memory_tree tree;
  sdk::txn txn{tree, "/m"};
  const auto node = txn.mount() / "a";
  const auto update = [&] {
    sdk::update_record<shows::api::Show>(txn, node, [](auto show) { show.setTitle("King Lear"); });
    return txn.find(node)->data.size();
  };
  const auto first = update();
  CHECK(update() == first);
  txn.put(node, "text");
  CHECK_THROWS_AS(update(), decision_refused);
}

TEST_CASE("for_each_child visits each child once, in bounded steps") {
  const auto [count, bytes] = GENERATE(std::pair{400U, 1U}, std::pair{9U, 200'000U});
  memory_tree tree;
  sdk::txn setup{tree, "/m"};
  for (unsigned i = 0; i < count; ++i)
    setup.put(setup.mount() / sdk::sortable_name(i), std::string(bytes, 'x'));
  setup.private_root(true);
  unsigned visited = 0, steps = 0;
  const auto step = sdk::for_each_child([&](sdk::txn& txn, const sdk::znode& child) {
    REQUIRE(txn.find(child));
    REQUIRE(child.name() == sdk::sortable_name(visited++));
  });
  for (std::string position; steps == 0 || !position.empty(); ++steps) {
    sdk::txn txn{tree, "/m"};
    position = step(txn, position);
  }
  CHECK(visited == count);
  CHECK(steps >= 3);
}

}  // namespace troupe::testing
