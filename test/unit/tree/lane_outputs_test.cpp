// In which order gateways hear what happened.
#include <catch2/catch.hpp>

#include <cstddef>
#include <string>
#include <vector>

#include <caf/actor_system.hpp>
#include <caf/actor_system_config.hpp>
#include <caf/scoped_actor.hpp>

#include "actors/tree/lane_outputs.hpp"

using namespace troupe;

TEST_CASE("lanes: whom a transaction concerns hears of it before those who learn its zxid only") {
  caf::actor_system_config config;
  caf::actor_system system{config};
  caf::scoped_actor ear{system};
  const role::tree::lane lane{caf::actor_cast<caf::strong_actor_ptr>(ear.ptr())};
  const tree::lane_outputs::lanes all{{1, lane}, {2, lane}, {3, lane}};
  const std::string secret;
  const auto heard = [&](bool to_all) {
    tree::lane_outputs outputs{zxid{7}, program_level, secret, all};
    outputs.add(tree::effect::write_outcome{2, 5, zxid{7}, {}, false, {}});
    outputs.send(to_all, {});
    std::vector<std::size_t> items;
    for (std::size_t left = to_all ? all.size() : 1; left > 0; --left)
      ear->receive([&](const role::tree::output& one) {
        CHECK(one.applied == zxid{7});
        CHECK(one.level == program_level);
        items.push_back(one.items.size());
      });
    return items;
  };
  CHECK(heard(false) == std::vector<std::size_t>{1});
  CHECK(heard(true) == std::vector<std::size_t>{1, 0, 0});
}
