/// A simulated ensemble with recipe.lock, loaded from its library, and calls of it.
#pragma once

#include <catch2/catch.hpp>

#include <chrono>
#include <cstdint>
#include <string>
#include <vector>

#include <troupe/sdk/log.hpp>
#include <troupe/testing/sim_ensemble.hpp>

#include "codec/lock_caller.hpp"

namespace locks::test {

struct sim_world {
  explicit sim_world(std::uint64_t seed, std::uint32_t members = 3,
                     const std::string& dialect = "curator")
      : ensemble(seed, {.members = members,
                        .components = "  locks: { type: recipe.lock, mount: /locks, dialect: " +
                                      dialect + " }\n",
                        .host = true,
                        .plugins = "{ path: " LOCK_PLUGIN " }"}) {
    troupe::sdk::log::set_level(troupe::sdk::log::level::none);
    REQUIRE(ensemble.start());
  }

  std::uint32_t leader() {
    REQUIRE(ensemble.run_until([&] { return ensemble.leader().has_value(); }));
    return *ensemble.leader();
  }
  /// Calls again until the leader has answered.
  lock_caller::acquire_result acquire(troupe::session_id session, const std::string& owner,
                                      std::int64_t timeout_ms,
                                      const std::string& path = "/locks/a") {
    const auto request = ++requests;
    for (;;) {
      const auto call = calls.acquire(leader(), session, owner, {path}, request, timeout_ms);
      REQUIRE(ensemble.run_until([&] { return host.ended(call); }));
      if (calls.succeeded(call)) return calls.acquired(call);
    }
  }
  std::uint64_t begin_acquire(troupe::session_id session, const std::string& owner) {
    return calls.acquire(leader(), session, owner, {"/locks/a"}, ++requests, -1);
  }
  bool granted(std::uint64_t call) {
    return ensemble.run_until([&] { return calls.acquired(call).granted; });
  }
  std::vector<std::string> claims() { return ensemble.client(1).children("/locks/a"); }

  troupe::testing::sim_ensemble ensemble;
  troupe::testing::sim_host& host = ensemble.host();
  lock_caller calls{host};
  std::uint64_t requests = 0;
};

}  // namespace locks::test
