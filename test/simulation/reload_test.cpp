/// Members reload while faults happen and a client counts.
#include <catch2/catch.hpp>

#include <string>
#include <vector>

#include <troupe/sdk/log.hpp>
#include <troupe/testing/sim_ensemble.hpp>

#include "test/simulation/world.hpp"

namespace troupe::test {
namespace {

using namespace std::chrono_literals;

/// `watchdog` restarts the recipe, and `max_calls` does not.
std::string random_recipes(prng& random) {
  std::string text = "  counters: { type: recipe.sync, mount: /counters, watchdog: " +
                     std::to_string(20 + random.below(2)) +
                     "s, max_calls: " + std::to_string(100 + random.below(2)) + " }\n";
  if (random.chance(1, 2)) {
    const auto name = "more" + std::to_string(random.below(2));
    text += "  " + name + ": { type: recipe.sync, mount: /" + name + " }\n";
  }
  return text;
}

std::vector<std::string> count_during_reloads(std::uint64_t seed) {
  prng random{seed};
  testing::sim_ensemble ensemble{seed,
                                 {.components = random_recipes(random),
                                  .host = true,
                                  .plugins = "{ path: " TROUPE_PLUGINS "/libtroupe_sync.so }"}};
  if (!ensemble.start()) return {"the ensemble does not start"};
  const auto schema = ensemble.host().schema(1, "/counters").value();
  const auto& add = **schema.find("add");
  ensemble.disturb(3s, 800ms);
  for (std::uint64_t count = 1; count <= 12; ++count) {
    const testing::sim_call call{.mount = "/counters",
                                 .method = {add.interface_id, add.ordinal, "add"},
                                 .params = schema.encode(add, R"({"name":"n"})", count)->message,
                                 .session = {},
                                 .request_id = count};
    const auto member = ensemble.leader().value_or(1);
    ensemble.host().begin(member, call);  // The reload overtakes this attempt, or does not.
    const auto report = ensemble.reload(member, random_recipes(random));
    if (report && !report->complete()) return {"a reload is incomplete: " + report->diagnostics};
    const auto answer = ensemble.call(call);
    if (!answer) return {"call " + std::to_string(count) + " has no answer"};
    if (answer->error != error_code::ok) return {"a call fails: " + answer->why};
    const auto results = *schema.decode(add, answer->results);
    if (!results.ends_with("\"value\":" + std::to_string(count) + '}'))
      return {"call " + std::to_string(count) + " gives " + results};
    ensemble.run_for(milliseconds{random.below(300)});
  }
  if (!ensemble.heal()) return {"the ensemble does not heal"};
  return {};
}

TEST_CASE("simulation: a call that meets a reload takes effect exactly once", "[reload]") {
  if (!only_seed()) sdk::log::set_level(sdk::log::level::none);
  for_each_seed(30, count_during_reloads);
  sdk::log::set_level(sdk::log::level::info);
}

}  // namespace
}  // namespace troupe::test
