/// Replaced roles in the simulator. test/simulation checks the built-in ones with the same call.
#include <catch2/catch.hpp>

#include <algorithm>
#include <string>
#include <utility>
#include <vector>

#include <troupe/roles/election.hpp>
#include <troupe/sdk/log.hpp>
#include <troupe/testing/role_contract.hpp>
#include <troupe/testing/sim_ensemble.hpp>

#include "runtime/testing/safety/proxy.hpp"
#include "test/simulation/hasty_storage.hpp"
#include "test/simulation/in_child.hpp"

namespace troupe::testing {
namespace {

/// Hides its history, so that members that are behind can win.
class lying_election final : public test::proxy<lying_election, role::election::actor> {
public:
  using proxy::proxy;
  using proxy::take;
  void take(role::election::look& m) {
    m.current_epoch = std::min(m.current_epoch, 1U);
    m.last = {};
    forward(m);
  }
};

sdk::component_type renamed_type(const sdk::catalog& types, const char* built_in,
                                 const char* name) {
  auto type = *types.find(built_in);
  type.name = name;
  return type;
}

template <class Proxy>
sdk::component_type behind_proxy(sdk::component_type type) {
  type.factory = [real = type.factory](sdk::component_context& context) {
    auto inner = real(context).actor;
    return sdk::component_instance{
        sdk::spawn_pinned<Proxy>(context.unit, context, std::move(inner))};
  };
  return type;
}

void add_replacements(sdk::catalog& types) {
  types.add(renamed_type(types, "election.fast", "election.mine"));
  types.add(renamed_type(types, "peer.tcp", "peer.mine"));
  types.add(renamed_type(types, "storage.wal", "storage.mine"));
  types.add(renamed_type(types, "tree.znode", "tree.mine"));
  types.add(behind_proxy<lying_election>(renamed_type(types, "election.fast", "election.lying")));
  types.add(behind_proxy<test::hasty_storage>(renamed_type(types, "storage.wal", "storage.hasty")));
}

constexpr auto correct_replacements = R"(
  peers: { type: peer.mine }
  log: { type: storage.mine, first_segment_bytes: 8KiB, segment_bytes: 16KiB }
  tree:
    type: tree.mine
  election: { type: election.mine }
  broadcast: { type: broadcast.zab, wires: { election: election } }
)";

bool some_seed_reports(const std::string& components, const std::string& finding) {
  sdk::log::set_level(sdk::log::level::none);
  for (std::uint64_t seed = 1; seed <= 200; ++seed) {
    const auto found = test::in_child([&] {
      std::string lines;
      for (const auto& line : check_safety({components, add_replacements}, seed).violations)
        lines += line + '\n';
      return lines;
    });
    UNSCOPED_INFO("seed " << seed << ": " << found);
    if (found.find(finding) != std::string::npos) return true;
  }
  return false;
}

}  // namespace

TEST_CASE("a line of components replaces the built-in line of its name") {
  sdk::log::set_level(sdk::log::level::none);
  sim_ensemble ensemble{1, {.components = correct_replacements, .add = add_replacements}};
  REQUIRE(ensemble.start());
  CHECK(ensemble.client(1).create("/a", "data") == error_code::ok);
}

TEST_CASE("an invalid line of components is refused") {
  CHECK_THROWS_WITH((sim_ensemble{1, {.components = "  log: { type: storage.none }\n"}}),
                    Catch::Contains("no component type"));
  CHECK_THROWS_WITH(check_safety({"log: { type: storage.wal }\n"}, 1), Catch::Contains("indent"));
}

TEST_CASE("correct replacements pass the safety checks") {
  sdk::log::set_level(sdk::log::level::none);
  for (std::uint64_t seed = 1; seed <= 8; ++seed) {
    CAPTURE(seed);
    const auto report = check_safety({correct_replacements, add_replacements}, seed);
    CHECK(report.violations == std::vector<std::string>{});
    CHECK(report.counts.at("elections") > 0);
  }
}

TEST_CASE("the safety checks find an election that lies about its history") {
  CHECK(some_seed_reports("  election: { type: election.lying }\n", "makes no progress"));
}

TEST_CASE("a simulated power cut shows that a storage acknowledges early") {
  sdk::log::set_level(sdk::log::level::none);
  const auto found = storage_violations(
      {"  log: { type: storage.hasty, first_segment_bytes: 8KiB, segment_bytes: 16KiB }\n",
       add_replacements},
      1);
  REQUIRE(found.size() == 1);
  CHECK_THAT(found.front(), Catch::Contains("was acknowledged, but is lost"));
}

}  // namespace troupe::testing
